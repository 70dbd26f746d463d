// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Hosting.Tests.Hosts;
using Swarm.Runtime;
using static Swarm.Hosting.Tests.Sandboxes.SandboxWorld;

namespace Swarm.Hosting.Tests.Sandboxes;

/// <summary>Only a user's call or a lifetime that the user chose deletes a workspace.</summary>
public sealed class WorkspaceRetentionTests
{
    private static readonly ContainerSandboxBuilder Workspace = Box.SuspendWhenIdle(Seconds(16));

    [Fact]
    public void DefaultLifetime_SparesWorkspacesAndSandboxesInUse()
    {
        using var world = Create();
        world.Call(static c => c.Sandboxes.SetPoolAsync("pool", Workspace, size: 0));
        Sandbox box = OpenWithNotes(world, Workspace);
        Sandbox claimed = world.Call(static c => c.Sandboxes.ClaimAsync("pool", "claimed"));
        Sandbox used = world.Open(Box, "used");
        world.Open(Box, "unused");
        world.Open(Box.ExpireWhenIdle(TimeSpan.FromHours(2)), "idle");
        world.Open(Workspace.ExpireAfter(TimeSpan.FromHours(1)), "chosen");
        world.Call(() => box.ExtendAsync(TimeSpan.FromMinutes(5)));
        _ = world.Begin(_ => used.ExecAsync(["sleep", "600"]));

        world.RunFor(TimeSpan.FromMinutes(62));

        Assert.Equal(["alice", "claimed", "idle", "used"], world.List().Select(static s => s.Id).Order(StringComparer.Ordinal));
        Assert.Equal((null, null), (box.ExpiresAt, claimed.ExpiresAt));
        Assert.InRange((world.Find("used")!.ExpiresAt - used.CreatedAt)!.Value.TotalMinutes, 69, 71);
        Assert.Equal("kept", ReadNotes(world, box));
        world.Call(() => box.ExtendAsync(TimeSpan.FromDays(7)));
        Assert.Null(box.ExpiresAt);
        Sandbox limited = world.Open(Workspace.ExpireAfter(TimeSpan.FromHours(1)), "limited");
        world.Call(() => limited.ExtendAsync(TimeSpan.FromDays(7)));
        Assert.InRange((limited.ExpiresAt - world.Loop.Now)!.Value.TotalDays, 6.9, 7.1);
    }

    [Fact]
    public void NodeRemoval_NamesTheWorkspaces_AndEvenWithForceDeletesNothing()
    {
        using var world = Create();
        Sandbox box = OpenWithNotes(world, Workspace);
        SwarmClient Client() => world.Machines[0].Node.Client;
        RunAssert.Fails(SwarmErrorCode.FailedPrecondition, () => world.Call(() => Client().Tasks.RemoveAsync(box.TaskId)));
        world.Stop(world.Worker, gracefully: true);
        world.RunFor(90);

        var refusal = Assert.Throws<SwarmException>(() => world.Call(() => Client().Nodes.RemoveAsync(box.NodeId)));
        MessageAssert.Mentions(refusal.Message, "'alice'");

        world.Start(world.Worker);
        world.RunFor(5);
        Assert.Equal("kept", ReadNotes(world, box));
        world.Call(() => Client().Nodes.RemoveAsync(box.NodeId, force: true));
        world.RunFor(30);
        Assert.Equal(SandboxState.Lost, world.Find()!.State);
        Assert.Null(world.Find()!.ExpiresAt);

        world.LoseDirectory(world.Worker);
        Assert.Equal("kept", ReadNotes(world, Adopt(world, "alice", Workspace)));
    }

    [Fact]
    public void LostCluster_KeepsTheContainers_AndTheNextOneAdoptsThem()
    {
        using var world = Create();
        OpenWithNotes(world, Workspace);
        world.Call(static c => c.Sandboxes.SetPoolAsync("pool", Workspace, size: 0));
        Sandbox claimed = world.Call(static c => c.Sandboxes.ClaimAsync("pool", "bob"));
        string container = $"sandbox.{claimed.NodeId}.{claimed.TaskId}";
        world.Crash(world.Worker);
        world.LoseDirectory(world.Machines[0]);
        world.LoseDirectory(world.Worker);

        RunAssert.Fails(SwarmErrorCode.NotFound, () => Adopt(world, "bob", Workspace));
        RunAssert.Fails(SwarmErrorCode.FailedPrecondition, () => Adopt(world, "alice", Workspace.AllowInternet()));
        Adopt(world, "alice", Workspace);
        Sandbox bob = Adopt(world, "bob", Workspace, container);
        RunAssert.Fails(SwarmErrorCode.AlreadyExists, () => Adopt(world, "alice", Workspace));
        RunAssert.Fails(SwarmErrorCode.NotFound, () => Adopt(world, "carol", Workspace, container));

        Assert.Equal("kept", ReadNotes(world, world.Open(Workspace)));
        RunAssert.Slept(world.Call(_ => bob.ExecAsync(["sleep", "1"])));
        world.Call(static c => c.Sandboxes.RemoveAsync("alice"));
        world.Call(static c => c.Sandboxes.RemoveAsync("bob"));
        world.AssertCleansUp();
    }

