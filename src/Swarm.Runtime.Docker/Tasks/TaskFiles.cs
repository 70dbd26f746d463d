// SPDX-License-Identifier: Apache-2.0
#pragma warning disable CA1001 // The semaphore never creates a wait handle.
using System.Net;
using System.Runtime.Versioning;
using Docker.DotNet;
using Docker.DotNet.Models;
using Google.Protobuf;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Secrets;

namespace Swarm.Runtime.Docker;

/// <summary>Manages the secrets, configs and sockets that a node's containers mount. Thread-safe.</summary>
internal sealed class TaskFiles(string? given, bool hasUnixSocket, TaskSockets sockets)
{
    private readonly SemaphoreSlim _probing = new(1);
    private volatile Probe? _lastProbe;
    private int _hasWarned;

    /// <summary>Gets the host directory for mounted files, or null if the engine is known not to see this machine's files.</summary>
    public string? DirectoryOf(string nodeId, EngineSession engine) =>
        OperatingSystem.IsLinux() && (given is not null || !engine.IsDesktop) ? DirectoryOf(nodeId) : null;

    // Use a per-node subdirectory, so that nodes with the same SecretsDirectory do not delete each other's files.
    [SupportedOSPlatform("linux")]
    private string? DirectoryOf(string nodeId)
    {
        if (given is not null)
        {
            return DependencyPlanner.DirectoryOf(given, nodeId);
        }

        if (hasUnixSocket && nodeId.Length > 0)
        {
            return SecretsFiles.FindTmpfsDirectory(nodeId);
        }

        return null;
    }

    /// <summary>Checks whether a plan's secrets and configs must be copied instead of mounted. Its image must be on the node.</summary>
    /// <exception cref="TaskControllerException">The engine does not see the configured directory.</exception>
    public async Task<bool> MustCopyAsync(ContainerPlan plan, ClusterTask task, DockerServices services, CancellationToken stop)
    {
        if (
            plan.Files.Count == 0
            || plan.Files[0].HostPath is null
            || !OperatingSystem.IsLinux()
            || DirectoryOf(task.NodeId) is not { } root
        )
        {
            return false;
        }

        if (given is null && !CanSetOwners(plan.Files, services.Info))
        {
            Warn(
                task,
                services,
                "this process cannot set their owners. Use the default owner and mode, or run the node and engine as root"
            );
            return true;
        }

        if (await IsSharedAsync(root, plan.Image.Familiar, task, services, stop))
        {
            return false;
        }

        // Whoever sets the directory wants secrets to stay off the engine's disk. A guest sees to that anyway.
        string problem =
            $"the Docker Engine does not see this process's {given ?? Path.GetDirectoryName(root)}. "
            + "If the node runs in a container, mount that directory from the engine's host at the same path";
        if (given is not null && !TaskSettings.IsStandalone(task))
        {
            throw new TaskControllerException(
                $"cannot mount secrets and configs: {problem}, or remove DockerExecutorOptions.SecretsDirectory to copy them instead"
            );
        }

        Warn(task, services, problem);
        return true;
    }

    public void Write(ContainerPlan plan, ClusterTask task)
    {
        if (plan.Files.Count > 0 && plan.Files[0].HostPath is not null && OperatingSystem.IsLinux() && DirectoryOf(task.NodeId) is { } root)
        {
            SecretsFiles.Write(root, task.Id, plan.Files, given);
        }

        sockets.Put(plan.Create, task.Id);
    }

    /// <summary>Creates what a stopped container mounts, so that it can start without its secrets and configs.</summary>
    public void WritePlaceholders(ContainerInspectResponse container, ClusterTask task)
    {
        if (OperatingSystem.IsLinux() && DirectoryOf(task.NodeId) is { } root)
        {
            string directory = DependencyPlanner.DirectoryOf(root, task.Id);
            DependencyFile[] files =
            [
                .. (container.Mounts ?? [])
                    .Where(mount => Path.GetDirectoryName(mount.Source) == directory)
                    .DistinctBy(static mount => mount.Source)
                    .Select(static mount => new DependencyFile(
                        mount.Source,
                        mount.Destination,
                        ByteString.Empty,
                        0,
                        0,
                        UnixFileMode.UserRead
                    )),
            ];
            SecretsFiles.Write(root, task.Id, files, given);
        }

        Mount[] binds =
        [
            .. task
                .Spec.Container.Mounts.Where(static m => m.Type == Api.Mount.Types.Type.Bind)
                .Select(static m => new Mount { Type = "bind", Source = m.Source }),
        ];
        sockets.Put(new CreateContainerParameters { HostConfig = new HostConfig { Mounts = binds } }, task.Id);
    }

