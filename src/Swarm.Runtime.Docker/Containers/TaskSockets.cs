// SPDX-License-Identifier: Apache-2.0
#nullable disable warnings // The client's models have no nullable annotations, but almost all fields can be null.
using Docker.DotNet.Models;
using Swarm.Api.Objects;
using Swarm.Unix;
using Swarm.Unix.Internal;
using MountType = Swarm.Api.Mount.Types.Type;

namespace Swarm.Runtime.Docker.Containers;

/// <summary>
/// Redirects mounts of the engine socket to this node's Docker API, because Swarm mode tools mount that socket and expect to reach the
/// cluster. The mount survives a node restart.
/// </summary>
/// <param name="engine">The engine's address.</param>
/// <param name="api">The path to this node's Docker API socket, or null if it has none.</param>
internal sealed class TaskSockets(Uri engine, string? api)
{
    /// <summary>Gets whether a task mounts the socket.</summary>
    public bool IsNeeded(ClusterTask task) =>
        task.Spec?.Container?.Mounts.Any(m => m.Type == MountType.Bind && IsReplaced(m.Source)) == true;

    /// <summary>Creates a per-task copy of the API socket and points the socket mounts at it.</summary>
    /// <exception cref="IOException">The copy cannot be created.</exception>
    /// <exception cref="TaskControllerException">The application has not created the socket yet, for example after a reboot.</exception>
    public void Put(CreateContainerParameters create, string taskId)
    {
        Mount[] mounts = [.. create.HostConfig.Mounts?.Where(m => m.Type == "bind" && IsReplaced(m.Source)) ?? []];
        if (mounts.Length == 0 || !OperatingSystem.IsLinux())
        {
            return;
        }

        if (FileStatus.Get(api!).Kind == FileKind.None)
        {
            throw new TaskControllerException(
                TaskControllerErrorKind.Temporary,
                $"the socket {api} does not exist yet. The node will retry."
            );
        }

        string copy = SocketCopies.Create(api!, taskId, out bool isShared);
        foreach (Mount mount in mounts)
        {
            mount.Source = copy;
            if (isShared)
            {
                (mount.BindOptions ??= new BindOptions()).Propagation = "rslave";
            }
        }
    }

    /// <summary>Deletes the socket that was created for a task, if any.</summary>
    public void Delete(string taskId)
    {
        if (api is not null && OperatingSystem.IsLinux())
        {
            SocketCopies.Delete(api, taskId);
        }
    }

    /// <summary>Deletes the socket copies of unknown tasks.</summary>
    public void DeleteUnknown(Func<string, bool> isKnown)
    {
        if (api is null || !OperatingSystem.IsLinux())
        {
            return;
        }

        foreach (string taskId in SocketCopies.GetNames(api).Where(name => !isKnown(name)))
        {
            SocketCopies.Delete(api, taskId);
        }
    }

    // A task with the engine socket already controls the machine, so the API grants it no extra privileges. That holds only if both sockets
    // have the same owner, since the engine may run as an unprivileged user. The socket's alternate path, /run/docker.sock, is not
    // redirected.
    private bool IsReplaced(string source)
    {
        if (api is null || engine.Scheme != "unix")
        {
            return false;
        }

        if (source == api)
        {
            return true;
        }

        bool isUsualPath = source == "/var/run/docker.sock" && engine.LocalPath == "/run/docker.sock";
        if (source != engine.LocalPath && !isUsualPath)
        {
            return false;
        }

        var own = FileStatus.Get(api);
        return own.Kind == FileKind.None || own.User == FileStatus.Get(source, followLink: true).User;
    }
}
