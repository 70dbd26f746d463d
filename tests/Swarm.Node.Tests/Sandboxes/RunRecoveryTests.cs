// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using static Swarm.Hosting.Tests.Sandboxes.SandboxWorld;

namespace Swarm.Hosting.Tests.Sandboxes;

/// <summary>Retries, cancellation, and failures of a run's caller, leader and node.</summary>
public sealed class RunRecoveryTests
{
    private static readonly ContainerRunBuilder Sleep = BoxRun.Command("sleep", "20");

    [Fact]
    public void SameId_FromSeveralHosts_StartsOnce_EvenIfTheLeaderDies()
    {
        using var world = Create(managers: 3);
        Assert.Same(world.Machines[0], world.FindLeader());
        _ = world.Begin(static c => c.RunAsync(Sleep, new RunOptions { Id = "a" }));
        Task<RunResult> second = world.Launch(static c => c.RunAsync(Sleep, new RunOptions { Id = "a" }), world.Machines[1]);

        world.CutPower(world.Machines[0]);

        RunAssert.Slept(world.Await(second));
        RunAssert.Slept(world.Run(Sleep, "a", world.Machines[2]));
        Assert.Single(world.Started);
    }

    [Fact]
    public void SameId_DifferentSpecOrInput_AlreadyExists()
    {
        using var world = Create();
        ContainerRunBuilder cat = BoxRun.Command("cat").Input("1");
        world.Run(cat.File("/a", "1"), "a");

        RunAssert.Fails(SwarmErrorCode.AlreadyExists, () => world.Run(cat.File("/a", "2"), "a"));
        RunAssert.Fails(SwarmErrorCode.AlreadyExists, () => world.Run(cat.File("/a", "1").Input("2"), "a"));
        RunAssert.Fails(SwarmErrorCode.AlreadyExists, () => world.Run(cat.File("/a", "1").Env("A", "2"), "a"));
        RunAssert.Fails(SwarmErrorCode.AlreadyExists, () => world.Open(Box, "a"));

        RunAssert.Is(RunOutcome.Exited, world.Run(cat.File("/a", "1"), "a"), "1");
        Assert.Single(world.Started);
    }

    [Fact]
    public void ExpiredResult_BlocksItsId_UntilItIsRemoved()
    {
        using var world = Create();
        world.Run(Sleep, "a");
        world.RunFor(595);
        RunAssert.Slept(world.Run(Sleep, "a"));

        world.AssertCleansUp();
        RunAssert.Fails(SwarmErrorCode.FailedPrecondition, () => world.Run(Sleep, "a"));
        Assert.Single(world.Started);

        world.Call(static c => c.Sandboxes.RemoveAsync("a"));
        RunAssert.Slept(world.Run(Sleep, "a"));
        Assert.Equal(2, world.Started.Count);
    }

    [Fact]
    public void CanceledToken_DetachesWithAnId_AndKillsWithoutOne()
    {
        using var world = Create();
        using var cancel = new CancellationTokenSource();
        Task named = world.Launch(c => c.RunAsync(Sleep, new RunOptions { Id = "a" }, cancel.Token));
        Task anonymous = world.Launch(c => c.RunAsync(Sleep, cancel.Token));

        cancel.Cancel();
        world.RunFor(2);

        Assert.Equal((TaskStatus.Canceled, TaskStatus.Canceled), (named.Status, anonymous.Status));
        Assert.NotNull(world.Started[1].Exit);
        RunAssert.Slept(world.Run(Sleep, "a"));
        Assert.Equal(2, world.Started.Count);
    }

