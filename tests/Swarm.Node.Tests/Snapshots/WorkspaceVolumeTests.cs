// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;
using Swarm.Hosting.Tests.Sandboxes;
using Swarm.Manager;
using static Swarm.Hosting.Tests.Snapshots.SnapshotWorld;

namespace Swarm.Hosting.Tests.Snapshots;

/// <summary>A workspace and its own named volumes are one thing, and the volumes that it shares are not part of it.</summary>
public sealed class WorkspaceVolumeTests : IDisposable
{
    private const string Home = "/home/note";

    private static readonly ContainerSandboxBuilder WithVolume = Workspace.Container(static c => c.Volume("home", "/home"));

    private readonly BackupWorld _world = new(seed: 1, managers: 3);

    public void Dispose() => _world.Dispose();

    [Theory]
    [InlineData("running")]
    [InlineData("suspended")]
    [InlineData("automatic")]
    public void Restore_BringsBackBoth_AndCanBeUndone(string state)
    {
        Sandbox box = Open("good");
        if (state != "running")
        {
            _world.Call(() => box.SuspendAsync());
        }

        DataSnapshot good = state == "automatic" ? box.Protection.Snapshot! : _world.Call(_ => box.SnapshotAsync());
        Assert.Equal(["home"], good.Volumes);
        Assert.Single(_world.Started);
        Assert.Equal(state == "running", _world.Started[0].Exit is null);
        Write(box, "bad");

        RestoreResult result = _world.Call(_ => box.RestoreAsync(good));

        Assert.Equal(("good", "good"), Read(box));
        Assert.Empty(result.KeptVolumes);
        _world.Call(_ => box.RestoreAsync(result.Undo!));
        Assert.Equal(("bad", "bad"), Read(box));
        _world.Call(() => box.RemoveAsync());
        _world.Call(static c => c.Volumes.RemoveLocalAsync("home"));
        _world.Call(c => c.Snapshots.RemoveAsync(good.Id));
        _world.Settle(() => SnapshotRecords.ReadAll(_world.State).FirstOrDefault()?.ToString(), 30);
        _world.AssertCleansUp();
    }

    [Fact]
    public void VolumeInAWorkspacesSnapshot_CountsAsItsLatestCopy_AndRestoresAlone()
    {
        Sandbox box = Open("good");
        _world.Call(_ => box.SnapshotAsync());
        Write(box, "bad");

        LocalVolume home = Assert.Single(_world.Call(static c => c.Volumes.ListLocalAsync()));

        Assert.False(home.IsSnapshotCurrent);
        Assert.Equal("home", _world.Call(c => c.Snapshots.FindAsync(home.Snapshot!.Id))?.Volume);
        Assert.Throws<SwarmException>(() => _world.Call(c => c.Snapshots.RemoveAsync(home.Snapshot!.Id)));
        _world.Call(c => c.Volumes.RestoreAsync("home", home.Snapshot!));
        Assert.Equal(("bad", "good"), Read(box));
    }

    [Fact]
    public void ForkAndExport_HaveTheVolume_UnlessItIsLeftOut()
    {
        Sandbox box = Open("good");
        DataSnapshot good = _world.Call(_ => box.SnapshotAsync());
        Write(box, "later");
        using SnapshotWorld other = Create(managers: 1);

        Sandbox fork = _world.Open(Sandbox.FromSnapshot(good), "fork");
        Sandbox bare = _world.Open(Sandbox.FromSnapshot(good.WithoutVolumes()), "bare");
        DataSnapshot imported = Transfer(good, other);
        DataSnapshot importedBare = Transfer(good.WithoutVolumes(), other);

        Assert.Equal(("good", "good"), Read(fork));
        Assert.Null(_world.Call(_ => bare.Files.GetInfoAsync(Home)));
        Assert.Equal(["home"], importedBare.OmittedVolumes);
        Assert.Equal("good", other.Read(other.Open(Sandbox.FromSnapshot(imported), "fork"), Home));

        // In the other cluster, the workspace has a new, empty volume with the same name.
        Sandbox again = other.Open(WithVolume);
        other.Call(_ => again.RestoreAsync(imported));
        Assert.Equal("good", other.Read(again, Home));

        // The fork keeps its copy without the snapshot or a container.
        _world.Call(c => c.Snapshots.RemoveAsync(good.Id));
        _world.Call(() => fork.SuspendAsync());
        _world.RunFor(10);
        _world.Machines.ForEach(static machine => machine.Engine.Prune());
        Assert.Equal((("good", "good"), ("later", "later")), (Read(fork), Read(box)));
    }

