// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager;
using static Swarm.Hosting.Tests.Sandboxes.SandboxWorld;

namespace Swarm.Hosting.Tests.Sandboxes;

/// <summary>How sandboxes are suspended and resumed, and when they lose their files.</summary>
public sealed class SandboxSuspensionTests
{
    private static readonly ContainerSandboxBuilder Workspace = Box.SuspendWhenIdle(Seconds(16)).ExpireAfter(TimeSpan.FromDays(7));

    [Fact]
    public void EveryKindOfUse_Resumes_AndKeepsEachGenerationsFiles()
    {
        using var world = Create();
        ContainerSandboxBuilder spec = Workspace.File("/notes", "input");
        Sandbox box = world.Open(spec);
        Func<Task>[] uses =
        [
            () => box.ExecAsync(["cat"]),
            () => box.Files.GetInfoAsync("/notes"),
            () => box.Files.DeleteAsync("/missing"),
            () => box.Files.MoveAsync("/1", "/moved"),
            async () => await (await box.ConnectAsync(EchoPort)).DisposeAsync(),
            () => world.Machines[0].Node.Client.Sandboxes.GetOrCreateAsync("alice", spec),
        ];
        foreach (Func<Task> use in uses)
        {
            int generation = box.Generation;
            world.Call(() => box.Files.WriteAsync($"/{generation}", "a"));
            world.Call(() => box.Files.WriteAsync("/notes", $"{generation}"));
            world.Call(() => box.SuspendAsync());
            Assert.Equal(SandboxState.Suspended, box.State);
            Assert.All(world.Started, static process => Assert.NotNull(process.Exit));
            Assert.DoesNotContain(world.State.All<ClusterTask>(), static task => task.HoldsResources());

            world.Call(use);

            Assert.Equal(SandboxState.Running, world.Find()!.State);
            Assert.Equal($"{generation}", world.Call(_ => box.Files.ReadTextAsync("/notes")));
            Assert.Equal(generation + 1, box.Generation);
        }

        world.RunFor(5);
        Assert.Equal(2, world.State.Count<ClusterTask>());
        Assert.Equal(uses.Length + 1, world.Worker.Engine.Containers.Single().FileSystem.Read("/").Count(static f => f.Length > 0));
        world.Call(() => box.RemoveAsync());
        world.AssertCleansUp();
    }

    [Fact]
    public void CommandIdsAndResults_OutliveResumesAndRestarts()
    {
        using var world = Create();
        Sandbox box = world.Open(Workspace);
        world.Call(_ => box.ExecAsync(["sleep", "1"], new() { Id = "first" }));
        SandboxCommand server = world.Call(_ => box.StartAsync(["sleep", "999"]));
        world.Call(() => box.SuspendAsync());

        RunAssert.Is(RunOutcome.Canceled, world.Call(_ => server.WaitAsync()), "before");
        Assert.Equal(SandboxState.Suspended, world.Find()!.State);
        Task<RunResult> second = world.Begin(_ => box.ExecAsync(["sleep", "20"], new() { Id = "second" }));
        world.RunFor(3);
        world.Crash(world.Worker);
        world.Start(world.Worker);
        RunAssert.Slept(world.Await(second));
        world.Call(() => box.SuspendAsync());

        RunAssert.Slept(world.Call(_ => box.ExecAsync(["sleep", "1"], new() { Id = "first" })));
        RunAssert.Slept(world.Call(_ => box.ExecAsync(["sleep", "20"], new() { Id = "second" })));
        Assert.Equal(3, world.Started.Count(static process => process.Command is ["sleep", _]));
    }

    [Fact]
    public void StaleHandle_LearnsOfAResumeWithItsNextCommand()
    {
        using var world = Create();
        Sandbox stale = world.Open(Workspace);
        for (int generation = 2; generation <= 3; generation++)
        {
            world.Call(_ => stale.ExecAsync(["cat"]));
            Sandbox other = world.Find()!;
            world.Call(() => other.SuspendAsync());
            world.Call(() => other.WaitUntilReadyAsync());

            RunAssert.Slept(world.Call(_ => stale.ExecAsync(["sleep", "0"])));
            Assert.Equal(generation, stale.Generation);
        }
    }

    [Fact]
    public void Command_RacingAnIdleSuspension_RunsOnceAndSucceeds()
    {
        using var world = Create();
        world.Network.Options.MaxDelay = TimeSpan.FromMilliseconds(20);
        world.Worker.Engine.Latency = TimeSpan.FromMilliseconds(20);
        Sandbox box = world.Open(Workspace.SuspendWhenIdle(Seconds(2)));
        const int commands = 60;
        for (int i = 0; i < commands; i++)
        {
            world.RunFor(2 + (i * 0.015));
            RunAssert.Slept(world.Call(_ => box.ExecAsync(["sleep", "1"])));
        }

        Assert.Equal(commands, world.Started.Count(static process => process.Command is ["sleep", _]));
        Assert.InRange(box.Generation, 5, commands - 5);
    }

