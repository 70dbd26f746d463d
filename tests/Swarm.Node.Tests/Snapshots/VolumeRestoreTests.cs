// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting.Tests.Sandboxes;
using Swarm.Manager;
using Swarm.Testing;
using static Swarm.Hosting.Tests.Snapshots.SnapshotWorld;

namespace Swarm.Hosting.Tests.Snapshots;

/// <summary>Restores of a database's volume that are wrong, refused or interrupted.</summary>
public sealed class VolumeRestoreTests : IDisposable
{
    private readonly SnapshotWorld _world = Create();
    private readonly SandboxMachine _home;
    private readonly DataSnapshot _old;

    public VolumeRestoreTests()
    {
        _home = _world.StartDatabase("old");
        _old = _world.Call(static c => c.Volumes.SnapshotAsync("rows"));
        Write("new");
    }

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Restore_CanBeUndone_AndOnlyTheLatestUndoIsKept()
    {
        DataSnapshot undo = Restore(_old).Undo!;
        _world.AssertDatabase(_home, "old");

        DataSnapshot redo = Restore(undo).Undo!;

        _world.AssertDatabase(_home, "new");
        Assert.Equal([(_old.Id, false), (redo.Id, true)], List().Select(static s => (s.Id, s.IsUndo)));
        _world.Settle(() => List()[1].NodeIds.Count == 2 ? null : "the undo snapshot has one copy", 30);
    }

