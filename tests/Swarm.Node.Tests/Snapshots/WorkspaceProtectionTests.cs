// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;
using Swarm.Hosting.Tests.Sandboxes;
using static Swarm.Hosting.Tests.Snapshots.SnapshotWorld;

namespace Swarm.Hosting.Tests.Snapshots;

/// <summary>What a workspace survives without any call from its user.</summary>
public sealed class WorkspaceProtectionTests : IDisposable
{
    private static readonly SandboxBuilder WithVolume = Workspace.Container(static c => c.Volume("home", "/home"));

    private readonly SnapshotWorld _world = Create();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Prune_OfContainersVolumesAndImages_LosesNothing()
    {
        Sandbox box = _world.Open(WithVolume);
        _world.Write(box, "in the volume", "/home/note");
        _world.Suspend("in the container", WithVolume);

        _world.Machines.ForEach(static machine => machine.Engine.Prune());

        Assert.Empty(_world.Machines.SelectMany(static machine => machine.Engine.Containers));
        Assert.Equal(("in the container", "in the volume"), (_world.Read(box), _world.Read(box, "/home/note")));
        _world.Call(() => box.RemoveAsync());
        Assert.True(_world.Call(static c => c.Volumes.RemoveLocalAsync("home")));
        _world.AssertCleansUp();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void LostMachine_SuspendedWorkspaceResumesElsewhere_WithItsVolumeAndItsCommands(bool isNoticed)
    {
        int runs = 0;
        string program = _world.Install(_ => Task.FromResult(++runs));
        Sandbox box = _world.Open(WithVolume);
        _world.Write(box, "volume", "/home/note");
        _world.Call(_ => box.ExecAsync([program], new() { Id = "once" }));
        _world.Call(() => box.SuspendAsync());
        Assert.Equal(ProtectionLevel.Replicated, box.Protection.Level);
        SandboxMachine home = _world.MachineOf(box.NodeId);

        _world.CutPower(home);
        _world.RunFor(isNoticed ? 60 : 0);

        Assert.Equal("volume", _world.Read(box, "/home/note"));
        Assert.NotSame(home, _world.MachineOf(box.NodeId));
        Assert.Equal((1, 1), (_world.Call(_ => box.ExecAsync([program], new() { Id = "once" })).ExitCode, runs));

        _world.Start(home);
        _world.Settle(
            () => home.Engine.Containers.Any() || home.Engine.Volumes.Has("home", "") ? "its old copy is still there" : null,
            120
        );
        Assert.Equal("volume", _world.Read(box, "/home/note"));
    }

    [Fact]
    public void Drain_MovesWorkspaces_SoThatTheNodeCanBeRemovedWithoutForce()
    {
        Sandbox running = _world.Open(WithVolume);
        _world.Write(running, "running", "/home/note");
        SandboxMachine home = _world.MachineOf(running.NodeId);

        _world.Drain(home);
        _world.Settle(
            () =>
                _world.Protection(running) is { Level: ProtectionLevel.Replicated, Snapshot.NodeIds: var ids }
                && !ids.Contains(running.NodeId)
                    ? null
                    : "not moved",
            60
        );
        _world.RemoveNode(_world.Destroy(home), force: false);

        Assert.Equal("running", _world.Read(running, "/home/note"));
    }

    [Fact]
    public void Drain_UsedAtOnce_ResumesElsewhere_AndTakesItsVolumeAlong()
    {
        Sandbox box = _world.Open(WithVolume);
        _world.Write(box, "volume", "/home/note");
        SandboxMachine home = _world.MachineOf(box.NodeId);

        _world.Drain(home);
        _world.Until(() => _world.Started[0].Exit is not null);

        Assert.Equal("volume", _world.Read(box, "/home/note"));
        _world.Settle(() => home.Engine.Containers.Any() || home.Engine.Volumes.Has("home", "") ? "its old copy is still there" : null, 60);
    }

    [Fact]
    public void MachineLostWhileItRuns_NothingResumesSilently_AndTheOldSnapshotCanBeRestored()
    {
        Sandbox box = _world.Suspend("old");
        _world.Write(box, "new");
        string nodeId = _world.Destroy(_world.MachineOf(box.NodeId));

        SwarmException unreachable = Assert.Throws<SwarmException>(() => _world.Read(box));
        SwarmException refused = Assert.Throws<SwarmException>(() => _world.Call(() => box.RestoreAsync(box.Protection.Snapshot!)));
        SwarmException kept = Assert.Throws<SwarmException>(() => _world.RemoveNode(nodeId, force: false));
        _world.RemoveNode(nodeId, force: true);
        SandboxStoppedException lost = Assert.Throws<SandboxStoppedException>(() => _world.Open(Workspace));

        Assert.Matches(@"latest snapshot is \d+m\d+s old", unreachable.Message);
        Assert.Contains("may still be running it", refused.Message);
        Assert.Contains("only copy of workspace 'alice'", kept.Message);
        Assert.Matches(@"latest snapshot is \d+m\d+s old", lost.Message);
        Sandbox found = _world.Find()!;
        _world.Call(() => found.RestoreAsync(found.Protection.Snapshot!));
        Assert.Equal("old", _world.Read(box));
    }

    [Fact]
    public void RemovedNode_ItsContainerCanStillBeAdopted()
    {
        SandboxBuilder onWorker = Workspace.Constraint("node.hostname==worker");
        Sandbox box = _world.Suspend("files", onWorker);
        string nodeId = box.NodeId;
        _world.LoseDirectory(_world.Worker);
        _world.RemoveNode(nodeId, force: true);

        Sandbox adopted = _world.Call(c => c.Sandboxes.AdoptAsync("alice", onWorker));

        Assert.Equal("files", _world.Read(adopted));
        Assert.Single(_world.Worker.Engine.Containers);
    }

    [Fact]
    public void DamagedCopy_IsReplacedByTheOther()
    {
        Sandbox box = _world.Suspend("files");
        SandboxMachine home = _world.MachineOf(box.NodeId);

        Corrupt(home);
        home.Engine.Remove(home.Engine.Containers.Single().Id);

        Assert.Equal("files", _world.Read(box));
    }

    [Fact]
    public void EveryCopyDamaged_NeverGivesAnEmptyWorkspace()
    {
        Sandbox box = _world.Suspend("files");
        SandboxMachine home = _world.MachineOf(box.NodeId);

        _world.Machines.ForEach(Corrupt);
        home.Engine.Remove(home.Engine.Containers.Single().Id);

        Assert.ThrowsAny<SwarmException>(() => _world.Read(box));
        Assert.Throws<SandboxStoppedException>(() => _world.Open(Workspace));
    }

    [Fact]
    public void FullDisk_SuspensionSaysSo_AndProtectionFollowsWhenThereIsRoom()
    {
        _world.Machines.ForEach(static machine => machine.Layers.Quota = 0);
        Sandbox box = _world.Open(Workspace);
        _world.Write(box, "files");
        SwarmException failure = Assert.Throws<SwarmException>(() => _world.Call(() => box.SuspendAsync()));
        MessageAssert.Mentions(failure.Message, "is suspended", "intact", "snapshot failed", "too full");
        Assert.Equal((SandboxState.Suspended, ProtectionLevel.None), (box.State, box.Protection.Level));
        Assert.Contains("too full", box.Protection.Message);

        _world.MachineOf(box.NodeId).Layers.Quota = long.MaxValue;
        _world.Settle(
            () => _world.Protection(box).Message.Contains("second copy failed", StringComparison.Ordinal) ? null : box.Protection.Message,
            60
        );
        Assert.Equal(ProtectionLevel.Local, box.Protection.Level);

        _world.Machines.ForEach(static machine => machine.Layers.Quota = long.MaxValue);
        _world.Settle(() => _world.Protection(box).Message, 600);
        Assert.Equal(ProtectionLevel.Replicated, box.Protection.Level);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void ActivatedNode_ItsWorkspaceNoLongerSaysThatItIsDrained(bool triesToResume)
    {
        Sandbox box = _world.Open(Workspace.Constraint("node.hostname==worker"));
        _world.Write(box, "files");
        _world.SetAvailability(Api.NodeSpec.Types.Availability.Drain);
        if (triesToResume)
        {
            Assert.Throws<SwarmException>(() => _world.Read(box));
        }

        Assert.Contains("drained", _world.Find()!.Message);

        _world.SetAvailability(Api.NodeSpec.Types.Availability.Active);

        Assert.DoesNotContain("drained", _world.Find()!.Message);
        Assert.Equal("files", _world.Read(box));
    }

    [Fact]
    public void ManySuspensions_StoreOnlyChanges_AndStayBounded()
    {
        Sandbox box = _world.Open(Workspace);
        _world.Call(() => box.Files.WriteAsync("/large", SandboxWorld.RandomBytes(500_000)));
        _world.Call(() => box.SuspendAsync());
        Assert.InRange(_world.Suspend("edit").Protection.Snapshot!.AddedSize, 1, 5_000);

        for (int i = 0; i < 20; i++)
        {
            _world.Suspend($"edit {i}");
        }

        _world.RunFor(10);
        Assert.Single(_world.Call(static c => c.Snapshots.ListAsync()));
        Assert.InRange(_world.Machines.Sum(static machine => machine.Layers.UsedBytes), 1_000_000, 1_100_000);
        _world.Machines.ForEach(static machine => machine.Engine.Prune());
        Assert.Equal("edit 19", _world.Read(box));
    }

    [Fact]
    public void VolumeOfARunningWorkspace_IsSavedAfterItsMove()
    {
        Sandbox box = _world.Open(WithVolume);
        _world.Write(box, "moved", "/home/note");

        SandboxMachine target = _world.MachineOf(_world.Call(static c => c.Volumes.MoveAsync("home")));
        _world.RunFor(30);

        Assert.Equal(ProtectionLevel.Replicated, _world.Call(c => c.Sandboxes.FindAsync(box.Id))!.Protection.Level);
        _world.CutPower(target);
        Assert.Equal("moved", _world.Read(box, "/home/note"));
    }

    [Fact]
    public void Fork_DoesNotWriteToTheVolumeOfItsOriginal()
    {
        Sandbox box = _world.Open(WithVolume);
        _world.Write(box, "original", "/home/note");
        DataSnapshot snapshot = _world.Call(_ => box.SnapshotAsync());
        Sandbox fork = _world.Call(c => c.Sandboxes.GetOrCreateAsync("fork", Sandbox.FromSnapshot(snapshot)));

        _world.Write(fork, "fork", "/home/note");
        _world.Call(() => fork.SuspendAsync());
        _world.Machines.ForEach(static machine => machine.Engine.Prune());

        Assert.Equal(("original", "fork"), (_world.Read(box, "/home/note"), _world.Read(fork, "/home/note")));
    }

    [Fact]
    public void Prune_ThatTheNodeHasReportedBeforeTheNextUse_IsUndone()
    {
        Sandbox box = _world.Open(WithVolume);
        _world.Write(box, "in the volume", "/home/note");
        _world.RunFor(60);
        _world.Suspend("in the container", WithVolume);

        _world.MachineOf(box.NodeId).Engine.Prune();
        _world.RunFor(120);

        Assert.Equal(("in the container", "in the volume"), (_world.Read(box), _world.Read(box, "/home/note")));
    }

    [Fact]
    public void Prune_BetweenThePreparationOfAResumeAndItsStart_LosesNothing()
    {
        Sandbox box = _world.Suspend("files");
        SandboxMachine home = _world.MachineOf(box.NodeId);
        Task<string> read = _world.Begin(_ => box.Files.ReadTextAsync("/work/note"));
        _world.Until(() => home.Engine.Containers.Any(static c => c.MainProcess is null));

        home.Engine.Prune();

        Assert.Single(home.Engine.Containers);
        _world.Until(() => read.IsCompleted);
        Assert.Equal("files", _world.Read(box));
    }

    [Fact]
    public void Workspace_WhoseVolumeIsOnAnotherNode_FollowsIt()
    {
        Sandbox box = _world.Open(WithVolume);
        _world.Write(box, "in the volume", "/home/note");
        _world.Suspend("in the container", WithVolume);

        string target = _world.Call(static c => c.Volumes.MoveAsync("home"));

        Assert.Equal(("in the container", "in the volume"), (_world.Read(box), _world.Read(box, "/home/note")));
        Assert.Equal(target, _world.Call(c => c.Sandboxes.FindAsync(box.Id))!.NodeId);
    }

    [Fact]
    public void Suspension_DoesNotReadEarlierLayersAgain()
    {
        Sandbox box = _world.Open(Workspace);
        _world.Call(() => box.Files.WriteAsync("/large", SandboxWorld.RandomBytes(100_000)));
        _world.Call(() => box.SuspendAsync());
        SandboxMachine second = _world.MachineOf(box.Protection.Snapshot!.NodeIds.Single(id => id != box.NodeId));
        string large = second.Layers.List().MaxBy(static file => file.Value).Key;
        second.Layers.FlipBit(large, 50_000);
        byte[] before = ReadByte();

        Assert.Equal(ProtectionLevel.Replicated, _world.Suspend("edit").Protection.Level);

        // A node that read it would have noticed the damage, and fetched it again.
        Assert.Equal(before, ReadByte());

        byte[] ReadByte()
        {
            byte[] value = new byte[1];
            second.Layers.Read(large, 50_000, value);
            return value;
        }
    }

    [Fact]
    public void DomainsClosedAfterTheSnapshot_StayClosedOnAnotherNode()
    {
        Sandbox box = _world.Suspend("files", Workspace.AllowDomains("example.com"));
        _world.Call(() => box.SetAllowedDomainsAsync([]));

        _world.RemoveNode(_world.Destroy(_world.MachineOf(box.NodeId)), force: false);

        Assert.Equal("files", _world.Read(box));
        Assert.Empty(Core.Internal.AllowedDomains.Of(_world.Started[^1].Container.Definition).Entries);
    }
}
