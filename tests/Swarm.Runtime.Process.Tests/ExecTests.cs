// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Unix.Internal;
using static Swarm.Runtime.Process.Tests.ExecutorFixture;

namespace Swarm.Runtime.Process.Tests;

[Level(TestLevel.Long)]
public sealed class ExecTests : IAsyncDisposable
{
    private const string Forever = "while :; do sleep 1000; done";

    private readonly ExecutorFixture _fixture = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task StartExec_Pipes_SeparatesTheOutputsAndReturnsTheExitCode()
    {
        ITaskController task = await _fixture.StartAsync(Forever);
        await using ITaskExec exec = await StartAsync(task, "cat; echo problem >&2; exit 3");

        await exec.WriteInputAsync(Encoding.UTF8.GetBytes("some "), Cancel);
        await exec.WriteInputAsync(Encoding.UTF8.GetBytes("input"), Cancel);
        await exec.CloseInputAsync(Cancel);

        Assert.Equal(("some input", "problem\n"), await ReadAsync(exec));
        Assert.Equal(3, await exec.WaitAsync(Cancel));
    }

    [Fact]
    public async Task StartExec_Variables_AreThoseOfTheTask()
    {
        ProcessSpec spec = Shell(Forever);
        spec.Env.Add("COLOUR=blue");
        spec.Env.Add("SIZE=1");
        ITaskController task = await _fixture.StartAsync(spec);
        var start = new ExecStart { Command = { "sh", "-c", "echo $COLOUR $SIZE $SWARM_TASK_ID $TERM; pwd" }, Env = { "SIZE=2" } };
        await using ITaskExec exec = await ((ITaskExecSource)task).StartExecAsync(start, Cancel);

        Assert.Equal($"blue 2 t1\n{_fixture.TasksDirectory}/t1/work\n", (await ReadAsync(exec)).Output);
    }

    [Fact]
    public async Task StartExec_AsAnotherUser_RunsWithATerminalOfThisUser()
    {
        ITaskController task = await _fixture.StartAsync(Forever);
        string user = LibC.IsRoot ? "nobody" : Environment.UserName;
        var start = new ExecStart
        {
            Command = { "sh", "-c", "id -un; test -O $(tty) && echo mine; echo again > /dev/tty" },
            Dir = "/",
            User = LibC.IsRoot ? user : "",
            TerminalSize = new TerminalSize { Rows = 24, Columns = 80 },
        };
        await using ITaskExec exec = await ((ITaskExecSource)task).StartExecAsync(start, Cancel);

        Assert.Equal($"{user}\r\nmine\r\nagain\r\n", (await ReadAsync(exec)).Output);
    }

    [Fact]
    public async Task StartExec_Terminal_HasItsSizeAndReactsToControlCharacters()
    {
        ITaskController task = await _fixture.StartAsync(Forever);
        await using ITaskExec exec = await StartAsync(task, "stty size; read -r line; stty size; cat", terminal: true);

        Assert.Equal("24 80\r\n", await ReadUntilAsync(exec, "80\r\n"));
        await exec.ResizeAsync(new TerminalSize { Rows = 50, Columns = 132 }, Cancel);
        await exec.WriteInputAsync("\r"u8.ToArray(), Cancel);
        Assert.Equal("\r\n50 132\r\n", await ReadUntilAsync(exec, "132\r\n"));

        // The shell can lose a signal while it starts the last program.
        await exec.WriteInputAsync("ready\r"u8.ToArray(), Cancel);
        Assert.Equal("ready\r\nready\r\n", await ReadUntilAsync(exec, "ready\r\nready\r\n"));

        await exec.WriteInputAsync(new byte[] { 3 }, Cancel); // Ctrl-C
        Assert.Equal("^C", (await ReadAsync(exec)).Output);
        Assert.Equal(130, await exec.WaitAsync(Cancel));
    }