    [Fact]
    public void Restore_WithoutVolumes_LeavesThem()
    {
        Sandbox box = Open("good");
        DataSnapshot good = _world.Call(_ => box.SnapshotAsync());
        Write(box, "later");

        Assert.Equal(["home"], _world.Call(_ => box.RestoreAsync(good.WithoutVolumes())).KeptVolumes);

        Assert.Equal(("good", "later"), Read(box));
    }

    [Theory]
    [InlineData("cache")]
    [InlineData("workspace")]
    [InlineData("run since")]
    [InlineData("restored since")]
    public void Restore_NeverUndoesWhatOthersWrote(string other)
    {
        Sandbox box = Open("good", other == "cache" ? WithVolume.Label("swarm.data.stay", "false") : WithVolume);
        if (other == "workspace")
        {
            _world.Suspend("bob", WithVolume, "bob");
        }

        DataSnapshot good = _world.Call(_ => box.SnapshotAsync());
        Write(box, "later");
        if (other == "run since")
        {
            _world.Run(SandboxWorld.AnywhereRun.Container(static c => c.Volume("home", "/home")).Command("cat"));
        }
        else if (other == "restored since")
        {
            _world.Call(async c => await c.Volumes.RestoreAsync("home", await c.Volumes.SnapshotAsync("home")));
        }

        RestoreResult result = _world.Call(_ => box.RestoreAsync(good));

        Assert.Equal(other.EndsWith("since", StringComparison.Ordinal) ? [] : ["home"], good.OmittedVolumes);
        Assert.Equal(["home"], result.KeptVolumes);
        Assert.Equal(("good", "later"), Read(box));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void LostMachine_TheDocumentedCallBringsBackBoth(bool isShared)
    {
        Sandbox box = Open("saved");
        if (isShared)
        {
            _world.Suspend("bob", WithVolume, "bob");
        }

        _world.Call(() => box.SuspendAsync());
        Write(box, "lost");
        _world.RemoveNode(_world.Destroy(_world.MachineOf(box.NodeId)), force: true);
        Sandbox found = _world.Find()!;

        _world.Call(_ => found.RestoreAsync(found.Protection.Snapshot!));

        Assert.Equal(("saved", "saved"), Read(found));
    }

    [Fact]
    public void LostMachine_RestoringAnOlderSnapshot_KeepsTheLatestOneAsItsUndo()
    {
        Sandbox box = Open("older");
        DataSnapshot older = _world.Call(_ => box.SnapshotAsync());
        Write(box, "latest");
        _world.Call(() => box.SuspendAsync());
        Write(box, "lost");
        _world.RemoveNode(_world.Destroy(_world.MachineOf(box.NodeId)), force: true);
        Sandbox found = _world.Find()!;

        DataSnapshot undo = _world.Call(_ => found.RestoreAsync(older)).Undo!;

        Assert.Equal(("older", "older"), Read(found));
        _world.RunFor(30);
        _world.Call(_ => found.RestoreAsync(undo));
        Assert.Equal(("latest", "latest"), Read(found));
    }

    [Fact]
    public void Restore_OnADrainedNode_TakesTheVolumeAlong()
    {
        Sandbox box = Open("good");
        DataSnapshot good = _world.Call(_ => box.SnapshotAsync());
        Write(box, "bad");
        SandboxMachine home = _world.MachineOf(box.NodeId);
        _world.Drain(home);

        DataSnapshot undo = _world.Call(_ => box.RestoreAsync(good)).Undo!;

        Assert.Equal(("good", "good"), Read(box));
        _world.Settle(() => home.Engine.Volumes.Has("home", "") ? "the old volume is still there" : null, 60);
        _world.Call(_ => box.RestoreAsync(undo));
        Assert.Equal(("bad", "bad"), Read(box));
    }

    [Fact]
    public void Restore_ThatFailsInTheVolume_ChangesNeither()
    {
        Sandbox box = Open("good");
        DataSnapshot good = _world.Call(_ => box.SnapshotAsync());
        Write(box, "current");
        SandboxMachine home = _world.MachineOf(box.NodeId);
        home.Engine.Latency = TimeSpan.FromMilliseconds(200);
        using var cancel = new CancellationTokenSource();
        Task<RestoreResult> restore = _world.Begin(_ => box.RestoreAsync(good, cancel.Token));
        _world.Until(() => home.Engine.Volumes.Find("home")!.Files.Contents.IsEmpty);

        cancel.Cancel();

        _world.Until(() => restore.IsCompleted);
        Assert.Equal(("current", "current"), Read(box));
    }

    [Fact]
    public void Recovery_WhoseNodeReturns_KeepsWhatAnotherWorkspaceWroteThere()
    {
        Sandbox alice = Open("old");
        Sandbox bob = _world.Open(WithVolume, "bob");
        _world.Call(() => bob.SuspendAsync());
        _world.Call(() => alice.SuspendAsync());
        SandboxMachine home = _world.MachineOf(alice.NodeId);
        _world.Isolate(home);
        _world.Until(() => DataNodes.IsDown(_world.State.Get<Api.Objects.Node>(alice.NodeId)) && _world.FindLeader() is not null);
        _world.Machines.Where(m => m != home).ToList().ForEach(static m => m.Engine.Latency = TimeSpan.FromSeconds(40));
        Task<string> recovery = _world.Begin(_ => alice.Files.ReadTextAsync("/work/note"));
        _world.RunFor(2);
        _world.StopFaults();
        _world.Until(() => !DataNodes.IsDown(_world.State.Get<Api.Objects.Node>(alice.NodeId)));

        _world.Write(bob, "new", Home);

        _world.Machines.ForEach(static machine => machine.Engine.Latency = TimeSpan.Zero);
        Assert.Equal("old", _world.Await(recovery));
        _world.RunFor(30);
        Assert.Equal(("new", "new"), (_world.Read(bob, Home), _world.Read(alice, Home)));
    }

    [Fact]
    public void ChangeImage_KeepsTheVolume_AndGoingBackMustBeAskedFor()
    {
        Sandbox box = Open("mine");
        DataSnapshot early = _world.Call(_ => box.SnapshotAsync());

        DataSnapshot before = _world.Call(_ => box.ChangeImageAsync(BackupWorld.LocalImage));

        Assert.Equal(BackupWorld.LocalImage, _world.Started[^1].Container.Definition.Spec.Container.Image);
        Assert.Equal("mine", _world.Read(box, Home));
        Assert.Null(_world.Call(_ => box.Files.GetInfoAsync("/work/note")));
        SandboxBuilder patched = WithVolume.Container(static c => c.Image(BackupWorld.LocalImage));
        Assert.Equal([BackupWorld.LocalImage, BackupWorld.LocalImage], [_world.Open(patched).Program, _world.Open(WithVolume).Program]);
        foreach (DataSnapshot old in (DataSnapshot[])[early, before])
        {
            SwarmException error = Assert.Throws<SwarmException>(() => _world.Call(_ => box.RestoreAsync(old)));
            MessageAssert.Mentions(error.Message, "box", BackupWorld.LocalImage, "AllowImageChange");
        }

        // An ordinary undo on the new image doesn't displace the files from the old one.
        _world.Call(async _ => await box.RestoreAsync(await box.SnapshotAsync()));
        _world.Call(_ => box.RestoreAsync(before, new RestoreOptions { AllowImageChange = true }));
        Assert.Equal(("mine", "mine"), Read(box));
        Assert.Equal(("box", "box"), (box.Program, _world.Started[^1].Container.Definition.Spec.Container.Image));
    }

    [Fact]
    public void ChangeImage_AndBack_StillHasTheFirstFiles()
    {
        Sandbox box = Open("mine");
        DataSnapshot first = _world.Call(_ => box.ChangeImageAsync(BackupWorld.LocalImage));

        _world.Call(_ => box.ChangeImageAsync("box"));

        _world.RunFor(30);
        Assert.NotNull(SnapshotRecords.Find(_world.State, first.Id)?.ExpiresAt);
        _world.Call(_ => box.RestoreAsync(first));
        Assert.Equal(("mine", "mine"), Read(box));
    }

    [Fact]
    public void ChangeImage_ToOneThatIsMissing_StopsNothing()
    {
        Sandbox box = Open("mine");

        SwarmException error = Assert.Throws<SwarmException>(() => _world.Call(_ => box.ChangeImageAsync("localhost/missing")));

        MessageAssert.Mentions(error.Message, "localhost/missing", "swarmctl image load");
        Assert.Null(Assert.Single(_world.Started).Exit);
        Assert.Equal(("mine", "mine"), Read(box));
    }

    [Theory]
    [InlineData("removed")]
    [InlineData("pruned")]
    public void Restore_AfterTheVolumeWasDeleted_BringsItBack(string how)
    {
        Sandbox box = Open("good");
        DataSnapshot good = _world.Call(_ => box.SnapshotAsync());
        Write(box, "bad");
        if (how == "removed")
        {
            _world.Call(() => box.RemoveAsync());
            _world.Call(static c => c.Volumes.RemoveLocalAsync("home"));
            box = _world.Open(WithVolume);
        }
        else
        {
            _world.Call(() => box.SuspendAsync());
            _world.MachineOf(box.NodeId).Engine.Prune();
        }

        RestoreResult result = _world.Call(_ => box.RestoreAsync(good));

        Assert.Equal(("good", "good"), Read(box));
        _world.Call(_ => box.RestoreAsync(result.Undo!));
        Assert.Equal(
            how == "pruned" ? "bad" : null,
            _world.Call(_ => box.Files.GetInfoAsync(Home)) is null ? null : _world.Read(box, Home)
        );
    }

    [Fact]
    public void Restore_ByAClientOfThePreviousRelease_BringsBackBoth()
    {
        Sandbox box = Open("good");
        DataSnapshot good = _world.Call(_ => box.SnapshotAsync());
        Write(box, "bad");
        var request = new Api.Ext.RestoreSandboxRequest
        {
            Sandbox = new() { Id = box.Id },
            SnapshotId = good.Id,
        };

        _world.Call(c => new Api.Ext.Sandboxes.SandboxesClient(c.Invoker).RestoreSandboxAsync(request).ResponseAsync);

        Assert.Equal(("good", "good"), Read(_world.Find()!));
        Assert.Single(_world.Call(static c => c.Snapshots.ListAsync("alice")), static snapshot => snapshot.IsUndo);
    }

    private Sandbox Open(string text, SandboxBuilder? spec = null)
    {
        Sandbox box = _world.Open(spec ?? WithVolume);
        Write(box, text);
        return box;
    }

    private void Write(Sandbox box, string text)
    {
        _world.Write(box, text);
        _world.Write(box, text, Home);
    }

    private (string Container, string Volume) Read(Sandbox box) => (_world.Read(box), _world.Read(box, Home));

    private DataSnapshot Transfer(DataSnapshot snapshot, SnapshotWorld other)
    {
        using var file = new MemoryStream();
        _world.Call(() => _world.Client.Snapshots.ExportAsync(snapshot, file));
        return other.Call(c => c.Snapshots.ImportAsync(new MemoryStream(file.ToArray())));
    }
}