    [Fact]
    public void CallerDies_TheRunIsCleanedUp()
    {
        using var world = Create();
        _ = world.Launch(static c => c.RunAsync(Sleep.KeepResult(Seconds(10))));

        world.Crash(world.Machines[0]);
        world.PowerOnAll();

        world.AssertCleansUp(seconds: 60);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void CallerDiesDuringTheUpload_OnlyARetryStartsTheProgram(bool retries)
    {
        using var world = Create();
        byte[] file = RandomBytes(4 << 20);
        ContainerRunBuilder cat = BoxRun
            .Command("cat", "/b")
            .File("/a", "first")
            .File("/b", file)
            .StartTimeout(Seconds(60))
            .KeepResult(Seconds(10));
        _ = world.Begin(c => c.RunAsync(cat, new RunOptions { Id = "a" }));
        world.Until(() => world.Worker.Engine.Containers.Any(static c => c.FileSystem.Contents.ContainsKey("/a")));

        world.Crash(world.Machines[0]);
        world.PowerOnAll();
        world.RunFor(20);

        Assert.Empty(world.Started);
        if (retries)
        {
            Assert.Equal(file, world.Run(cat, "a").StandardOutput.Bytes.ToArray());
        }

        world.AssertCleansUp(seconds: 90);
        Assert.Equal(retries ? 1 : 0, world.Started.Count);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Timeout_IsEnforcedWithoutAManager(bool restartsNode)
    {
        using var world = Create();
        ContainerRunBuilder slow = Sleep.Timeout(Seconds(10));
        _ = world.Launch(c => c.RunAsync(slow, new RunOptions { Id = "a" }));
        world.CutPower(world.Machines[0]);
        world.RunFor(4);
        if (restartsNode)
        {
            world.Crash(world.Worker);
            world.Start(world.Worker);
        }

        world.Until(() => world.Started[0].Exit is not null);

        Assert.InRange(world.Started[0].Exit!.RunTime, Seconds(9.9), Seconds(11));
        world.PowerOnAll();
        world.Await(world.Machines[0].Started);
        RunAssert.Is(RunOutcome.TimedOut, world.Run(slow, "a"), "before");
    }

    [Theory]
    [InlineData(true, 5)]
    [InlineData(false, 5)]
    [InlineData(false, 60)]
    public void NodeRestarts_OutputIsStreamedExactlyOnce(bool gracefully, int downtime)
    {
        using var world = Create();
        using var streamed = new MemoryStream();
        Task<RunResult> run = world.Launch(c => c.RunAsync(Sleep.Timeout(Seconds(30)), new RunOptions { StandardOutput = streamed }));
        Assert.Equal("before"u8.ToArray(), streamed.ToArray());

        world.Stop(world.Worker, gracefully);
        world.RunFor(downtime);
        world.PowerOnAll();

        RunAssert.Slept(world.Await(run));
        Assert.Equal("before after"u8.ToArray(), streamed.ToArray());
        Assert.Single(world.Started);
    }

    [Theory]
    [InlineData(0, 20)]
    [InlineData(3, 20)]
    [InlineData(3, 500)]
    public void StartIsNotConfirmedInTime_OnlyAnUnfinishedProgramIsCanceled(int exitCode, int runTime)
    {
        using var world = Create();
        string program = world.Install(async process =>
        {
            process.Write("before");
            await Task.Delay(Seconds(runTime), process.Time, process.Stopping);
            return exitCode;
        });
        world.Worker.Engine.Latency = Seconds(0.5);
        Task<RunResult> run = world.Begin(c => c.RunAsync(BoxRun.Command(program).StartTimeout(Seconds(10))));
        world.Until(() => world.Started.Count > 0);

        // The engine stays unresponsive until the node has received the order to stop.
        world.Crash(world.Worker);
        world.Worker.Engine.Latency = Seconds(60);
        world.PowerOnAll();
        world.RunFor(5);
        world.Until(() => world.State.All<ClusterTask>().Any(static task => task.DesiredState > TaskState.Complete));

        RunResult result = world.Await(run);
        bool hasFinished = runTime < 60;
        RunAssert.Is(hasFinished ? RunOutcome.Exited : RunOutcome.Canceled, result, "before");
        Assert.Equal(hasFinished ? exitCode : -1, result.ExitCode);
        Assert.Equal(
            hasFinished ? "" : "it was stopped because its node did not confirm its start within the start timeout",
            result.Message
        );
        Assert.Single(world.Started);
    }

    [Fact]
    public void RemovalAndDrain_CancelTheRun()
    {
        using var world = Create();
        Task<RunResult> removed = world.Launch(static c => c.RunAsync(Sleep, new RunOptions { Id = "a" }));
        Task<RunResult> drained = world.Launch(static c => c.RunAsync(Sleep.Collect("/out")));

        Assert.True(world.Call(static c => c.Sandboxes.RemoveAsync("a")));
        RunAssert.Is(RunOutcome.Canceled, world.Await(removed), "before");
        world.Call(c =>
            c.Nodes.UpdateAsync(world.Worker.Node.NodeId, static spec => spec.Availability = NodeSpec.Types.Availability.Drain)
        );
        RunResult result = world.Await(drained);
        RunAssert.Is(RunOutcome.Canceled, result, "before");
        Assert.Equal("its node was drained", result.Message);

        world.AssertCleansUp();
    }

    [Fact]
    public void NodeIsDrainedDuringThePull_TheRunIsCanceled()
    {
        using var world = Create();
        world.Worker.Engine.Latency = Seconds(5);
        Task<RunResult> run = world.Begin(static c => c.RunAsync(Sleep.Collect("/out")));
        world.RunFor(1);

        world.Call(c =>
            c.Nodes.UpdateAsync(world.Worker.Node.NodeId, static spec => spec.Availability = NodeSpec.Types.Availability.Drain)
        );

        RunAssert.Is(RunOutcome.Canceled, world.Await(run), "");
        Assert.Empty(world.Started);
    }

    [Theory]
    [InlineData("reboot", 0, 60)]
    [InlineData("removal", 0, 60)]
    [InlineData("partition", 120, 200)]
    public void NodeLoss_IsNotACancellation_AndNothingRunsAgain(string cause, double minSeconds, double maxSeconds)
    {
        using var world = Create();
        ContainerRunBuilder slow = BoxRun.Command("sleep", "500");
        Sandbox lab = world.Open(Box);
        Task<RunResult> command = world.Launch(_ => lab.ExecAsync(["sleep", "500"]));
        Task<RunResult> run = world.Launch(c => c.RunAsync(slow, new RunOptions { Id = "a" }));

        switch (cause)
        {
            case "reboot":
                world.CutPower(world.Worker);
                world.PowerOnAll();
                break;
            case "removal":
                world.Call(() => world.Machines[0].Node.Client.Nodes.RemoveAsync(world.Worker.Node.NodeId, force: true));
                break;
            default:
                world.Isolate(world.Worker);
                break;
        }

        Assert.InRange(world.Until(() => run.IsCompleted), minSeconds, maxSeconds);
        RunAssert.Is(RunOutcome.NodeLost, world.Await(run), "before");
        RunAssert.Is(RunOutcome.NodeLost, world.Await(command), "before");
        Assert.True(world.Await(run).StandardOutput.IsTruncated);
        RunAssert.Stopped(RunOutcome.NodeLost, () => world.Call(_ => lab.ExecAsync(["cat"])));

        world.StopFaults();
        world.RunFor(60);
        Assert.Equal(RunOutcome.NodeLost, world.Run(slow, "a").Outcome);
        RunAssert.Stopped(RunOutcome.NodeLost, () => world.Open(Box));
        Assert.Equal(3, world.Started.Count);
    }
}
