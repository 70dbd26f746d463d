// SPDX-License-Identifier: Apache-2.0
#nullable disable warnings // The client's models have no nullable annotations, but almost all fields can be null.
using Docker.DotNet.Models;
using Swarm.Api.Objects;
using Swarm.Unix;
using Swarm.Unix.Internal;
using MountType = Swarm.Api.Mount.Types.Type;

namespace Swarm.Runtime.Docker.Containers;

/// <summary>
/// Gives tasks Docker's API of this node instead of the socket of the engine. Tools for Docker's Swarm mode mount the socket of the engine,
/// and expect the cluster there. The connection works again after the node restarts.
/// </summary>
/// <param name="engine">The address of the engine.</param>
/// <param name="api">The path of the socket with the API of this node. Null if the node has no such API.</param>
internal sealed class TaskSockets(Uri engine, string? api)
{
    /// <summary>Gets whether a task mounts the socket.</summary>
    public bool IsNeeded(ClusterTask task) =>
        task.Spec?.Container?.Mounts.Any(m => m.Type == MountType.Bind && IsReplaced(m.Source)) == true;

    /// <summary>Replaces the mounts of the socket by a copy for this task, and creates the copy.</summary>
    /// <exception cref="IOException">The copy cannot be created.</exception>
    /// <exception cref="TaskControllerException">The program has not created the socket yet, for example after a restart of the machine.</exception>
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
                $"the socket {api} does not exist yet. The node tries again."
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

    /// <summary>Deletes the copy for a task. Does nothing if there is none.</summary>
    public void Delete(string taskId)
    {
        if (api is not null && OperatingSystem.IsLinux())
        {
            SocketCopies.Delete(api, taskId);
        }
    }

    /// <summary>Deletes the copies for old tasks.</summary>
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

    // A task with the engine's socket controls the machine, so the API gives it no other rights. This is only true if both sockets have the
    // same owner: an engine can also belong to a user without these rights. The second path of the engine's socket, /run/docker.sock, is not
    // replaced.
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

        if (source != engine.LocalPath)
        {
            return false;
        }

        var own = FileStatus.Get(api);
        return own.Kind == FileKind.None || own.User == FileStatus.Get(source, followLink: true).User;
    }
}
