// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;
using Swarm.Docker.Tests.Sandboxes;
using Swarm.Tests.Engines;
using static Swarm.Docker.Tests.Snapshots.LabData;

namespace Swarm.Docker.Tests.Snapshots;

/// <summary>Snapshots of workspaces through the client, on the installed engine and on a current one.</summary>
[Needs("docker")]
public sealed class WorkspaceSnapshotTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task Prune_RightAfterEachSuspension_LosesNothing(bool isInstalled) =>
        SandboxLab.RunAsync(async lab =>
        {
            EmbeddedApplication app = await StartAsync(lab, isInstalled);
            Sandbox box = await app.Client.Sandboxes.GetOrCreateAsync("alice", Workspace.Container(static c => c.Volume("home", "/home")));
            await box.ShellAsync("rm /bin/yes");
            string expected = "";
            for (int round = 0; round < 3; round++)
            {
                await box.ShellAsync($"for d in /work /data /home; do echo {round} >>$d/notes; done");
                expected += $"{round}\n";

                await box.SuspendAsync();
                await app.Engine.PruneAllAsync(isInstalled);

                Assert.Equal(ProtectionLevel.Local, box.Protection.Level);
                Assert.Empty(await app.Engine.DockerAsync("images", "--quiet"));
                Assert.Empty(await app.Engine.DockerAsync("volume", "ls", "--quiet"));
                Assert.Equal(
                    $"built\n{expected}{expected}{expected}",
                    await box.ShellAsync("cat /built /work/notes /data/notes /home/notes; test ! -e /bin/yes")
                );
            }

            await box.RemoveAsync();
            Assert.True(await app.Client.Volumes.RemoveLocalAsync("home"));
            await lab.WaitForNoLeftoversAsync(app.Client);
            await WaitForNoLayersAsync(app);
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task Image_ThatCannotBeHad_IsNamed_AndTheSnapshotStays(bool isInstalled) =>
        SandboxLab.RunAsync(async lab =>
        {
            EmbeddedApplication app = await StartAsync(lab, isInstalled);
            Sandbox box = await app.Client.Sandboxes.GetOrCreateAsync("alice", Workspace);
            await box.Files.WriteAsync("/work/notes", "keep this");
            await box.SuspendAsync();
            string snapshot = box.Protection.Snapshot!.Id;
            await app.Engine.DockerAsync("save", "--output", lab.PathOf("image.tar"), BuiltImage);
            await app.Engine.PruneAllAsync(isInstalled);
            app.ListLayers().MaxBy(static layer => layer.Length)!.Delete();

            SwarmException error = await Assert.ThrowsAnyAsync<SwarmException>(() => box.Files.ReadTextAsync("/work/notes"));

            Assert.Contains($"its image {BuiltImage} is not available", error.Message, StringComparison.Ordinal);
            Assert.NotNull(await app.Client.Snapshots.FindAsync(snapshot));
            await app.Engine.DockerAsync("load", "--input", lab.PathOf("image.tar"));
            Assert.Equal("keep this", await box.Files.ReadTextAsync("/work/notes"));
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task Snapshot_OfARunningSandbox_CanBeRestoredForkedAndExported(bool isInstalled) =>
        SandboxLab.RunAsync(async lab =>
        {
            const string Read = "cat /built /work/notes /data/notes; ls /work; test -e /bin/yes; test ! -e /bin/rev";
            const string Saved = "built\ngood\ngood\nnotes\n";
            EmbeddedApplication app = await StartAsync(lab, isInstalled);
            SwarmClient swarm = app.Client;
            Sandbox box = await swarm.Sandboxes.GetOrCreateAsync("alice", Workspace);
            await box.ShellAsync("echo good | tee /work/notes >/data/notes; rm /bin/rev");
            await box.StartAsync(["sleep", "1000"]);

            DataSnapshot snapshot = await box.SnapshotAsync("good");
            await box.ShellAsync("pidof sleep; echo bad | tee /work/notes /work/junk >/data/notes; rm /bin/yes /built");
            await box.RestoreAsync(snapshot);
            Assert.Equal(Saved, await box.ShellAsync(Read));

            Sandbox fork = await swarm.Sandboxes.GetOrCreateAsync("fork", Sandbox.FromSnapshot(snapshot));
            Assert.Equal(Saved, await fork.ShellAsync($"{Read}; echo forked | tee /work/notes >/data/notes"));
            Assert.Equal(Saved, await box.ShellAsync(Read));

            // The other cluster has the other engine version, and has never seen the image.
            using var export = new MemoryStream();
            await swarm.Snapshots.ExportAsync(snapshot.Id, export);
            export.Position = 0;
            SwarmClient other = (await lab.StartApplicationAsync(await lab.StartEngineAsync(new() { IsInstalled = !isInstalled }))).Client;
            DataSnapshot imported = await other.Snapshots.ImportAsync(export);
            Sandbox copy = await other.Sandboxes.GetOrCreateAsync("copy", Sandbox.FromSnapshot(imported));
            Assert.Equal(Saved, await copy.ShellAsync(Read));

            await Task.WhenAll(box.RemoveAsync(), fork.RemoveAsync(), copy.RemoveAsync());
            Assert.True(await swarm.Snapshots.RemoveAsync(snapshot.Id));
            await lab.WaitForNoLeftoversAsync(swarm);
            await WaitForNoLayersAsync(app);
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task NamedVolume_IsSavedAtTheSameMoment_AndGoesBackAndIntoAFork(bool isInstalled) =>
        SandboxLab.RunAsync(async lab =>
        {
            // The volume's count is always the same as the container's, or one behind.
            const string Count = "i=0; while :; do i=$((i + 1)); for d in /work /own; do echo $i >$d/next; mv $d/next $d/count; done; done";
            const string Check = "test $(($(cat /work/count) - $(cat /own/count))) -le 1 -a $(cat /work/count) -ge $(cat /own/count)";
            EmbeddedApplication app = await StartAsync(lab, isInstalled);
            SwarmClient swarm = app.Client;
            Sandbox box = await swarm.Sandboxes.GetOrCreateAsync("alice", Workspace.Container(static c => c.Volume("own", "/own")));
            await box.ShellAsync("echo good >/own/notes; chmod 640 /own/notes");
            await box.StartAsync(["sh", "-c", Count]);
            await box.ShellAsync("until [ -e /own/count ]; do :; done");

            DataSnapshot good = await box.SnapshotAsync();

            await box.ShellAsync("seen=$(cat /own/count); until [ $(cat /own/count) -gt $seen ]; do :; done; echo bad >/own/notes");
            RestoreResult restored = await box.RestoreAsync(good);
            Sandbox fork = await swarm.Sandboxes.GetOrCreateAsync("fork", Sandbox.FromSnapshot(good));
            Sandbox bare = await swarm.Sandboxes.GetOrCreateAsync("bare", Sandbox.FromSnapshot(good.WithoutVolumes()));
            Assert.Equal("good\n640\n", await fork.ShellAsync($"{Check}; cat /own/notes; stat -c %a /own/notes; echo fork >/own/notes"));
            Assert.Equal("good\n640\n", await box.ShellAsync($"{Check}; cat /own/notes; stat -c %a /own/notes"));
            Assert.Equal("", await bare.ShellAsync("ls /own"));
            await box.RestoreAsync(restored.Undo!);
            Assert.Equal("bad\n", await box.ShellAsync("cat /own/notes"));

            await Task.WhenAll(box.RemoveAsync(), fork.RemoveAsync(), bare.RemoveAsync(), swarm.Snapshots.RemoveAsync(good.Id));
            Assert.True(await swarm.Volumes.RemoveLocalAsync("own"));
            await lab.WaitForNoLeftoversAsync(swarm);
            await WaitForNoLayersAsync(app);
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task Workspace_ThatIsUnchanged_StoresNoFilesAgain(bool isInstalled) =>
        SandboxLab.RunAsync(async lab =>
        {
            EmbeddedApplication app = await StartAsync(lab, isInstalled);
            Sandbox box = await app.Client.Sandboxes.GetOrCreateAsync("alice", Workspace);
            await box.Files.WriteAsync("/work/large", SandboxLab.RandomBytes(1 << 20));
            await box.SuspendAsync();
            DataSnapshot first = box.Protection.Snapshot!;

            await box.WaitUntilReadyAsync();
            await box.SuspendAsync();

            Assert.InRange(first.AddedSize, 1 << 20, 2 << 20);
            Assert.NotEqual(first.Id, box.Protection.Snapshot!.Id);
            Assert.Equal(0, box.Protection.Snapshot.AddedSize);
            Assert.InRange(Assert.Single(await app.Client.Sandboxes.MeasureAsync()).Size ?? 0, 1 << 20, 2 << 20);
        });

    private static async Task<EmbeddedApplication> StartAsync(SandboxLab lab, bool isInstalled)
    {
        PrivateEngine engine = await lab.StartEngineAsync(new() { IsInstalled = isInstalled });
        await engine.BuildImageAsync();
        return await lab.StartApplicationAsync(engine);
    }
}