    [Fact]
    public void NodeThatWasAway_DeletesOnlyWhatAUserRemoved()
    {
        using var world = Create();
        Sandbox forgotten = OpenWithNotes(world, Workspace);
        Sandbox removed = world.Open(Workspace, "removed");
        world.Call(() => removed.SuspendAsync());
        world.Crash(world.Worker);
        world.RunFor(60);

        // The first is what a manager looks like after its directory was restored from an older copy.
        world.Call(() => world.Machines[0].Node.Manager!.Writer.SubmitAsync("test", tx => tx.Remove<ClusterTask>(forgotten.TaskId)));
        world.Call(() => removed.RemoveAsync());
        world.Start(world.Worker);
        world.RunFor(30);

        Assert.Equal(forgotten.TaskId, Assert.Single(world.Worker.Engine.Containers).Id);
        Assert.Empty(world.State.All<ClusterTask>());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void EphemeralNode_IsReplaced_ItsSuccessorAdoptsTheWorkspaces(bool gracefully)
    {
        using var world = new EphemeralWorkerWorld();
        OpenWithNotes(world, Workspace);
        for (int deployment = 0; deployment < 2; deployment++)
        {
            world.Stop(world.Worker, gracefully);
            world.RunFor(150);
            world.Worker.Directory = MachineDirectory.Create();
            world.Start(world.Worker);
            world.RunFor(90);

            Assert.Equal("kept", ReadNotes(world, world.Open(Workspace)));
            Assert.Equal(4, world.State.Count<Node>());
        }

        world.Call(static c => c.Sandboxes.RemoveAsync("alice"));
        world.AssertCleansUp();
    }

    [Fact]
    public void EphemeralNode_WithAVolume_StaysListedUntilItsSuccessorHasIt()
    {
        using var world = new EphemeralWorkerWorld();
        Sandbox box = world.Open(Box.Container(static c => c.Volume("results", "/out")));
        world.Call(() => box.RemoveAsync());
        world.RunFor(30);

        world.Stop(world.Worker, gracefully: true);
        world.RunFor(150);
        Assert.NotNull(world.State.Get<Node>(box.NodeId));

        world.Worker.Directory = MachineDirectory.Create();
        world.Start(world.Worker);
        world.RunFor(120);
        Assert.Null(world.State.Get<Node>(box.NodeId));
        Assert.Equal(world.Worker.Node.NodeId, Assert.Single(world.Call(static c => c.Volumes.ListLocalAsync())).NodeId);
    }

    private static Sandbox OpenWithNotes(SandboxWorld world, SandboxBuilder spec)
    {
        Sandbox box = world.Open(spec);
        world.Call(() => box.Files.WriteAsync("/notes", "kept"));
        return box;
    }

    private static Sandbox Adopt(SandboxWorld world, string id, SandboxBuilder spec, string? container = null) =>
        world.Call(c => c.Sandboxes.AdoptAsync(id, spec, container));

    private static string ReadNotes(SandboxWorld world, Sandbox box) => world.Call(_ => box.Files.ReadTextAsync("/notes"));

    private sealed class EphemeralWorkerWorld : SandboxWorld
    {
        public EphemeralWorkerWorld()
            : base(seed: 1, keepsLogs: true, managers: 3)
        {
            PowerOnAll();
            Machines.ForEach(machine => Await(machine.Started));
            RunFor(5);
        }

        protected override void Configure(ISwarmBuilder node, SandboxMachine machine)
        {
            AddContainers(node, machine);
            node.Services.Configure<SwarmNodeOptions>(options =>
            {
                options.Peers = [.. Machines.SkipLast(1).Select(static m => m.Name)];
                options.Secret = "0123456789abcdef0123456789abcdef";
                options.Cluster.CanVote = machine != Worker;
                options.Cluster.Managers = 3;
                options.Storage.IsEphemeral = machine == Worker;
            });
        }
    }
}