    [Fact]
    public void Undo_FollowsAMove_AndGoesWithItsVolume()
    {
        DataSnapshot undo = Restore(_old).Undo!;
        _world.Call(static c => c.Volumes.MoveAsync("rows"));
        Assert.Contains(undo.Id, List().Select(static s => s.Id));

        _world.Call(async () => await _world.Client.Services.RemoveAsync("db"));
        _world.Call(static c => c.Volumes.RemoveLocalAsync("rows"));

        Assert.Equal(_old.Id, Assert.Single(List()).Id);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Undo_FromANodeThatWasGivenUp_GoesLikeAnyOther(bool restoresAgain)
    {
        Restore(_old);
        _world.WaitForDatabase();
        _world.Drain(_home);
        _world.Settle(() => _world.Databases.Any() ? "the database is still running" : null, 60);
        _world.Call(async () => await _world.Client.Services.ForgetDataAsync((await _world.Client.Services.ResolveAsync("db")).Id));
        _world.WaitForDatabase();
        string? expected = null;

        if (restoresAgain)
        {
            expected = Restore(_old).Undo!.Id;
        }
        else
        {
            _world.Call(async () => await _world.Client.Services.RemoveAsync("db"));
            _world.RemoveVolume("rows");
        }

        Assert.Equal(expected, List().SingleOrDefault(static s => s.IsUndo)?.Id);
    }

    [Fact]
    public void Undo_ExpiresAfterAWeek()
    {
        string id = Restore(_old).Undo!.Id;
        SnapshotRecord stored = SnapshotRecords.Find(_world.State, id)!;
        Assert.InRange(stored.ExpiresAt.ToDateTimeOffset() - _world.Loop.Now, TimeSpan.FromDays(6.99), TimeSpan.FromDays(7));

        // A week of heartbeats would take too long to simulate.
        stored.ExpiresAt = Google.Protobuf.WellKnownTypes.Timestamp.FromDateTimeOffset(_world.Loop.Now + TimeSpan.FromSeconds(20));
        _world.Await(_world.FindLeader()!.Node.Manager!.Writer.SubmitAsync("test", tx => SnapshotRecords.Save(tx, stored)));
        _world.RunFor(15);
        Assert.Equal(2, List().Count);

        _world.RunFor(10);
        Assert.Single(List());
    }

    [Fact]
    public void Restore_WithoutRoomForAnUndo_IsRefused_AndItsAdviceWorks()
    {
        FakeProcess running = _world.WaitForDatabase();
        _home.Layers.Quota = _home.Layers.UsedBytes;

        SwarmException error = Assert.Throws<SwarmException>(() => Restore(_old));

        MessageAssert.Mentions(error.Message, _home.Name, "--skip-undo", "SkipUndo");
        Assert.Null(running.Exit);
        Assert.Null(Restore(_old, new() { SkipUndo = true }).Undo);
        _world.AssertDatabase(_home, "old");
    }

    [Theory]
    [InlineData("full")]
    [InlineData("corrupt")]
    public void Restore_ThatCannotWork_IsRefusedBeforeTheServiceStops(string problem)
    {
        FakeProcess running = _world.WaitForDatabase();
        _home.Engine.IsDiskFull = problem == "full";
        _world.Machines.Where(_ => problem == "corrupt").ToList().ForEach(Corrupt);

        SwarmException error = Assert.Throws<SwarmException>(() => Restore(_old));

        Assert.Contains(problem == "full" ? "too full" : "damaged", error.Message);
        _world.RunFor(5);
        Assert.Null(running.Exit);
        _world.AssertDatabase(_home, "new");
    }

    [Theory]
    [InlineData("wait")]
    [InlineData("restore")]
    public void Restore_WhoseUndoFails_SaysWhatToDo_AndBothRemediesWork(string remedy)
    {
        SwarmException error = FailWhileWriting(new());

        DataSnapshot kept = List().Single(static s => s.IsUndo);
        MessageAssert.Mentions(error.Message, "disk is full", "partly written", kept.Id, "restore or import");
        _world.RunFor(60);
        Assert.Empty(_world.Databases);
        Assert.Contains(
            "partly written",
            Assert.Throws<SwarmException>(() => _world.Call(static c => c.Volumes.SnapshotAsync("rows"))).Message
        );

        _home.Engine.IsDiskFull = false;
        DataSnapshot? undo = remedy == "restore" ? Restore(_old).Undo : null;

        _world.AssertDatabase(_home, remedy == "restore" ? "old" : "new");
        Assert.Empty(_world.State.ResourcesByKind(VolumeLockRecords.Kind));

        // The undo has the files from before the first restore, not what that left behind.
        Restore(undo ?? kept);
        _world.AssertDatabase(_home, "new");
    }

    [Fact]
    public void Restore_WithoutAnUndo_ThatFailsHalfway_NeverStartsOnPartOfTheFiles()
    {
        SwarmException error = FailWhileWriting(new() { SkipUndo = true });
        _home.Engine.IsDiskFull = false;
        _world.RunFor(60);

        MessageAssert.Mentions(error.Message, "not kept", "restore or import");
        Assert.Empty(_world.Databases);
        Restore(_old);
        _world.AssertDatabase(_home, "old");
    }

    [Fact]
    public void Restore_WhoseMachineIsLostHalfway_IsUndoneElsewhere()
    {
        _home.Engine.Latency = TimeSpan.FromMilliseconds(200);
        SandboxMachine caller = _world.GetCallers().First(machine => machine != _home);
        Task<RestoreResult> restore = _world.Begin(c => c.Volumes.RestoreAsync("rows", _old), caller);
        _world.Until(() => FindOperation(static spec => spec.RestoreVolume)?.Step == DataOperation.Types.Step.Writing);

        string id = _world.Destroy(_home);

        Assert.Throws<SwarmException>(() => _world.Await(restore));
        _world.RemoveNode(id, force: true);
        _world.Call(() => caller.Node.Client.Volumes.RestoreAsync("rows", _old));
        Assert.Equal("old"u8.ToArray(), _world.WaitForDatabase().Files["/data/table"]);
        _world.Settle(() => _world.State.ResourcesByKind(VolumeLockRecords.Kind).FirstOrDefault()?.Id, 60);
    }

    [Fact]
    public void Restore_WhileItsSnapshotIsRemoved_AndAnotherOneIsAskedFor_EndsWithWholeFiles()
    {
        DataSnapshot newer = _world.Call(static c => c.Volumes.SnapshotAsync("rows"));
        _world.WaitForDatabase();
        _home.Engine.Latency = TimeSpan.FromSeconds(2);
        Task<RestoreResult> first = _world.Begin(c => c.Volumes.RestoreAsync("rows", _old));
        _world.Until(() => FindOperation(static spec => spec.RestoreVolume)?.Step == DataOperation.Types.Step.Writing);

        _world.Call(c => c.Snapshots.RemoveAsync(_old.Id));
        Assert.Throws<SwarmException>(() => Restore(newer));

        DataSnapshot undo = _world.Await(first).Undo!;
        _world.AssertDatabase(_home, "old");
        Restore(undo);
        _world.AssertDatabase(_home, "new");
    }

    [Fact]
    public void Copy_SurvivesManyLostConnections_AsLongAsItMakesProgress()
    {
        string rows = Convert.ToHexString(SandboxWorld.RandomBytes(3_000_000));
        Write(rows);
        SandboxMachine target = _world.OtherThan(_home);
        _world.Network.Options.MinDelay = _world.Network.Options.MaxDelay = TimeSpan.FromMilliseconds(150);
        long before = target.Layers.UsedBytes;
        Task<string> move = _world.Begin(c => c.Volumes.MoveAsync("rows", target.Name));

        // Together, the gaps are longer than the time for which a copy without progress is retried.
        for (int lost = 1; lost <= 4; lost++)
        {
            _world.Until(() => move.IsCompleted || target.Layers.UsedBytes > before + (lost * 500_000));
            Assert.False(move.IsCompleted, $"{move.Exception}");
            target.Host.Pause(TimeSpan.FromSeconds(12));
            _world.ResetConnections(target);
        }

        _world.Await(move);
        _world.AssertDatabase(target, rows);
    }

    [Fact]
    public void Move_WhoseSourceGoesDownBeforeItIsDeleted_LeavesNoHiddenSnapshot()
    {
        _world.Call(c => c.Snapshots.RemoveAsync(_old.Id));
        _world.Machines.ForEach(static machine => machine.Engine.Latency = TimeSpan.FromMilliseconds(200));
        SandboxMachine target = _world.OtherThan(_home);
        Task<string> move = _world.Begin(c => c.Volumes.MoveAsync("rows", target.Name));
        _world.Until(() => FindOperation(static spec => spec.MoveVolumes)?.Step == DataOperation.Types.Step.Cleaning);

        _world.Isolate(_home);

        _world.Settle(() => _world.FindLeader() is null || target.Layers.UsedBytes == 0 ? null : "the target still has the snapshot", 60);
        Assert.Empty(SnapshotRecords.ReadAll(_world.State));
    }

    private SwarmException FailWhileWriting(LocalVolumeOptions options)
    {
        _home.Engine.Latency = TimeSpan.FromMilliseconds(200);
        Task<RestoreResult> restore = _world.Begin(c => c.Volumes.RestoreAsync("rows", _old, options));
        _world.Until(() => FindOperation(static spec => spec.RestoreVolume)?.Step == DataOperation.Types.Step.Writing);
        _home.Engine.IsDiskFull = true;
        return Assert.Throws<SwarmException>(() => _world.Await(restore));
    }

    private DataOperation? FindOperation(Func<DataOperationSpec, object?> getAction) =>
        _world
            .State.ResourcesByKind(DataOperationRecords.Kind)
            .Select(static stored => DataOperationRecords.Read(stored).Status)
            .SingleOrDefault(status => getAction(status.Spec) is not null);

    private void Write(string rows) => _world.WaitForDatabase().Files["/data/table"] = Encoding.UTF8.GetBytes(rows);

    private IReadOnlyList<DataSnapshot> List() => _world.Call(static c => c.Snapshots.ListAsync(volume: "rows"));

    private RestoreResult Restore(DataSnapshot snapshot, LocalVolumeOptions? options = null) =>
        _world.Call(c => c.Volumes.RestoreAsync("rows", snapshot, options));
}
