// SPDX-License-Identifier: Apache-2.0
using System.Formats.Tar;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using Swarm.Hosting.Tests.Sandboxes;
using Swarm.Manager;
using Swarm.Testing;
using static Swarm.Hosting.Tests.Snapshots.SnapshotWorld;
using Step = Swarm.Api.Ext.DataOperation.Types.Step;

namespace Swarm.Hosting.Tests.Snapshots;

/// <summary>Moving, restoring and exporting the volume of a running service.</summary>
public sealed class VolumeMoveTests : IDisposable
{
    private readonly SnapshotWorld _world = Create();

    public void Dispose() => _world.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Move_TakesTheServiceAndItsOtherVolumeAlong(bool isDrained)
    {
        SandboxMachine source = _world.StartDatabase("rows", static s => s.Container(static c => c.Volume("log", "/log")));
        if (isDrained)
        {
            _world.Drain(source);
            _world.RunFor(30);
        }

        SandboxMachine target = _world.MachineOf(_world.Call(static c => c.Volumes.MoveAsync("rows")));

        _world.AssertDatabase(target, "rows");
        Assert.NotSame(source, target);
        Assert.Equal((false, true), (source.Engine.Volumes.Has("log", ""), target.Engine.Volumes.Has("log", "")));
        _world.Call(async () => await _world.Client.Services.RemoveAsync((await _world.Client.Services.ResolveAsync("db")).Id));
        Assert.True(_world.Call(static c => c.Volumes.RemoveLocalAsync("rows")));
        Assert.False(target.Engine.Volumes.Has("rows", ""));
        _world.AssertCleansUp();
    }

    [Fact]
    public void Move_ToANodeWithoutTheImage_IsRefusedBeforeAnythingStops()
    {
        using var world = new BackupWorld(seed: 1);
        SandboxMachine source = world.StartDatabase("rows", static s => s.Container(static c => c.Image(BackupWorld.LocalImage)));
        FakeProcess database = world.WaitForDatabase();
        SandboxMachine target = world.OtherThan(source);
        target.Engine.Prune();

        SwarmException error = Assert.Throws<SwarmException>(() => world.Call(c => c.Volumes.MoveAsync("rows", target.Name)));

        MessageAssert.Mentions(error.Message, "service db", target.Name, BackupWorld.LocalImage, "swarmctl image load");
        Assert.Null(database.Exit);
        world.AssertDatabase(source, "rows");
    }

    public static MatrixTheoryData<string, string> Interruptions =>
        new(["source", "target", "leader", "cancel"], ["Stopping", "Reading", "Copying", "Writing", "Cleaning"]);

