// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;
using ContainerListResponse = Docker.DotNet.Models.ContainerListResponse;

namespace Swarm.Docker.Tests.Snapshots;

/// <summary>Drives the executor's side of snapshots as an agent would.</summary>
internal static class SnapshotEngine
{
    public const string SecretText = "hunter2-hunter2";

    public static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static Task<EngineUnderTest> StartAsync(string kind = "current") =>
        EngineUnderTest.StartAsync(
            new()
            {
                IsInstalled = kind == "installed",
                Podman = kind == "podman" ? "root" : null,
                HasRuntimes = kind == "gvisor",
            }
        );

    public static ClusterTask WorkspaceTask(string id, params (string Name, string Value)[] labels)
    {
        ClusterTask task = EngineUnderTest.TaskOf(id, static c =>
        {
            c.Command.Add(["sh", "-c", "echo started >>/starts; exec sleep 999"]);
            c.StopGracePeriod = new() { Nanos = 1_000_000 };
            c.Mounts.Add(new Api.Mount { Type = Api.Mount.Types.Type.Volume, Target = "/anonymous" });
            c.Mounts.Add(VolumeMount("named"));
            c.Secrets.Add(
                new Api.SecretReference
                {
                    SecretId = "key",
                    SecretName = "key",
                    File = new() { Name = "key", Mode = 0b100_100_100 },
                }
            );
        });
        task.ServiceId = "";
        task.ServiceAnnotations.Labels[TaskSettings.SuspendableLabel.Name] = "true";
        task.ServiceAnnotations.Labels[TaskSettings.SavedLabel.Name] = "true";
        Array.ForEach(labels, label => task.ServiceAnnotations.Labels[label.Name] = label.Value);
        return task;
    }

    public static Api.Mount VolumeMount(string name) =>
        new()
        {
            Type = Api.Mount.Types.Type.Volume,
            Source = name,
            Target = "/" + name,
        };

    public static async Task<ITaskController> PrepareAsync(this EngineUnderTest on, ClusterTask task)
    {
        ITaskController controller = on.Executor.CreateController(task, new OneSecret());
        await controller.PrepareAsync(Cancel);
        return controller;
    }

    public static async Task<ITaskController> StartWorkspaceAsync(this EngineUnderTest on, ClusterTask task)
    {
        ITaskController controller = await on.PrepareAsync(task);
        await controller.StartAsync(Cancel);
        await controller.ShellAsync("until pidof sleep; do :; done");
        return controller;
    }

    /// <summary>Gets the controller that a restarted node creates for a suspended task. The node no longer has its secrets.</summary>
    public static async Task<IFileSet> RestartAsync(this EngineUnderTest on, ClusterTask task)
    {
        await on.RestartExecutorAsync();
        task = task.Clone();
        task.Status = new() { State = Api.TaskState.Shutdown };
        return (IFileSet)on.Controller(task);
    }

    public static async Task<string> ShellAsync(this ITaskController task, string script)
    {
        await using ITaskExec exec = await ((ITaskExecSource)task).StartExecAsync(
            new ExecStart { Command = { "sh", "-ec", script } },
            Cancel
        );
        var output = new StringBuilder();
        while (await exec.ReadOutputAsync(Cancel) is { } chunk)
        {
            output.Append(Encoding.UTF8.GetString(chunk.Data.Span));
        }

        Assert.True(await exec.WaitAsync(Cancel) == 0, output.ToString());
        return output.ToString();
    }

    public static async Task<(CaptureKind Kind, byte[] Archive, byte[] Index)> CaptureAsync(this IFileSet files, byte[]? since = null)
    {
        using MemoryStream archive = new(),
            index = new();
        CaptureKind kind = await files.CaptureAsync(since is null ? null : new MemoryStream(since), archive, index, Cancel);
        return (kind, archive.ToArray(), index.ToArray());
    }

    public static Task RestoreAsync(this IFileSet files, params byte[][] archives) =>
        files.RestoreAsync(archives.Select(static Stream (bytes) => new MemoryStream(bytes)).ToAsyncEnumerable(), Stream.Null, Cancel);

    public static async Task<string[]> StatesAsync(this EngineUnderTest on)
    {
        IList<ContainerListResponse> containers = await on.Others.Containers.ListContainersAsync(new() { All = true }, Cancel);

        // Podman calls an exited container "stopped" until it has cleaned up after it.
        return [.. containers.Select(static c => c.State == "stopped" ? "exited" : c.State)];
    }

    /// <summary>Does what <c>docker system prune --all --volumes</c> does, and removes unused named volumes too.</summary>
    public static async Task PruneAsync(this EngineUnderTest on)
    {
        await on.Others.Containers.PruneContainersAsync(null, Cancel);
        await on.Others.Networks.PruneNetworksAsync(null, Cancel);
        await on.Others.Images.PruneImagesAsync(new() { Filters = Filter("dangling", "false") }, Cancel);
        foreach (var volume in (await on.Others.Volumes.ListAsync(new() { Filters = Filter("dangling", "true") }, Cancel)).Volumes ?? [])
        {
            await on.Others.Volumes.RemoveAsync(volume.Name, null, Cancel);
        }

        static Dictionary<string, IDictionary<string, bool>> Filter(string name, string value) =>
            new() { [name] = new Dictionary<string, bool> { [value] = true } };
    }

    private sealed class OneSecret : ITaskDependencies
    {
        public Secret GetSecret(string id) =>
            new()
            {
                Id = id,
                Spec = new() { Data = ByteString.CopyFromUtf8(SecretText) },
            };

        public Config? GetConfig(string id) => null;
    }
}

/// <summary>An archive whose first write waits for the test.</summary>
internal sealed class HeldArchive : MemoryStream
{
    public TaskCompletionSource Reached { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public TaskCompletionSource Released { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        Reached.TrySetResult();

        // Even a write that can't be canceled must not hold up a resume.
        await Released.Task.WaitAsync(SnapshotEngine.Cancel);
    }
}
