// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;
using Swarm.Tests.Engines;
using static Swarm.Docker.Tests.Snapshots.SnapshotEngine;

namespace Swarm.Docker.Tests.Snapshots;

/// <summary>Parks, captures and restores real containers.</summary>
public sealed class SandboxFilesTests
{
    private const string WriteLargeFile = "head -c 20000000 /dev/urandom >/large";

    [Theory]
    [InlineData("current", "installed")]
    [InlineData("installed", "podman")]
    [InlineData("podman", "current")]
    public async Task Parked_SurvivesAPrune_AndIsRestoredOnAnotherEngine(string from, string to)
    {
        await using EngineUnderTest source = await StartAsync(from);
        ITaskController first = await source.StartWorkspaceAsync(WorkspaceTask("first"));
        var files = (IFileSet)first;
        await first.ShellAsync("echo root >/notes; echo volume >/anonymous/file; echo other >/named/file; rm /bin/wget");
        var running = await files.CaptureAsync();
        await first.ShellAsync("echo later >>/notes");
        await first.ShutdownAsync(Cancel);
        await source.PruneAsync();

        ImageSource image = (await files.DescribeAsync(Cancel)).Image;
        using var saved = new MemoryStream();
        await source.Executor.Data.SaveImageAsync(image, saved, Cancel);
        Assert.InRange(await files.MeasureFilesAsync(Cancel), 1, 500_000);
        Assert.Equal(["running"], await source.StatesAsync());
        var parked = await files.CaptureAsync(running.Index);

        Assert.Equal(["exited"], await source.StatesAsync());
        Assert.Equal((CaptureKind.Full, CaptureKind.Changes, ""), (running.Kind, parked.Kind, image.Reference));
        Assert.InRange(running.Archive.Length, 1, 100_000);
        Assert.DoesNotContain(SecretText, System.Text.Encoding.Latin1.GetString(running.Archive), StringComparison.Ordinal);

        await using EngineUnderTest target = await StartAsync(to);
        await target.PruneAsync();
        Assert.Null(await target.Executor.Data.FindImageAsync(image, "", Cancel));
        saved.Position = 0;
        await target.Executor.Images.LoadAsync(saved, Cancel);
        ImageSource found = (await target.Executor.Data.FindImageAsync(image, "", Cancel))!;
        Assert.Empty((await target.Executor.Images.ListAsync(cancellationToken: Cancel)).SelectMany(static i => i.Names));
        ITaskController copy = await target.PrepareAsync(WorkspaceTask("copy", (TaskSettings.ImageLabel, found.LocalId)));
        await ((IFileSet)copy).RestoreAsync(running.Archive, parked.Archive);
        await copy.StartAsync(Cancel);
        await copy.ShellAsync("until pidof sleep; do :; done");
        await Assert.ThrowsAsync<SwarmException>(() => ((IFileSet)copy).RestoreAsync(running.Archive));
        await copy.ShutdownAsync(Cancel);
        ITaskController resumed = await target.PrepareAsync(WorkspaceTask("resumed", (TaskSettings.ResumesLabel, "copy")));

        // The leader takes the snapshot for outdated from here on, so a prune must leave the container alone.
        await target.PruneAsync();
        await resumed.StartAsync(Cancel);
        await resumed.ShellAsync("until pidof sleep; do :; done");

        Assert.Equal(
            $"root\nlater\nvolume\nstarted\nstarted\nstarted\n{SecretText}",
            await resumed.ShellAsync("test ! -e /bin/wget -a ! -e /named/file; cat /notes /anonymous/file /starts /run/secrets/key")
        );
        Assert.Equal(image.Fingerprint, (await ((IFileSet)copy).DescribeAsync(Cancel)).Image.Fingerprint);
    }

