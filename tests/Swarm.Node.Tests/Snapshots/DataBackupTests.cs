// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Hosting.Tests.Sandboxes;
using Swarm.Manager;
using static Swarm.Hosting.Tests.Snapshots.SnapshotWorld;

namespace Swarm.Hosting.Tests.Snapshots;

/// <summary>Backing up a cluster's volumes and workspaces, and restoring them.</summary>
public sealed class DataBackupTests : IDisposable
{
    private static readonly ContainerSandboxBuilder WithVolume = Workspace.Container(static c => c.Volume("home", "/home"));

    private readonly TemporaryDirectory _directory = new();
    private readonly List<BackupWorld> _worlds = [];

    private string Path => _directory.At("cluster.backup");

    public void Dispose()
    {
        _worlds.ForEach(static world => world.Dispose());
        _directory.Dispose();
    }

    [Fact]
    public void Restore_OnNewMachines_BringsBackVolumesAndWorkspaces()
    {
        BackupWorld old = Create();
        SandboxMachine home = old.StartDatabase("rows", static s => s.Container(static c => c.Volume("log", "/log")));
        var secret = new SecretSpec
        {
            Annotations = new Annotations { Name = "token" },
            Data = ByteString.CopyFromUtf8("hidden"),
        };
        old.Call(c => c.Secrets.CreateAsync(secret));
        ContainerSandboxBuilder spec = WithVolume.Container(static c => c.Secret("token")).Label("team", "a");
        Sandbox alice = old.Suspend("at home", spec, path: "/home/note");
        old.Until(() => SnapshotRecords.ReadAll(old.State).Any(static s => s.Info.Volume == "home"));
        old.Call(static c => c.Sandboxes.SetPoolAsync("pool", Workspace, size: 0));
        Sandbox bob = old.Call(static c => c.Sandboxes.ClaimAsync("pool", "bob"));
        old.Write(bob, "running");
        old.Open(SandboxWorld.Anywhere, "plain");
        old.Call(_ => bob.SnapshotAsync());
        int started = old.Started.Count;

        BackupSummary saved = old.Save(Path);

        Assert.Equal(5, saved.Data.Count);
        Assert.Contains("snapshots that you took", Assert.Single(saved.LeftOut));
        Assert.Equal(2, File.ReadAllBytes(Path)[8]);
        old.AssertDatabase(home, "rows");
        Assert.Equal(started + 1, old.Started.Count);
        Assert.Equal((SandboxState.Suspended, SandboxState.Running), (old.Find(alice.Id)!.State, old.Find("bob")!.State));
        Assert.DoesNotContain(SnapshotRecords.ReadAll(old.State), static s => s.ExpiresAt is not null);

        BackupWorld fresh = Create();
        fresh.Machines.ForEach(static machine => machine.Engine.Prune());
        RestoreSummary restored = fresh.Restore(Path);

        Assert.Equal(saved.Data, restored.RestoredData);
        Assert.Empty(restored.KeptData.Concat(restored.Differences));
        Assert.All(fresh.List(), static box => Assert.Equal(SandboxState.Suspended, box.State));
        Assert.Equal("a", fresh.Find()!.Labels["team"]);
        Assert.Null(fresh.Find("plain"));
        Assert.Equal("at home", fresh.Read(fresh.Open(spec), "/home/note"));
        Assert.Equal("running", fresh.Read(fresh.Call(static c => c.Sandboxes.ClaimAsync("pool", "bob"))));
        SandboxMachine successor = fresh.Machines.Single(m => m.Name == home.Name);
        fresh.AssertDatabase(successor, "rows");
        Assert.True(successor.Engine.Volumes.Has("log", ""));
        Assert.DoesNotContain(SnapshotRecords.ReadAll(fresh.State), static s => s.ExpiresAt is not null);

        fresh.WaitForDatabase().Files["/data/table"] = "newer"u8.ToArray();
        RestoreSummary again = fresh.Restore(Path);
        Assert.Equal((0, 5), (again.RestoredData.Count, again.KeptData.Count));
        fresh.AssertDatabase(successor, "newer");
    }