    [Fact]
    public async Task CloseInput_Terminal_EndsTheInput()
    {
        ITaskController task = await _fixture.StartAsync(Forever);
        await using ITaskExec exec = await StartAsync(task, "cat; exit 7", terminal: true);

        await exec.CloseInputAsync(Cancel);

        _ = await ReadAsync(exec);
        Assert.Equal(7, await exec.WaitAsync(Cancel));
    }

    [Theory]
    [InlineData(true, "sleep 1000 & echo $$ $!; wait")]
    [InlineData(false, "sleep 1000 & echo $$ $!; wait")]
    [InlineData(true, "trap '' HUP; sleep 1000 & echo $$ $!; wait")]
    [InlineData(false, "trap '' HUP; sleep 1000 & echo $$ $!; wait")]
    public async Task Dispose_ProgramRuns_EndsItWithItsChildProcesses(bool terminal, string script)
    {
        ITaskController task = await _fixture.StartAsync(Forever);
        ITaskExec exec = await StartAsync(task, script, terminal);
        int[] pids =
        [
            .. (await ReadUntilAsync(exec, "\n")).Trim().Split(' ').Select(static p => int.Parse(p, CultureInfo.InvariantCulture)),
        ];
        Assert.Equal(2, pids.Length);

        await exec.DisposeAsync();

        foreach (int pid in pids)
        {
            AwaitDeath(pid);
        }

        await task.ShutdownAsync(Cancel);
    }

    [Fact]
    public async Task Exit_ProgramInTheBackground_ContinuesAndDoesNotDelayTheEnd()
    {
        ITaskController task = await _fixture.StartAsync(Forever);
        string pid;
        await using (ITaskExec exec = await StartAsync(task, "sleep 1000 & echo $!"))
        {
            pid = (await ReadAsync(exec)).Output.Trim();
            Assert.Equal(0, await exec.WaitAsync(Cancel));
        }

        Assert.True(IsAlive(pid));
        await task.TerminateAsync(Cancel);
        AwaitDeath(int.Parse(pid, CultureInfo.InvariantCulture));
    }

    [Fact]
    public async Task Terminate_Task_EndsItsPrograms()
    {
        ITaskController task = await _fixture.StartAsync(Forever);
        await using ITaskExec exec = await StartAsync(task, "echo ready; exec sleep 1000");
        _ = await ReadUntilAsync(exec, "ready\n");

        await task.TerminateAsync(Cancel);

        Assert.Equal(("", ""), await ReadAsync(exec));
        Assert.Equal(137, await exec.WaitAsync(Cancel));
    }

