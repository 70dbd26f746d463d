// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Docker.Tests.Sandboxes;
using Swarm.Runtime;
using Swarm.Runtime.Internal;
using Swarm.Tests.Engines;
using static Swarm.Docker.Tests.Snapshots.SnapshotEngine;

namespace Swarm.Docker.Tests.Snapshots;

/// <summary>By default, gVisor keeps a container's changes in an overlay that it discards when the container stops.</summary>
public sealed class GVisorWorkspaceTests
{
    private static readonly ContainerSandboxBuilder Workspace = Sandbox
        .Image(PrivateEngine.Image)
        .SuspendWhenIdle(TimeSpan.FromHours(1))
        .Container(static c => c.Runtime("runsc"));

    [Fact]
    public Task Workspace_KeepsItsFiles_ThroughSuspensionsARestoreAndAPrune() =>
        SandboxLab.RunAsync(static async lab =>
        {
            const string Append = "dmesg | grep -q gVisor; echo line | tee -a /notes >>/tmp/notes; cat /notes /tmp/notes | wc -l";
            EmbeddedApplication app = await lab.StartApplicationAsync(await lab.StartEngineAsync(new() { HasRuntimes = true }));
            Sandbox box = await app.Client.Sandboxes.GetOrCreateAsync("alice", Workspace);
            Assert.Equal("2\n", await box.ShellAsync($"rm /bin/yes; {Append}"));
            DataSnapshot first = await box.SnapshotAsync();

            await box.SuspendAsync();
            Assert.Equal("4\n", await box.ShellAsync(Append));
            await box.SuspendAsync();
            await app.Engine.PruneAllAsync(isInstalled: false);
            Assert.Equal("6\n", await box.ShellAsync($"test ! -e /bin/yes; {Append}"));
            await box.RestoreAsync(first);
            await box.SuspendAsync();

            Assert.Equal("4\n", await box.ShellAsync(Append));
        });

    [Fact]
    public Task Workspace_IsRefused_IfTheEngineCannotTurnTheOverlayOff() =>
        SandboxLab.RunAsync(static async lab =>
        {
            // Docker ignores annotations before API 1.43.
            PrivateEngine engine = await lab.StartEngineAsync(new() { HasRuntimes = true });
            await using var app = new EmbeddedApplication(lab.PathOf("old-api"), engine) { Configure = static o => o.ApiVersion = "1.42" };
            await app.StartAsync();

            var error = await Assert.ThrowsAsync<SandboxStoppedException>(() => app.Client.Sandboxes.GetOrCreateAsync("alice", Workspace));

            MessageAssert.Mentions(error.Message, "gVisor", "--overlay2=none");
        });

    [Fact]
    public async Task ContainerWithAnOverlay_IsSavedWhileItIsParked_AndNeverStartsAgain()
    {
        await using EngineUnderTest on = await StartAsync("gvisor");
        on.Configure = static options => options.AllowedRuntimes.Add("runsc");
        await on.RestartExecutorAsync();
        ClusterTask task = CreateTask("first");
        await on.PrepareAsync(task);
        ContainerInspectResponse model = await on.InspectAsync(Assert.Single(await on.ContainersAsync()));
        await on.RestartExecutorAsync();
        await on.Others.Containers.RemoveContainerAsync(model.ID, new() { Force = true }, Cancel);
        model.HostConfig!.Annotations = null;
        model.Config!.Labels!.Remove("swarm.owner.keeps-root");
        await on.Others.Containers.CreateContainerAsync(new(model.Config) { Name = model.Name, HostConfig = model.HostConfig }, Cancel);
        ITaskController first = on.Controller(task);
        Assert.Equal(
            TaskControllerErrorKind.AlreadyPrepared,
            (await Assert.ThrowsAsync<TaskControllerException>(() => first.PrepareAsync(Cancel))).Kind
        );
        await first.StartAsync(Cancel);
        await first.ShellAsync("echo precious >/notes");
        await first.ShutdownAsync(Cancel);

        Assert.NotEqual(StatusReason.DataGone, (await ResumeAsync("early")).Reason);
        var saved = await ((IFileSet)first).CaptureAsync();

        // A pristine container must not take the snapshot's place.
        await Assert.ThrowsAsync<SwarmException>(() => ((IFileSet)first).CaptureAsync(saved.Index));
        Assert.Equal(StatusReason.DataGone, (await ResumeAsync("late")).Reason);
        ITaskController restored = await on.PrepareAsync(CreateTask("restored"));
        await ((IFileSet)restored).RestoreAsync(saved.Archive);
        await restored.StartAsync(Cancel);
        Assert.Equal("precious\n", await restored.ShellAsync("cat /notes"));

        // An earlier version has resumed it, and so emptied it.
        await on.RestartExecutorAsync();
        await on.Others.Containers.StartContainerAsync(model.Name.TrimStart('/'), new(), Cancel);
        ClusterTask running = CreateTask("running", (TaskSettings.ResumesLabel, "first"));
        running.Status = new() { State = Api.TaskState.Running };
        var error = await Assert.ThrowsAsync<SwarmException>(() => ((IFileSet)on.Controller(running)).CaptureAsync(saved.Index));
        MessageAssert.Mentions(error.Message, "gVisor");

        Task<TaskControllerException> ResumeAsync(string id) =>
            Assert.ThrowsAsync<TaskControllerException>(() => on.PrepareAsync(CreateTask(id, (TaskSettings.ResumesLabel, "first"))));

        static ClusterTask CreateTask(string id, params (string, string)[] labels)
        {
            ClusterTask created = WorkspaceTask(id, labels);
            created.Spec.Container.Labels[ContainerSettings.RuntimeLabel] = "runsc";
            created.Spec.Container.Secrets.Clear();
            return created;
        }
    }
}