    [Fact]
    public void Restore_WithoutData_LeavesWorkspacesLost_UntilTheyGetTheirFiles()
    {
        BackupWorld old = Create(managers: 1);
        old.StartDatabase("rows");
        using var export = new MemoryStream();
        foreach (string id in (string[])["alice", "bob", "carol"])
        {
            old.Suspend(id, id: id);
        }

        Sandbox alice = old.Find()!;
        old.Call(async () => await old.Client.Snapshots.ExportAsync((await alice.SnapshotAsync()).Id, export));
        old.Save(Path + "2");
        BackupSummary saved = old.Save(Path, withData: false);
        BackupWorld fresh = Create(managers: 1);
        fresh.Restore(Path);
        fresh.RunFor(60);

        Assert.Equal(["volume rows of service db", "workspace 'alice'", "workspace 'bob'", "workspace 'carol'"], saved.LeftOut.Order());
        Assert.Equal(1, File.ReadAllBytes(Path)[8]);
        Assert.Contains("a backup with data", Assert.Throws<SandboxStoppedException>(() => fresh.Open(Workspace)).Message);
        Assert.Empty(fresh.Started);

        DataSnapshot imported = fresh.Call(c => c.Snapshots.ImportAsync(new MemoryStream(export.ToArray())));
        Sandbox lost = fresh.Find()!;
        fresh.Call(() => lost.RestoreAsync(imported));
        Assert.Equal("alice", fresh.Read(fresh.Open(Workspace)));
        Assert.True(fresh.Call(static c => c.Sandboxes.RemoveAsync("bob")));
        fresh.Write(fresh.Open(Workspace, "bob"), "new bob");

        RestoreSummary restored = fresh.Restore(Path + "2", new() { Merge = true });

        Assert.Equal(["volume rows from worker", "workspace 'carol'"], restored.RestoredData);
        Assert.Equal(("new bob", "carol"), (fresh.Read(fresh.Find("bob")!), fresh.Read(fresh.Open(Workspace, "carol"))));
        fresh.AssertDatabase(fresh.Worker, "rows");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Level(TestLevel.Long)]
    public void Restore_OnTheSameMachines_KeepsTheirNewerFiles(bool withData)
    {
        BackupWorld world = Create(managers: 1);
        world.StartDatabase("old");
        Sandbox box = world.Suspend("old");
        world.Save(Path, withData);
        world.WaitForDatabase().Files["/data/table"] = "new"u8.ToArray();
        world.Write(box, "new");
        world.Crash(world.Worker);
        world.LoseDirectory(world.Machines[0]);
        world.LoseDirectory(world.Worker);

        RestoreSummary restored = world.Restore(Path);

        Assert.Equal((0, withData ? 2 : 0), (restored.RestoredData.Count, restored.KeptData.Count));
        Assert.Throws<SandboxStoppedException>(() => world.Open(Workspace));
        Assert.Equal("new", world.Read(world.Call(static c => c.Sandboxes.AdoptAsync("alice", Workspace))));
        Assert.Equal(["new"], world.Tables("db", 1));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(30)]
    public void Merge_AfterAServiceAndItsVolumeWereRemoved_BringsBackBoth(int secondsLater)
    {
        BackupWorld world = Create();
        SandboxMachine home = world.StartDatabase("rows");

        // Nodes report their volumes every 20 seconds.
        world.RunFor(30);
        world.Save(Path);
        world.Call(async () => await world.Client.Services.RemoveAsync((await world.Client.Services.ResolveAsync("db")).Id));
        world.Call(static c => c.Volumes.RemoveLocalAsync("rows"));
        world.RunFor(secondsLater);

        Assert.Single(world.Restore(Path, new() { Merge = true }).RestoredData);

        world.AssertDatabase(home, "rows");
    }

