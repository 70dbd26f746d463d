// SPDX-License-Identifier: Apache-2.0
using System.Runtime.Versioning;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Testing.Tests;

/// <summary>Checks what runs and sandboxes can do on the process executor, and that it reports what it lacks.</summary>
[Needs(TestMachine.Linux)]
[SupportedOSPlatform("linux")]
public sealed class ProcessSandboxTests
{
    [Fact]
    public async Task Sandbox_HasInteractiveCommands_ButNoSignalsMovesOrDeletes()
    {
        using var state = new TemporaryDirectory();
        await using TestCluster cluster = await StartAsync(state);
        await using TemporarySandbox lab = await cluster
            .Client.Sandboxes.CreateAsync(Sandbox.Process("sleep", "1000").File("a", "12345"))
            .WaitAsync(TestLimits.Hang);
        SandboxCommand command = await lab.StartAsync(["sh", "-c", "cat; echo end; exec sleep 1000"]).WaitAsync(TestLimits.Hang);

        await command.WriteInputAsync("hello ").WaitAsync(TestLimits.Hang);
        await command.CloseInputAsync().WaitAsync(TestLimits.Hang);
        await AssertFailsAsync(SwarmErrorCode.FailedPrecondition, command.WriteInputAsync("late"));
        await AssertFailsAsync(SwarmErrorCode.Unimplemented, command.SignalAsync("SIGINT"));
        await AssertFailsAsync(SwarmErrorCode.Unimplemented, lab.Files.MoveAsync("a", "b"));
        await AssertFailsAsync(SwarmErrorCode.Unimplemented, lab.Files.DeleteAsync("a"));
        await command.ReadOutputAsync().FirstAsync(static chunk => chunk.Text.EndsWith('\n')).AsTask().WaitAsync(TestLimits.Hang);
        await command.CancelAsync().WaitAsync(TestLimits.Hang);

        RunResult result = await command.WaitAsync().WaitAsync(TestLimits.Hang);
        Assert.Equal((RunOutcome.Canceled, "hello end\n"), (result.Outcome, result.StandardOutput.Text));
        Assert.Equal(5, (await lab.Files.GetInfoAsync("a").WaitAsync(TestLimits.Hang))!.Length);
        Assert.Equal(1, await lab.Files.ListAsync(".").CountAsync().AsTask().WaitAsync(TestLimits.Hang));

        await AssertFailsAsync(SwarmErrorCode.InvalidArgument, lab.Files.WriteAsync("new/", "text"));
        await lab.ExecAsync(["chmod", "750", "a"]).WaitAsync(TestLimits.Hang);
        await lab.Files.WriteAsync("a", "new").WaitAsync(TestLimits.Hang);
        Assert.Equal((UnixFileMode)0b111_101_000, (await lab.Files.GetInfoAsync("a").WaitAsync(TestLimits.Hang))!.Mode);

        // Only the node can stop the main program, so wait for that before the cluster stops.
        await lab.RemoveAsync().WaitAsync(TestLimits.Hang);
        await cluster.WaitUntilAsync("the sandbox has stopped", static store => !store.All<ClusterTask>().Any(), TestLimits.Hang);
    }

    [Fact]
    public async Task Run_CanBeCanceled_ButHasNoSignalsOrOpenInput()
    {
        using var state = new TemporaryDirectory();
        await using TestCluster cluster = await StartAsync(state);
        RunHandle run = await cluster.Client.Runs.StartAsync(RunBuilder.Process("sleep", "1000")).WaitAsync(TestLimits.Hang);

        await AssertFailsAsync(SwarmErrorCode.Unimplemented, run.SignalAsync("SIGINT"));
        SwarmException closed = await Assert.ThrowsAsync<SwarmException>(() => run.WriteInputAsync("hello").WaitAsync(TestLimits.Hang));
        Assert.Equal(SwarmErrorCode.FailedPrecondition, closed.Code);
        Assert.DoesNotContain("OpenInput", closed.Message, StringComparison.Ordinal);
        await run.CancelAsync().WaitAsync(TestLimits.Hang);

        Assert.Equal(RunOutcome.Canceled, (await run.WaitAsync().WaitAsync(TestLimits.Hang)).Outcome);
    }

    private static async Task AssertFailsAsync(SwarmErrorCode code, Task call) =>
        Assert.Equal(code, (await Assert.ThrowsAsync<SwarmException>(() => call.WaitAsync(TestLimits.Hang))).Code);

    private static Task<TestCluster> StartAsync(TemporaryDirectory state) =>
        TestCluster.StartAsync(
            new TestClusterOptions
            {
                Workers = 0,
                ConfigureNode = node =>
                    node.UseProcessExecutor(options =>
                    {
                        options.StateDirectory = state.At("process");
                        options.PollInterval = TimeSpan.FromMilliseconds(10);
                        options.CgroupDirectory = "";
                        options.DefaultUser = Environment.UserName;
                    }),
            }
        );
}
