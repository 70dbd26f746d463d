// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;
using Swarm.Hosting.Tests.Sandboxes;
using static Swarm.Hosting.Tests.Snapshots.SnapshotWorld;

namespace Swarm.Hosting.Tests.Snapshots;

/// <summary>The snapshots that users take, restore, fork, export and remove.</summary>
public sealed class WorkspaceSnapshotTests : IDisposable
{
    private readonly SnapshotWorld _world = Create(managers: 2);

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Restore_UndoesChanges_ForEveryHandle_AndForCommands()
    {
        int runs = 0;
        string program = _world.Install(_ => Task.FromResult(++runs));
        Sandbox box = _world.Open(Workspace);
        Sandbox other = _world.Find()!;
        _world.Write(box, "good");
        DataSnapshot good = _world.Call(_ => box.SnapshotAsync("good"));
        Assert.Equal((1, 2, "good", "alice"), (box.Generation, good.NodeIds.Count, good.Name, good.SandboxId));

        for (int i = 1; i <= 2; i++)
        {
            _world.Write(box, "bad", "/work/extra");
            Assert.Equal(i, _world.Call(_ => box.ExecAsync([program], new() { Id = "step" })).ExitCode);
            _world.Call(() => box.RestoreAsync(good));
        }

        Assert.Equal("good", _world.Read(other));
        Assert.Equal(SwarmErrorCode.NotFound, Assert.Throws<SwarmException>(() => _world.Read(other, "/work/extra")).Code);
        _world.Call(() => other.RemoveAsync());
        Assert.True(_world.Call(c => c.Snapshots.RemoveAsync(good.Id)));
        _world.AssertCleansUp();
    }

    [Fact]
    public void Fork_IsIndependent_AndOutlivesItsSnapshotAndItsOriginal()
    {
        Sandbox box = _world.Suspend("shared");
        DataSnapshot snapshot = _world.Call(_ => box.SnapshotAsync());
        Assert.Equal(SandboxState.Suspended, _world.Find()!.State);

        Sandbox fork = _world.Open(Sandbox.FromSnapshot(snapshot).Label("try", "2"), "bob");
        _world.Write(box, "changed");
        _world.Call(() => box.RemoveAsync());
        _world.Call(c => c.Snapshots.RemoveAsync(snapshot.Id));
        _world.Call(() => fork.SuspendAsync());
        _world.RunFor(10);
        _world.Machines.ForEach(static machine => machine.Engine.Prune());

        Assert.Equal("shared", _world.Read(_world.Open(Sandbox.FromSnapshot(snapshot), "bob")));
        Assert.Equal("2", _world.Open(Workspace, "bob").Labels["try"]);
        Assert.Equal(
            SwarmErrorCode.NotFound,
            Assert.Throws<SwarmException>(() => _world.Open(Sandbox.FromSnapshot(snapshot), "carol")).Code
        );
    }

    [Fact]
    public void FailedRestore_KeepsTheFiles()
    {
        Sandbox box = _world.Suspend("old");
        DataSnapshot old = _world.Call(_ => box.SnapshotAsync());
        _world.Write(box, "new");
        _world.Machines.ForEach(Corrupt);

        SwarmException error = Assert.Throws<SwarmException>(() => _world.Call(() => box.RestoreAsync(old)));

        Assert.Contains("was not restored", error.Message);
        Assert.Equal("new", _world.Read(box));
    }

    [Fact]
    public void Export_ImportsIntoAnotherCluster_UnlessItIsDamaged()
    {
        Sandbox box = _world.Suspend("travels");
        DataSnapshot snapshot = _world.Call(_ => box.SnapshotAsync());
        using var file = new MemoryStream();
        _world.Call(() => _world.Client.Snapshots.ExportAsync(snapshot.Id, file));
        byte[] bytes = file.ToArray();
        using SnapshotWorld other = Create(managers: 1);
        other.Machines.ForEach(static machine => machine.Engine.Prune());

        foreach (int position in (int[])[0, 30, bytes.Length / 2, bytes.Length - 1])
        {
            byte[] damaged = [.. bytes];
            damaged[position] ^= 1;
            Assert.Equal(SwarmErrorCode.InvalidArgument, Assert.Throws<SwarmException>(() => Import(damaged)).Code);
            Assert.Equal(SwarmErrorCode.InvalidArgument, Assert.Throws<SwarmException>(() => Import(bytes[..position])).Code);
        }

        other.AssertCleansUp();
        Assert.Equal("travels", other.Read(other.Open(Sandbox.FromSnapshot(Import(bytes)))));

        DataSnapshot Import(byte[] data) => other.Call(c => c.Snapshots.ImportAsync(new MemoryStream(data)));
    }

    [Fact]
    public void Refusals_SayWhatToDo()
    {
        Sandbox plain = _world.Open(SandboxWorld.Anywhere, "plain");
        DataSnapshot automatic = _world.Suspend("files").Protection.Snapshot!;

        Assert.Contains("SuspendWhenIdle", Assert.Throws<SwarmException>(() => _world.Call(_ => plain.SnapshotAsync())).Message);
        Assert.Contains("SuspendWhenIdle", Assert.Throws<SwarmException>(() => _world.Call(() => plain.RestoreAsync(automatic))).Message);
        Assert.Contains("automatic", Assert.Throws<SwarmException>(() => _world.Call(c => c.Snapshots.RemoveAsync(automatic.Id))).Message);
        SandboxBuilder changed = Sandbox.FromSnapshot(automatic).Constraint("node.hostname==worker");
        Assert.Contains("only labels", Assert.Throws<SwarmException>(() => _world.Open(changed, "bob")).Message);
    }

    [Fact]
    public void Measure_DoesNotResume()
    {
        Sandbox box = _world.Suspend(new string('x', 100_000));

        DiskUsage usage = Assert.Single(_world.Call(static c => c.Sandboxes.MeasureAsync()));

        Assert.Equal(("alice", box.NodeId), (usage.Name, usage.NodeId));
        Assert.InRange(usage.Size ?? 0, 100_000, 110_000);
        Assert.InRange(usage.SnapshotSize, 1, 5_000);
        Assert.Single(_world.Started);
    }
}