    [Fact]
    public void Merge_OverAnotherVolumeWithTheSameName_IsRefused_AndItsAdviceWorks()
    {
        BackupWorld world = Create();
        SandboxMachine home = world.StartDatabase("rows");
        world.RunFor(30);
        world.Save(Path);
        world.Call(async () => await world.Client.Services.RemoveAsync((await world.Client.Services.ResolveAsync("db")).Id));
        world.Call(static c => c.Volumes.RemoveLocalAsync("rows"));
        home.Engine.Volumes.Create("rows", "a script", []);
        world.RunFor(30);

        SwarmException error = Assert.Throws<SwarmException>(() => world.Restore(Path, new() { Merge = true }));

        MessageAssert.Mentions(error.Message, home.Name, "docker volume rm rows");
        home.Engine.Volumes.Remove("rows");
        world.RunFor(30);
        world.Restore(Path, new() { Merge = true });
        world.AssertDatabase(home, "rows");
    }

    [Fact]
    public void Merge_OverAPrunedVolumeWithANewerSnapshot_KeepsThat()
    {
        BackupWorld world = Create();
        Sandbox box = world.Suspend("old", WithVolume, path: "/home/note");
        world.Save(Path);
        world.Suspend("new", WithVolume, path: "/home/note");
        world.RunFor(30);
        world.Machines.ForEach(static machine => machine.Engine.Prune());
        world.RunFor(30);

        Assert.Empty(world.Restore(Path, new() { Merge = true }).RestoredData);

        Assert.Equal("new", world.Read(box, "/home/note"));
    }

    [Fact]
    public void SaveAndRestore_OfAWorkspaceAtItsLimitOfSnapshots_Work()
    {
        BackupWorld world = Create(managers: 1);
        Sandbox box = world.Suspend("files");
        for (int i = 0; i < SnapshotService.MaxPerSource; i++)
        {
            world.Call(_ => box.SnapshotAsync());
        }

        Assert.Equal(SwarmErrorCode.ResourceExhausted, Assert.Throws<SwarmException>(() => world.Call(_ => box.SnapshotAsync())).Code);
        world.Save(Path);
        world.Call(() => box.RemoveAsync());
        world.Restore(Path, new() { Merge = true });

        Assert.Equal("files", world.Read(world.Find()!));
    }

    [Theory]
    [InlineData("")]
    [InlineData("other-")]
    [Level(TestLevel.Long)]
    public void Restore_OfEveryKindOfService_StartsEachTaskOnItsData(string prefix)
    {
        BackupWorld old = Create();
        old.StartWriters(ServiceBuilder.Global("global"), "each", 3);
        old.StartWriters(ServiceBuilder.Global("named"), "of-{{.Node.ID}}", 3);
        old.StartWriters(ServiceBuilder.Replicated("slots").Replicas(3), "slot-{{.Task.Slot}}", 3);
        old.StartWriters(ServiceBuilder.Replicated("shared").Replicas(2), "shared", 2);
        old.StartWriters(ServiceBuilder.Replicated("cache").Label("swarm.data.stay", "false"), "cache", 1);
        (string Name, int Count)[] services = [("global", 3), ("named", 3), ("slots", 3), ("shared", 2)];
        string[] before = [.. services.SelectMany(s => old.Tables(s.Name, s.Count))];

        BackupSummary saved = old.Save(Path);
        BackupWorld fresh = Create(prefix: prefix);
        fresh.OnProgress = _ => Assert.Empty(fresh.Started);
        RestoreSummary restored = fresh.Restore(Path);

        Assert.Contains(saved.LeftOut, static line => line.Contains("swarm.data.stay=false", StringComparison.Ordinal));
        Assert.Equal(11, restored.RestoredData.Count);
        Assert.Equal(before, services.SelectMany(s => fresh.Tables(s.Name, s.Count)));
        fresh.RunFor(30);
        fresh.OnProgress = null;
        Assert.Equal(11, fresh.Restore(Path).KeptData.Count);
    }