    [Fact]
    public async Task WriteInput_ProgramDoesNotRead_CanBeCanceled()
    {
        ITaskController task = await _fixture.StartAsync(Forever);
        await using ITaskExec exec = await StartAsync(task, "exec sleep 1000");
        using var cancel = CancellationTokenSource.CreateLinkedTokenSource(Cancel);

        Task writing = exec.WriteInputAsync(new byte[1024 * 1024], cancel.Token);
        Assert.False(writing.IsCompleted);
        await cancel.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => writing);
    }

    [Fact]
    public async Task WriteInput_ProgramHasClosedItsInput_Completes()
    {
        ITaskController task = await _fixture.StartAsync(Forever);
        await using ITaskExec exec = await StartAsync(task, "exec <&-; echo closed; exec sleep 1000");
        _ = await ReadUntilAsync(exec, "closed\n");

        await exec.WriteInputAsync(new byte[1024 * 1024], Cancel).WaitAsync(TestLimits.Hang, Cancel);
    }

    [Fact]
    public async Task ReadOutput_Megabytes_ArriveComplete()
    {
        ITaskController task = await _fixture.StartAsync(Forever);
        await using ITaskExec exec = await StartAsync(task, "seq 500000");

        string output = (await ReadAsync(exec)).Output;

        Assert.Equal(
            Enumerable.Range(1, 500_000).Select(static i => i.ToString(CultureInfo.InvariantCulture)),
            output.TrimEnd().Split('\n')
        );
    }

    [Fact]
    public async Task StartExec_CannotRun_ExplainsWhy()
    {
        ITaskController task = await _fixture.StartAsync(Forever);
        var missing = new ExecStart { Command = { "no-such-program" } };
        var error = await Assert.ThrowsAsync<TaskControllerException>(() => ((ITaskExecSource)task).StartExecAsync(missing, Cancel));
        Assert.StartsWith("command not found: no-such-program", error.Message, StringComparison.Ordinal);

        await task.TerminateAsync(Cancel);

        error = await Assert.ThrowsAsync<TaskControllerException>(() => StartAsync(task, "true"));
        MessageAssert.Mentions(error.Message, "t1", "not running");
    }

    [Fact]
    public async Task Measure_BusyTask_ReportsItsProcessorTimeAndMemory()
    {
        ITaskController task = await _fixture.StartAsync("i=0; while [ $i -lt 300000 ]; do i=$((i+1)); done; echo done; " + Forever);
        _ = await SaidAsync(task, "done");

        TaskResourceUsage? measured = await ((ITaskUsageSource)task).MeasureAsync(Cancel);

        Assert.True(measured!.Value.CpuTime > TimeSpan.Zero, $"{measured}");
        Assert.InRange(measured.Value.MemoryBytes, 64 * 1024, 1024 * 1024 * 1024);
        await task.TerminateAsync(Cancel);
        Assert.Null(await ((ITaskUsageSource)task).MeasureAsync(Cancel));
    }

    // The files use the cgroup v2 format.
    [Fact]
    public void Measure_Cgroup_DoesNotCountFilesThatTheKernelCanRemove()
    {
        string cgroup = Directory.CreateDirectory(Path.Combine(_fixture.Options.StateDirectory, "cgroup")).FullName;
        File.WriteAllText(Path.Combine(cgroup, "cpu.stat"), "usage_usec 2500000\nuser_usec 2000000\n");
        Assert.Null(new TaskCgroup(cgroup).Measure());

        File.WriteAllText(Path.Combine(cgroup, "memory.current"), "10000\n");
        File.WriteAllText(Path.Combine(cgroup, "memory.stat"), "anon 6000\nfile 4000\ninactive_file 3000\n");

        Assert.Equal(new TaskResourceUsage { CpuTime = TimeSpan.FromSeconds(2.5), MemoryBytes = 7000 }, new TaskCgroup(cgroup).Measure());
    }

    private static Task<ITaskExec> StartAsync(ITaskController task, string script, bool terminal = false) =>
        ((ITaskExecSource)task).StartExecAsync(
            new ExecStart
            {
                Command = { "sh", "-c", script },
                TerminalSize = terminal ? new TerminalSize { Rows = 24, Columns = 80 } : null,
            },
            Cancel
        );

    private static async Task<(string Output, string Errors)> ReadAsync(ITaskExec exec)
    {
        var output = new StringBuilder();
        var errors = new StringBuilder();
        while (await exec.ReadOutputAsync(Cancel).WaitAsync(TestLimits.Hang, Cancel) is { } chunk)
        {
            (chunk.Stream == LogStream.Stderr ? errors : output).Append(Encoding.UTF8.GetString(chunk.Data.Span));
        }

        return (output.ToString(), errors.ToString());
    }

    private static async Task<string> ReadUntilAsync(ITaskExec exec, string end)
    {
        string output = "";
        while (!output.EndsWith(end, StringComparison.Ordinal))
        {
            ExecChunk? chunk = await exec.ReadOutputAsync(Cancel).WaitAsync(TestLimits.Hang, Cancel);
            Assert.True(chunk is not null, $"the output ended: {output}");
            output += Encoding.UTF8.GetString(chunk!.Value.Data.Span);
        }

        return output;
    }
}