    [Theory]
    [MemberData(nameof(Interruptions))]
    public void Move_InterruptedAtAnyStep_EndsWithOneWriterThatHasTheRows(string victim, string step)
    {
        _world.Machines.ForEach(static machine => machine.Engine.Latency = TimeSpan.FromMilliseconds(20));
        SandboxMachine source = _world.StartDatabase("rows");
        SandboxMachine target = _world.OtherThan(source);
        using var cancel = new CancellationTokenSource();
        Task<string> move = _world.Begin(
            c => c.Volumes.MoveAsync("rows", target.Name, cancellationToken: cancel.Token),
            victim == "leader" ? _world.Machines[1] : null
        );
        _world.Until(() => FindOperation()?.Step >= Enum.Parse<Step>(step));

        if (victim == "cancel")
        {
            cancel.Cancel();
        }
        else
        {
            _world.CutPower(
                victim == "source" ? source
                : victim == "target" ? target
                : _world.FindLeader()!
            );
        }

        _world.Until(() => move.IsCompleted || _world.Databases.Count() > 1);
        _world.PowerOnAll();
        _world.RunFor(30);

        bool hasMoved = FindOperation()!.ErrorCode.Length == 0;
        Assert.True(victim == "cancel" || hasMoved == move.IsCompletedSuccessfully, $"{move.Exception}");
        Assert.True(hasMoved || victim != "leader", FindOperation()!.Error);
        _world.AssertDatabase(hasMoved ? target : source, "rows");
        _world.Settle(() => _world.Machines.Find(static m => m.Layers.UsedBytes > 0)?.Name, 60);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Move_ToAFullDisk_LeavesTheServiceOnItsSource(bool isEngineFull)
    {
        SandboxMachine source = _world.StartDatabase("rows");
        SandboxMachine target = _world.OtherThan(source);
        target.Engine.IsDiskFull = isEngineFull;
        target.Layers.Quota = isEngineFull ? long.MaxValue : 0;

        SwarmException error = Assert.Throws<SwarmException>(() => _world.Call(c => c.Volumes.MoveAsync("rows", target.Name)));

        Assert.Contains(target.Name, error.Message);
        _world.AssertDatabase(source, "rows");
    }

    [Fact]
    public void Move_ThatCannotWork_IsRefusedBeforeAnythingStops()
    {
        SandboxMachine source = _world.StartDatabase("rows");
        SandboxMachine target = _world.OtherThan(source);
        target.Engine.Volumes.Create("rows", "someone", []);

        Assert.Equal(SwarmErrorCode.AlreadyExists, Move("rows", target.Name).Code);
        Assert.Contains("can't run its tasks", Move("rows", "host-1").Message);
        Assert.Equal(SwarmErrorCode.NotFound, Move("missing", target.Name).Code);
        _world.Open(SandboxWorld.Anywhere.Container(static c => c.Volume("rows", "/data")));
        Assert.Contains("sandbox 'alice'", Move("rows", null).Message);

        _world.Call(c =>
            c.Nodes.UpdateAsync(_world.IdOf(source), static spec => spec.Availability = Api.NodeSpec.Types.Availability.Pause)
        );
        _world.Call(static c => c.Sandboxes.RemoveAsync("alice"));
        Assert.Contains("paused", Assert.Throws<SwarmException>(() => _world.Call(static c => c.Volumes.SnapshotAsync("rows"))).Message);

        Assert.All(_world.Started[..1], static process => Assert.Null(process.Exit));
        Assert.True(target.Engine.Volumes.Has("rows", ""));

        SwarmException Move(string name, string? to) =>
            Assert.Throws<SwarmException>(() => _world.Call(c => c.Volumes.MoveAsync(name, to)));
    }

    [Fact]
    public void Move_TakesTheWorkspacesThatShareItAlong()
    {
        SandboxBuilder spec = Workspace.Container(static c => c.Volume("home", "/home"));
        Sandbox suspended = _world.Suspend("alice", spec);
        Sandbox running = _world.Open(spec, "bob");
        _world.Write(running, "bob");
        _world.Write(running, "shared", "/home/note");

        string nodeId = _world.Call(static c => c.Volumes.MoveAsync("home"));

        Assert.Equal(["alice", "bob", "shared"], [_world.Read(suspended), _world.Read(running), _world.Read(suspended, "/home/note")]);
        Assert.Equal((nodeId, nodeId), (suspended.NodeId, running.NodeId));
    }

    [Fact]
    public void Restore_ReplacesTheFiles_AndAfterALostMachineCreatesTheVolume()
    {
        SandboxMachine source = _world.StartDatabase("good");
        DataSnapshot good = _world.Call(static c => c.Volumes.SnapshotAsync("rows"));
        _world.WaitForDatabase().Files["/data/table"] = [1];

        _world.Call(() => _world.Client.Volumes.RestoreAsync("rows", good));
        _world.AssertDatabase(source, "good");

        string nodeId = _world.Destroy(source);
        Assert.Contains(
            "may still be writing",
            Assert.Throws<SwarmException>(() => _world.Call(() => _world.Client.Volumes.RestoreAsync("rows", good))).Message
        );
        _world.RemoveNode(nodeId, force: true);
        _world.Call(() => _world.Client.Volumes.RestoreAsync("rows", good));
        _world.AssertDatabase(_world.Machines.Single(static m => !m.IsOff && m.Engine.Volumes.Has("rows", "")), "good");
    }

    [Fact]
    public void Export_IsATarArchive_AndABadImportKeepsTheFiles()
    {
        SandboxMachine source = _world.StartDatabase("exported");
        using var archive = new MemoryStream();
        _world.Call(() => _world.Client.Volumes.ExportAsync("rows", archive));
        _world.WaitForDatabase().Files["/data/table"] = "newer"u8.ToArray();

        FakeProcess running = _world.WaitForDatabase();
        Assert.Contains("decompress", Assert.Throws<SwarmException>(() => Import(SandboxWorld.RandomBytes(5_000))).Message);
        Assert.Contains("snapshot import", Assert.Throws<SwarmException>(() => Import([.. "swarm snapshot 1\n"u8])).Message);
        Assert.Null(running.Exit);
        Assert.Throws<SwarmException>(() => Import([.. archive.ToArray()[..512], .. SandboxWorld.RandomBytes(5_000)]));
        _world.AssertDatabase(source, "newer");
        Import(archive.ToArray());

        _world.AssertDatabase(source, "exported");
        using var reader = new TarReader(new MemoryStream(archive.ToArray()));
        Assert.EndsWith("table", reader.GetNextEntry()!.Name);
        DataSnapshot undo = Assert.Single(_world.Call(static c => c.Snapshots.ListAsync()));
        _world.Call(c => c.Snapshots.RemoveAsync(undo.Id));
        _world.Settle(() => _world.Machines.Find(static m => m.Layers.UsedBytes > 0)?.Name, 60);

        void Import(byte[] bytes) => _world.Call(() => _world.Client.Volumes.ImportAsync("rows", new MemoryStream(bytes)));
    }

    private DataOperation? FindOperation() =>
        _world.State.ResourcesByKind(DataOperationRecords.Kind).Select(DataOperationRecords.Read).SingleOrDefault()?.Status;
}