    [Fact]
    [Level(TestLevel.Long)]
    public void Restore_WithTooFewNodes_ChangesNothing_UnlessItMayBePartial()
    {
        BackupWorld old = Create();
        old.StartWriters(ServiceBuilder.Global("global"), "each", 3);
        old.StartWriters(ServiceBuilder.Replicated("db").Constraint("node.hostname==host-2"), "rows", 1);
        old.Save(Path);
        BackupWorld fresh = Create(managers: 1);

        SwarmException error = Assert.Throws<SwarmException>(() => fresh.Restore(Path));

        Assert.Contains("volume each from host-2 (and 1 more)", error.Message);
        Assert.Empty(fresh.State.ResourcesByKind(Core.Internal.DataLocationRecords.Kind));
        Assert.Equal(2, fresh.Restore(Path, new() { AllowPartial = true }).MissingData.Count);
        Assert.Equal(["global host-1", "global worker"], fresh.Tables("global", 2));
        Assert.Empty(fresh.Running("db"));
    }

    [Theory]
    [InlineData("down")]
    [InlineData("blocker")]
    [Level(TestLevel.Long)]
    public void Save_OfAVolumeThatCannotBeRead_FailsAndNamesIt(string problem)
    {
        BackupWorld world = Create(managers: 1);
        SandboxMachine home = world.StartDatabase("rows");
        home.Engine.Volumes.Find("rows")!.Blocker = "another container uses it";
        if (problem == "down")
        {
            world.Destroy(home);
        }

        SwarmException error = Assert.Throws<SwarmException>(() => world.Save(Path));

        MessageAssert.Mentions(error.Message, "volume rows", "worker");
        Assert.Contains(problem == "down" ? "is down" : "another container", error.Message);
        Assert.Empty(Directory.GetFiles(_directory.Root));
    }

    [Fact]
    [Level(TestLevel.Long)]
    public void Save_OfASuspendedWorkspaceWhoseNodeIsDown_UsesItsSnapshots_AndSkipsARemovedOne()
    {
        BackupWorld old = Create(managers: 3);
        Sandbox box = old.Suspend("saved", WithVolume, path: "/home/note");
        old.Suspend("gone", id: "bob");
        old.RunFor(30);
        old.Destroy(old.MachineOf(box.NodeId!));
        old.OnProgress = _ =>
        {
            old.OnProgress = null;
            old.Begin(static c => c.Sandboxes.RemoveAsync("bob"));
        };

        Assert.Equal(["workspace 'bob', which was removed during the backup"], old.Save(Path).LeftOut);

        BackupWorld fresh = Create(prefix: "other-");
        fresh.Restore(Path);
        Assert.Equal("saved", fresh.Read(fresh.Open(WithVolume), "/home/note"));
    }

    [Fact]
    [Level(TestLevel.Long)]
    public async Task Save_StoresAnImageOnce_AndTheRestoreFindsItInAWorkspaceThatItKeeps()
    {
        BackupWorld old = Create(managers: 1);
        ContainerSandboxBuilder own = Sandbox
            .Image(BackupWorld.LocalImage)
            .Constraint("node.hostname==worker")
            .SuspendWhenIdle(TimeSpan.FromHours(1));
        ContainerSandboxBuilder withVolume = own.Container(static c => c.Volume("home", "/home"));
        old.Suspend("alice", own);
        old.Write(old.Open(withVolume, "bob"), "in use", "/home/note");
        old.Save(Path);
        BackupWorld fresh = Create(managers: 1);
        fresh.Open(SandboxWorld.Anywhere.Constraint("node.hostname==host-1"));
        fresh.Worker.Engine.Prune();

        RestoreSummary restored = fresh.Restore(Path);

        Assert.StartsWith("workspace 'alice'", Assert.Single(restored.KeptData));
        Assert.Contains("another sandbox", Assert.Single(restored.Differences));
        Assert.Equal("in use", fresh.Read(fresh.Open(withVolume, "bob"), "/home/note"));
        Assert.Equal([false, true, false], (await BackupWorld.ReadManifestsAsync(Path)).Select(static m => m.HasImage));
    }