    public void Delete(string nodeId, string taskId)
    {
        if (OperatingSystem.IsLinux() && DirectoryOf(nodeId) is { } root)
        {
            SecretsFiles.Delete(root, taskId);
        }

        sockets.Delete(taskId);
    }

    /// <summary>Deletes the files of unknown tasks.</summary>
    /// <exception cref="TaskControllerException">The files cannot be deleted.</exception>
    public void DeleteUnknown(string nodeId, Func<string, bool> isKnown)
    {
        if (OperatingSystem.IsLinux() && DirectoryOf(nodeId) is { } root)
        {
            SecretsFiles.DeleteUnknown(root, isKnown);
        }

        sockets.DeleteUnknown(isKnown);
    }

    /// <summary>Returns whether the task needs any of these files. They are stored in memory and do not survive a reboot.</summary>
    public bool IsNeeded(ClusterTask task) =>
        (task.Spec?.Container is { } spec && spec.Secrets.Count + spec.Configs.Count > 0) || sockets.IsNeeded(task);

    // Only root can give a file away, and a user namespace changes what its IDs mean. Neither matters for the default owner and mode.
    private static bool CanSetOwners(IReadOnlyList<DependencyFile> files, SystemInfoResponse? engine)
    {
        bool mapsUsers =
            engine is not null && (EngineDescriptions.IsRootless(engine) || engine.SecurityOptions?.Contains("name=userns") == true);
        return (Environment.IsPrivilegedProcess && !mapsUsers)
            || files.All(static file => file.User == 0 && file.Group == 0 && file.Mode.HasFlag(UnixFileMode.OtherRead));
    }

    private void Warn(ClusterTask task, DockerServices services, string reason)
    {
        if (!TaskSettings.IsStandalone(task) && Interlocked.Exchange(ref _hasWarned, 1) == 0)
        {
            DockerLog.SecretsCopied(services.Logger, reason);
        }
    }

    // A Unix socket proves nothing: it can be mounted into a container or forwarded, and lead to another engine after an outage.
    [SupportedOSPlatform("linux")]
    private async Task<bool> IsSharedAsync(string root, string image, ClusterTask task, DockerServices services, CancellationToken stop)
    {
        await _probing.WaitAsync(stop);
        try
        {
            int outages = services.Events.Outages;
            Probe? probe = _lastProbe;
            if (probe is null || probe.Outages != outages)
            {
                probe = new Probe(await ProbeAsync(root, image, task, services, stop), outages);
                _lastProbe = probe;
            }

            return probe.IsShared;
        }
        finally
        {
            _probing.Release();
        }
    }

    // Looks for a file with a random name through a container that never starts. That the engine accepts the mount is not enough, because
    // Podman creates a missing source.
    [SupportedOSPlatform("linux")]
    private async Task<bool> ProbeAsync(string root, string image, ClusterTask task, DockerServices services, CancellationToken stop)
    {
        const string target = "/.swarm-files-check";
        string container = $"swarm-files-check-{task.NodeId}";
        string name = IIdGenerator.Default.NewId();
        var mount = new Mount
        {
            Type = "bind",
            Source = DependencyPlanner.DirectoryOf(root, task.Id),
            Target = target,
            ReadOnly = true,
        };
        var file = new DependencyFile(name, target, ByteString.CopyFromUtf8(name), 0, 0, UnixFileMode.UserRead);
        SecretsFiles.Write(root, task.Id, [file], given);
        try
        {
            var path = new ContainerPathStatParameters { Path = $"{target}/{name}" };
            ContainerArchiveResponse? found = null;
            await services.ProbeAsync(container, image, stop, [mount], async () =>
                found = await services.Access.CallIfExistsAsync<ContainerArchiveResponse>(
                    (client, token) => client.Containers.GetArchiveFromContainerAsync(container, path, statOnly: true, token),
                    stop
                )
            );
            return found is not null;
        }
        catch (DockerApiException e)
            when (e.StatusCode == HttpStatusCode.Forbidden || EngineMessages.MentionsPath(EngineAccess.GetMessage(e), given ?? root))
        {
            return false;
        }
        finally
        {
            SecretsFiles.Delete(root, task.Id);
        }
    }

    private sealed record Probe(bool IsShared, int Outages);
}
