// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api.Ext;
using Swarm.Runtime;

namespace Swarm.Docker.Tests;

/// <content>Tests for running commands in a container and measuring its resource usage.</content>
public sealed partial class TaskOnEngineTests
{
    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task StartExec_Pipes_EndsTheInputAndReturnsTheExitCode()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        ITaskController task = await on.RunAsync(EngineUnderTest.TaskOf("task1"));
        await using ITaskExec exec = await ExecAsync(task, "cat; exit 3", terminal: false);

        await exec.WriteInputAsync("some input\n"u8.ToArray(), Cancel);
        await exec.CloseInputAsync(Cancel);

        Assert.Equal("some input\n", await ReadAsync(exec));
        Assert.Equal(3, await exec.WaitAsync(Cancel));
    }

    [Fact]
    public async Task StartExec_Terminal_HasItsSize()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        ITaskController task = await on.RunAsync(EngineUnderTest.TaskOf("task1"));
        await using ITaskExec exec = await ExecAsync(task, "read -r line; stty size", terminal: true);

        await exec.ResizeAsync(new TerminalSize { Rows = 50, Columns = 132 }, Cancel);
        await exec.WriteInputAsync("\r"u8.ToArray(), Cancel);

        Assert.EndsWith("50 132\r\n", await ReadAsync(exec), StringComparison.Ordinal);
        Assert.Equal(0, await exec.WaitAsync(Cancel));
    }

    // Left to itself, the engine would keep the program running.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Exec_ClientDisconnects_EndsTheProgramAndItsChildProcesses(bool terminal)
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        ITaskController task = await on.RunAsync(EngineUnderTest.TaskOf("task1"));
        ITaskExec exec = await ExecAsync(task, "trap '' HUP; sleep 12345 & echo ready; wait", terminal);
        Assert.NotNull(await exec.ReadOutputAsync(Cancel));

        await exec.DisposeAsync();

        await using ITaskExec search = await ExecAsync(task, "ps | grep 'sleep [1]2345'", terminal: false);
        Assert.Equal("", await ReadAsync(search));
    }

    [Fact]
    public async Task Measure_RunningContainer_ReportsItsProcessorTimeAndMemory()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        ITaskController task = await on.RunAsync(EngineUnderTest.TaskOf("task1"));

        TaskResourceUsage? measured = await ((ITaskUsageSource)task).MeasureAsync(Cancel);

        Assert.True(measured is { MemoryBytes: > 0 } && measured.Value.CpuTime > TimeSpan.Zero, $"{measured}");
        await task.ShutdownAsync(Cancel);
        Assert.Null(await ((ITaskUsageSource)task).MeasureAsync(Cancel));
    }

    private static Task<ITaskExec> ExecAsync(ITaskController task, string script, bool terminal) =>
        ((ITaskExecSource)task).StartExecAsync(
            new ExecStart
            {
                Command = { "sh", "-c", script },
                TerminalSize = terminal ? new TerminalSize { Rows = 24, Columns = 80 } : null,
            },
            Cancel
        );

    private static async Task<string> ReadAsync(ITaskExec exec)
    {
        var output = new StringBuilder();
        while (await exec.ReadOutputAsync(Cancel) is { } chunk)
        {
            output.Append(Encoding.UTF8.GetString(chunk.Data.Span));
        }

        return output.ToString();
    }
}