    [Fact]
    public void FullNode_MakesTheResumeWaitAndSayWhy_AndAFailedResumeLosesNothing()
    {
        using var world = Create();
        ContainerSandboxBuilder large = Workspace.Limit(memory: "40g").SuspendWhenIdle(Seconds(600));
        Sandbox box = OpenWithNotes(world, large);
        world.Call(() => box.SuspendAsync());
        Sandbox other = world.Open(large, "bob");

        RunAssert.Fails(SwarmErrorCode.Unavailable, () => ReadNotes(world, box));
        Assert.Equal(SandboxState.Suspended, box.State);
        Task<string> read = world.Begin(_ => box.Files.ReadTextAsync("/notes"));
        world.RunFor(10);
        Assert.Equal(SandboxState.Pending, box.State);
        Assert.Contains("memory", box.Message, StringComparison.Ordinal);
        world.Call(() => other.SuspendAsync());

        Assert.Equal("kept", world.Await(read));
        Assert.Equal(2, box.Generation);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void NodeThatLosesPowerForLong_FailsCallsButKeepsTheFiles(bool isSuspended)
    {
        using var world = Create();
        Sandbox box = OpenWithNotes(world, Workspace.LostAfter(Seconds(30)));
        world.Call(() => isSuspended ? box.SuspendAsync() : Task.CompletedTask);

        world.CutPower(world.Worker);
        world.RunFor(90);
        RunAssert.Fails(SwarmErrorCode.Unavailable, () => ReadNotes(world, box));
        world.Start(world.Worker);
        world.Settle(() => world.Find()!.State == SandboxState.Suspended ? null : "it is not suspended", seconds: 60);

        Assert.Equal("kept", ReadNotes(world, box));
        Assert.Equal(2, box.Generation);
    }

    [Fact]
    public void ProgramThatDies_SuspendsItsSandbox()
    {
        using var world = Create();
        Sandbox box = OpenWithNotes(world, Workspace);

        world.Started[0].RunOutOfMemory();
        world.RunFor(1);

        Assert.Equal(SandboxState.Suspended, world.Find()!.State);
        Assert.Equal("kept", ReadNotes(world, box));
    }

    [Fact]
    public void PrunedContainer_WithoutASnapshot_IsLost_AndNeverComesBackEmpty()
    {
        using var world = Create();
        world.Worker.Layers.Quota = 0;
        Sandbox box = OpenWithNotes(world, Workspace);
        Assert.Throws<SwarmException>(() => world.Call(() => box.SuspendAsync()));

        world.Worker.Engine.RemoveAllExcept([]);

        RunAssert.Stopped(RunOutcome.NodeLost, () => ReadNotes(world, box));
        RunAssert.Stopped(RunOutcome.NodeLost, () => world.Open(Workspace));
        Assert.Equal(SandboxState.Lost, box.State);
        Assert.Single(world.Started);
        world.Call(() => box.RemoveAsync());
        world.AssertCleansUp();
    }

    [Fact]
    public void Drain_WarnsAndSuspends_AndAWorkspaceThatFitsNowhereElseStays()
    {
        using var world = Create();
        Sandbox box = OpenWithNotes(world, Workspace.SuspendWhenIdle(Seconds(600)));
        Sandbox other = world.Open(Workspace, "bob");
        world.Call(() => other.SuspendAsync());

        DrainPlan plan = world.Call(c => c.Drains.PlanAsync([box.NodeId]));
        Assert.Contains("so 2 will", Assert.Single(plan.Warnings), StringComparison.Ordinal);
        world.SetAvailability(NodeSpec.Types.Availability.Drain);
        Assert.Equal(SandboxState.Suspended, world.Find()!.State);
        RunAssert.Fails(SwarmErrorCode.Unavailable, () => ReadNotes(world, box));
        world.SetAvailability(NodeSpec.Types.Availability.Active);
        Assert.Equal("kept", ReadNotes(world, box));

        world.Call(() => world.Machines[0].Node.Client.Nodes.RemoveAsync(box.NodeId, force: true));
        Assert.Contains("constraint", Assert.Throws<SwarmException>(() => ReadNotes(world, other)).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(NodeSpec.Types.Availability.Drain, true, "drained, and no other node")]
    [InlineData(NodeSpec.Types.Availability.Drain, false, "drained, and its snapshot failed")]
    [InlineData(NodeSpec.Types.Availability.Pause, false, "paused")]
    public void Resume_ThatNeedsItsNodeActivated_FailsAtOnce(NodeSpec.Types.Availability availability, bool isPinned, string reason)
    {
        using var world = Create();
        world.Worker.Layers.Quota = isPinned ? world.Worker.Layers.Quota : 0;
        world.Call(c =>
            c.Nodes.UpdateAsync(world.Machines[0].Node.NodeId, static spec => spec.Availability = NodeSpec.Types.Availability.Pause)
        );
        Sandbox box = OpenWithNotes(world, isPinned ? Workspace : Anywhere.SuspendWhenIdle(Seconds(16)));
        Exception? unsaved = Record.Exception(() => world.Call(() => box.SuspendAsync()));
        Assert.Equal(isPinned, unsaved is null);
        world.Call(c =>
            c.Nodes.UpdateAsync(world.Machines[0].Node.NodeId, static spec => spec.Availability = NodeSpec.Types.Availability.Active)
        );
        world.SetAvailability(availability);
        DateTimeOffset start = world.Loop.Now;

        SwarmException error = Assert.Throws<SwarmException>(() => ReadNotes(world, box));

        Assert.InRange(world.Loop.Now - start, TimeSpan.Zero, Seconds(1));
        Assert.Equal((SwarmErrorCode.Unavailable, SandboxState.Suspended), (error.Code, box.State));
        Assert.Contains($"worker is {reason}", error.Message, StringComparison.Ordinal);
        world.SetAvailability(NodeSpec.Types.Availability.Active);
        Assert.Equal("kept", ReadNotes(world, box));
    }

    [Fact]
    public void Resume_ThatIsWaitingForRoom_FailsOnceItsNodeIsDrained()
    {
        using var world = Create();
        ContainerSandboxBuilder large = Workspace.Limit(memory: "40g").SuspendWhenIdle(Seconds(600));
        Sandbox box = world.Open(large);
        world.Call(() => box.SuspendAsync());
        world.Open(large, "bob");
        Task<RunResult> command = world.Begin(_ => box.ExecAsync(["cat"]));
        world.RunFor(5);

        world.SetAvailability(NodeSpec.Types.Availability.Drain);

        Assert.True(command.IsCompleted);
        Assert.Contains("drained", Assert.Throws<SwarmException>(() => world.Await(command)).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void SuspendedSandbox_IsCounted_AndExpires(bool whenIdle)
    {
        using var world = Create();
        world.Open(whenIdle ? Workspace.ExpireWhenIdle(Seconds(60)) : Workspace.ExpireAfter(Seconds(80)));

        world.RunFor(70);

        var count = Assert.Single(new SandboxFeature().Declared.Gauges[0].Observe(world.State));
        Assert.Equal((1, "suspended"), (count.Value, count.Tags[1].Value));
        Assert.Equal(SandboxState.Suspended, world.Find()!.State);
        world.AssertCleansUp();
    }

    [Fact]
    public void ClaimedSandbox_IsSuspended_ButAPoolsInstanceIsNot()
    {
        using var world = Create();
        world.Call(static c => c.Sandboxes.SetPoolAsync("pool", Workspace, size: 1));
        world.RunFor(5);
        Sandbox box = world.Call(static c => c.Sandboxes.ClaimAsync("pool", "alice"));
        world.Call(() => box.Files.WriteAsync("/notes", "kept"));

        world.RunFor(30);

        Assert.Equal(SandboxState.Suspended, world.Find()!.State);
        Assert.Equal(1, world.Call(static c => c.Sandboxes.ListPoolsAsync()).Single().Ready);
        Assert.Equal("kept", ReadNotes(world, world.Call(static c => c.Sandboxes.ClaimAsync("pool", "alice"))));
        Assert.Equal(3, world.Started.Count);
    }

    [Fact]
    public void WhatCannotBeSuspended_IsRejected()
    {
        using var world = Create();
        Sandbox plain = world.Open(Box);

        RunAssert.Fails(SwarmErrorCode.FailedPrecondition, () => world.Call(() => plain.SuspendAsync()));
        RunAssert.Fails(SwarmErrorCode.AlreadyExists, () => world.Open(Workspace));
        RunAssert.Fails(SwarmErrorCode.InvalidArgument, () => world.Open(Workspace.InMemory("/work"), "memory"));

        // With this label, a sandbox would get another one's container.
        Api.Ext.SandboxSpec spec = Box.Build();
        spec.Labels[TaskSettings.ResumesLabel] = plain.TaskId;
        RunAssert.Fails(SwarmErrorCode.InvalidArgument, () =>
            SandboxSpecs.Validate(new Api.Ext.CreateSandboxRequest { Id = "a", Spec = spec })
        );
    }

    private static Sandbox OpenWithNotes(SandboxWorld world, SandboxBuilder spec)
    {
        Sandbox box = world.Open(spec);
        world.Call(() => box.Files.WriteAsync("/notes", "kept"));
        return box;
    }

    private static string ReadNotes(SandboxWorld world, Sandbox box) => world.Call(_ => box.Files.ReadTextAsync("/notes"));
}