    [Theory]
    [InlineData("current")]
    [InlineData("installed")]
    [InlineData("podman")]
    public async Task Stopped_IsStartedWithoutProgramsOrSecrets_AndStoppedAgain(string kind)
    {
        await using EngineUnderTest on = await StartAsync(kind);
        ClusterTask task = WorkspaceTask("first");
        task.ServiceAnnotations.Labels.Remove(TaskSettings.SavedLabel.Name);
        ITaskController first = await on.StartWorkspaceAsync(task);
        await first.ShellAsync(WriteLargeFile);
        await first.ShutdownAsync(Cancel);
        Assert.Equal(["exited"], await on.StatesAsync());
        IFileSet files = await on.RestartAsync(task);

        Assert.InRange(await files.MeasureFilesAsync(Cancel), 20_000_000, 21_000_000);
        var full = await files.CaptureAsync();
        var again = await files.CaptureAsync(full.Index);

        Assert.InRange(full.Archive.Length, 20_000_000, 21_000_000);
        // Current Docker touches the root directory at each start.
        Assert.InRange(again.Archive.Length, 0, 10_000);
        Assert.Equal(["exited"], await on.StatesAsync());
        ITaskController resumed = await on.StartWorkspaceAsync(WorkspaceTask("resumed", (TaskSettings.ResumesLabel, "first")));
        Assert.Equal($"started\nstarted\n{SecretText}", await resumed.ShellAsync("cat /starts /run/secrets/key"));

        await resumed.ShellAsync("rm -f /etc/passwd; head -c 300000 /dev/zero >/etc/passwd");
        await resumed.ShutdownAsync(Cancel);

        // Podman would read the file to reach even a parked guest.
        if (kind != "podman")
        {
            Assert.Equal(CaptureKind.Changes, (await files.CaptureAsync(full.Index)).Kind);
        }

        Assert.Contains(
            "not safe to start",
            (await Assert.ThrowsAsync<SwarmException>(() => files.CaptureAsync())).Message,
            StringComparison.Ordinal
        );
        await on.PruneAsync();
        Assert.Equal(SwarmErrorCode.NotFound, (await Assert.ThrowsAsync<SwarmException>(() => files.CaptureAsync())).Code);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Resume_AbortsACapture_WithoutWaitingForItOrBeingKilledByIt(bool isParked)
    {
        await using EngineUnderTest on = await StartAsync();
        ITaskController first = await on.StartWorkspaceAsync(WorkspaceTask("first"));
        await first.ShellAsync(WriteLargeFile);
        await first.ShutdownAsync(Cancel);
        await (isParked ? Task.CompletedTask : ((IFileSet)first).CaptureAsync());
        using var archive = new HeldArchive();
        Task capture = ((IFileSet)first).CaptureAsync(null, archive, Stream.Null, Cancel);
        await await Task.WhenAny(archive.Reached.Task, capture);

        ITaskController resumed = await on.StartWorkspaceAsync(WorkspaceTask("resumed", (TaskSettings.ResumesLabel, "first")));
        archive.Released.SetResult();

        Assert.Equal(SwarmErrorCode.Aborted, (await Assert.ThrowsAsync<SwarmException>(() => capture)).Code);
        Assert.Equal($"started\nstarted\n{SecretText}", await resumed.ShellAsync("cat /starts /run/secrets/key"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Capture_EngineIsKilledOrHangs_Fails_AndCanBeRepeated(bool isKilled)
    {
        await using EngineUnderTest on = await StartAsync();
        on.Configure = static options => options.CallTimeout = TimeSpan.FromSeconds(10);
        await on.RestartExecutorAsync();
        ITaskController first = await on.StartWorkspaceAsync(WorkspaceTask("first"));
        await first.ShellAsync(WriteLargeFile);
        await first.ShutdownAsync(Cancel);
        using var archive = new HeldArchive();
        Task capture = ((IFileSet)first).CaptureAsync(null, archive, Stream.Null, Cancel);
        await await Task.WhenAny(archive.Reached.Task, capture);

        await (isKilled ? on.Engine.KillAsync(Cancel) : on.Engine.PauseAsync(Cancel));
        archive.Released.SetResult();

        Assert.Equal(SwarmErrorCode.Unavailable, (await Assert.ThrowsAsync<SwarmException>(() => capture)).Code);
        await (isKilled ? on.Engine.RestartAsync(Cancel) : on.Engine.ResumeAsync(Cancel));
        await Eventually.TrueAsync("the container has stopped", async () => await on.StatesAsync() is ["exited"]);
        Assert.InRange((await ((IFileSet)first).CaptureAsync()).Archive.Length, 20_000_000, 21_000_000);
        Assert.Equal(["exited"], await on.StatesAsync());
    }

    [Fact]
    public async Task Stopped_LacksTheNewerCapabilitiesAndLabels_IsCapturedAndResumed()
    {
        await using EngineUnderTest on = await StartAsync();
        ClusterTask task = WorkspaceTask("first");
        ClusterTask next = WorkspaceTask("resumed", (TaskSettings.ResumesLabel, "first"));
        task.Spec.Container.CapabilityDrop.Add("ALL");
        next.Spec = task.Spec;
        await on.PrepareAsync(task);
        var model = await on.InspectAsync(Assert.Single(await on.ContainersAsync()));
        await on.RestartExecutorAsync();
        await on.Others.Containers.RemoveContainerAsync(model.ID, new() { Force = true }, Cancel);
        model.HostConfig!.CapAdd = [.. model.HostConfig.CapAdd!.Except(["CAP_FSETID", "CAP_SETFCAP"])];
        Assert.True(model.Config!.Labels!.Remove("swarm.owner.image"));
        await on.Others.Containers.CreateContainerAsync(new(model.Config) { Name = model.Name, HostConfig = model.HostConfig }, Cancel);
        ClusterTask earlier = next.Clone();
        earlier.Id = "earlier";
        ITaskController first = await on.StartWorkspaceAsync(earlier);
        await first.ShellAsync("echo precious >/notes; chmod 0 /notes");
        await first.ShutdownAsync(Cancel);
        IFileSet files = await on.RestartAsync(task);

        Assert.NotEmpty((await files.DescribeAsync(Cancel)).Image.Fingerprint);
        var parked = await files.CaptureAsync();
        var stopped = await files.CaptureAsync();

        Assert.All([parked.Archive, stopped.Archive], static archive =>
            Assert.True(archive.AsSpan().IndexOf("precious"u8) > 0 && archive.Length < 100_000)
        );
        Assert.Equal("started\nstarted\n", await (await on.StartWorkspaceAsync(next)).ShellAsync("cat /starts"));
    }

    [Fact]
    public async Task GVisor_RunningSandbox_IsCapturedAndRestored()
    {
        await using EngineUnderTest on = await StartAsync("gvisor");
        on.Configure = static options => options.AllowedRuntimes.Add("runsc");
        await on.RestartExecutorAsync();
        ITaskController first = await on.StartWorkspaceAsync(CreateTask("first"));
        await first.ShellAsync("dmesg | grep -q gVisor; echo root >/notes; echo volume >/anonymous/file; rm /bin/wget");
        var full = await ((IFileSet)first).CaptureAsync();
        await first.ShellAsync("echo later >>/notes; echo later >>/anonymous/file");
        var changes = await ((IFileSet)first).CaptureAsync(full.Index);

        ITaskController copy = await on.PrepareAsync(CreateTask("copy"));
        await ((IFileSet)copy).RestoreAsync(full.Archive, changes.Archive);
        await copy.StartAsync(Cancel);

        Assert.Equal("root\nlater\nvolume\nlater\n", await copy.ShellAsync("test ! -e /bin/wget; cat /notes /anonymous/file"));

        static ClusterTask CreateTask(string id)
        {
            ClusterTask task = WorkspaceTask(id);
            task.ServiceAnnotations.Labels.Clear();
            task.Spec.Container.Labels["swarm.ext.v1.runtime"] = "runsc";
            return task;
        }
    }

    [Fact]
    public async Task Parked_HasNoPrograms_AndStopsByItselfAfterItsNodeIsGone()
    {
        await using EngineUnderTest on = await StartAsync();
        on.Configure = static options => options.ParkTime = TimeSpan.FromSeconds(4);
        await on.RestartExecutorAsync();
        ITaskController first = await on.StartWorkspaceAsync(WorkspaceTask("first"));
        await first.ShellAsync("setsid sh -c 'trap \"\" TERM; sleep 998' </dev/null >/dev/null 2>&1 &");

        await first.ShutdownAsync(Cancel);
        await on.RestartExecutorAsync();

        var processes = await on.Others.Containers.ListProcessesAsync(Assert.Single(await on.ContainersAsync()), new(), Cancel);
        Assert.All(processes.Processes!, static process => Assert.Contains("guest", process[^1], StringComparison.Ordinal));
        await Eventually.TrueAsync("the container has stopped", async () => await on.StatesAsync() is ["exited"]);
    }

    [Fact]
    public async Task Parked_WaitsForAsLongAsItsImageIsBeingSaved()
    {
        await using EngineUnderTest on = await StartAsync();
        on.Configure = static options => options.ParkTime = TimeSpan.FromSeconds(6);
        await on.RestartExecutorAsync();
        ITaskController first = await on.PrepareAsync(WorkspaceTask("first"));
        ITaskController later = await on.PrepareAsync(WorkspaceTask("later"));
        await first.ShutdownAsync(Cancel);
        ImageSource image = (await ((IFileSet)first).DescribeAsync(Cancel)).Image;
        using var archive = new HeldArchive();
        Task saving = on.Executor.Data.SaveImageAsync(image, archive, Cancel);

        await later.ShutdownAsync(Cancel);
        await Eventually.TrueAsync("the later container has stopped", async () => (await on.StatesAsync()).Contains("exited"));

        Assert.True((await on.StateAsync(ObjectNaming.GetName(WorkspaceTask("first")))).Running);
        archive.Released.SetResult();
        await saving;
    }

    [Fact]
    public async Task Tasks_ThatEndWhileHeld_RunNothing_AndANodeRestartKeepsThemParked()
    {
        await using EngineUnderTest on = await StartAsync();
        ClusterTask task = WorkspaceTask("first");
        await (await on.PrepareAsync(task)).ShutdownAsync(Cancel);
        await (await on.PrepareAsync(WorkspaceTask("held", (TaskSettings.ResumesLabel, "first")))).ShutdownAsync(Cancel);
        await on.Controller(WorkspaceTask("unprepared", (TaskSettings.ResumesLabel, "first"))).ShutdownAsync(Cancel);
        IFileSet files = await on.RestartAsync(task);
        await on.PruneAsync();

        var captured = await files.CaptureAsync();

        Assert.DoesNotContain("starts", System.Text.Encoding.Latin1.GetString(captured.Archive), StringComparison.Ordinal);
        Assert.Equal(["exited"], await on.StatesAsync());
    }
}
