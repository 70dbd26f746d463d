// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Client.Tests;

public sealed class TaskExecTests
{
    private readonly FakeExecs _execs = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task ExecAsync_Program_ReceivesItsInputAndReturnsTheExitCode()
    {
        await using TestManager manager = await StartAsync();
        var options = new ExecOptions
        {
            Terminal = new TerminalSize { Rows = 24, Columns = 80 },
            Environment = ["A=1"],
            Directory = "/tmp",
            User = "me",
        };
        await using TaskExec exec = await manager.Client.Tasks.ExecAsync("t1", ["sh", "-c", "x"], options, Cancel);
        Assert.Null(exec.ExitCode);

        // This is more than fits in one message.
        await exec.WriteInputAsync(Encoding.UTF8.GetBytes(new string('a', 100_000)), Cancel);
        await exec.ResizeAsync(new TerminalSize { Rows = 50, Columns = 132 }, Cancel);
        await exec.CloseInputAsync(Cancel);
        await exec.CloseInputAsync(Cancel);
        List<ExecChunk> output = await exec.ReadOutputAsync(Cancel).ToListAsync(Cancel);

        Assert.Equal([LogStream.Stdout, LogStream.Stderr], output.Select(static o => o.Stream));
        Assert.Equal((new string('A', 100_000), "-c x", 3), (TextOf(output[0]), TextOf(output[1]), exec.ExitCode));
        Assert.Equal(
            new ExecStart
            {
                TaskId = "t1",
                Command = { "sh", "-c", "x" },
                Env = { "A=1" },
                Dir = "/tmp",
                User = "me",
                TerminalSize = new TerminalSize { Rows = 24, Columns = 80 },
            },
            _execs.Program
        );
        Assert.Equal(132u, Assert.Single(_execs.Sizes).Columns);
    }

    [Fact]
    public async Task ExecAsync_CannotStart_ThrowsTheReason()
    {
        await using TestManager manager = await StartAsync();

        var e = await Assert.ThrowsAsync<SwarmException>(() =>
            manager.Client.Tasks.ExecAsync("t1", ["missing"], cancellationToken: Cancel)
        );

        Assert.Equal((SwarmErrorCode.FailedPrecondition, "command not found: missing"), (e.Code, e.Message));
    }

    [Fact]
    public async Task ReadOutput_ManagerEndsTheCallEarly_Throws()
    {
        await using TestManager manager = await StartAsync();
        await using TaskExec exec = await manager.Client.Tasks.ExecAsync("t1", ["lost"], cancellationToken: Cancel);
        await exec.CloseInputAsync(Cancel);

        var e = await Assert.ThrowsAsync<SwarmException>(async () => await exec.ReadOutputAsync(Cancel).ToListAsync(Cancel));

        Assert.Equal(SwarmErrorCode.Unavailable, e.Code);
        Assert.Null(exec.ExitCode);
    }

    [Fact]
    public async Task Dispose_ProgramRuns_DisconnectsFromTheManager()
    {
        await using TestManager manager = await StartAsync();
        TaskExec exec = await manager.Client.Tasks.ExecAsync("t1", ["cat"], cancellationToken: Cancel);

        await exec.DisposeAsync();

        await _execs.Disconnected.Task.WaitAsync(TestLimits.Hang, Cancel);
    }

    private static string TextOf(ExecChunk output) => Encoding.UTF8.GetString(output.Data.Span);

    private async Task<TestManager> StartAsync()
    {
        TestManager manager = await TestManager.StartAsync(others: [TaskStreams.BindService(_execs)]);
        manager.Time.IsPaused = true;
        return manager;
    }
}