    [Fact]
    public void Restore_OfADamagedOrTruncatedFile_ChangesNothing()
    {
        BackupWorld old = Create(managers: 1);
        old.StartDatabase("rows");
        BackupSummary saved = old.Save(Path);
        byte[] bytes = File.ReadAllBytes(Path);
        BackupWorld fresh = Create(managers: 1);
        int objects = (int)(saved.Bytes - saved.DataBytes);

        // A layer's end is the last frame: its length, 2 bytes, a tag and a hash.
        foreach (int position in (int[])[8, objects, objects + 40, bytes.Length - 54, bytes.Length - 1])
        {
            byte[] damaged = [.. bytes];
            damaged[position] ^= 3;
            foreach (byte[] file in (byte[][])[damaged, bytes[..position], [.. bytes, 0]])
            {
                File.WriteAllBytes(Path, file);
                Assert.Equal(SwarmErrorCode.InvalidArgument, Assert.Throws<SwarmException>(() => fresh.Restore(Path)).Code);
            }
        }

        Assert.Empty(fresh.State.All<Service>());
        Assert.Empty(fresh.State.ResourcesByKind(Core.Internal.DataLocationRecords.Kind));
        fresh.AssertCleansUp();
    }

    [Theory]
    [InlineData("leader", DataStep.Copying)]
    [InlineData("leader", DataStep.Writing)]
    [InlineData("cancel", DataStep.Copying)]
    [InlineData("cancel", DataStep.Writing)]
    [InlineData("crash", DataStep.Writing)]
    [Level(TestLevel.Long)]
    public void SaveAndRestore_InterruptedMidway_EndWithTheFiles(string fault, DataStep step)
    {
        string rows = Convert.ToHexString(SandboxWorld.RandomBytes(3_000_000));
        BackupWorld old = Create(managers: 3);
        old.StartDatabase(rows, static s => s.Constraint("node.hostname==worker"));
        old.Suspend("files", Workspace.Constraint("node.hostname==worker"));
        Interrupt(old, () => old.BeginSave(Path), fault == "leader" ? () => old.CutPower(old.FindLeader()!) : null);
        BackupWorld fresh = Create(managers: 3);
        using var cancel = new CancellationTokenSource();

        Interrupt(
            fresh,
            () => fresh.BeginRestore(Path, cancellationToken: cancel.Token),
            fault switch
            {
                "leader" => () => fresh.CutPower(fresh.FindLeader()!),
                "cancel" => cancel.Cancel,
                _ => () => fresh.Crash(fresh.Caller!),
            }
        );

        fresh.PowerOnAll();
        fresh.Machines.ForEach(machine => fresh.Await(machine.Started));
        if (fault != "leader")
        {
            Assert.Empty(fresh.State.All<Service>());
            Assert.True(fresh.Restore(Path).Resumed);
        }

        fresh.AssertDatabase(fresh.Worker, rows);
        Assert.Equal("files", fresh.Read(fresh.Find()!));

        void Interrupt(BackupWorld world, Func<Task> begin, Action? interrupt)
        {
            bool isReached = false;
            world.Caller = world.Machines[1];
            world.Worker.Engine.Latency = TimeSpan.FromMilliseconds(400);
            world.OnProgress = p =>
                isReached |=
                    step == DataStep.Copying ? p.Step == step && p.DoneBytes > 100_000 : p.Step is DataStep.Reading or DataStep.Writing;
            Task call = begin();
            if (interrupt is not null)
            {
                world.Until(() => isReached);
                interrupt();
            }

            if (fault == "leader" || interrupt is null)
            {
                world.Await(call);
            }

            world.RunFor(0.1);
        }
    }

    private BackupWorld Create(int managers = 2, string prefix = "")
    {
        _worlds.Add(new BackupWorld((ulong)_worlds.Count + 1, managers, prefix));
        return _worlds[^1];
    }
}
