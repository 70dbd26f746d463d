// SPDX-License-Identifier: Apache-2.0
using System.Runtime.Versioning;
using Swarm.Api.Objects;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Secrets;

namespace Swarm.Runtime.Docker;

/// <summary>Manages the secrets, configs and sockets that a node's containers mount. The engine must be able to access them.</summary>
internal sealed class TaskFiles(string? given, bool engineIsHere, TaskSockets sockets)
{
    /// <summary>Gets the host directory for mounted files, or null if the engine cannot access this machine's files.</summary>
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

        if (engineIsHere && nodeId.Length > 0)
        {
            return SecretsFiles.FindTmpfsDirectory(nodeId);
        }

        return null;
    }

    public void Write(ContainerPlan plan, ClusterTask task)
    {
        if (plan.Files is [{ HostPath: not null }, ..] && OperatingSystem.IsLinux() && DirectoryOf(task.NodeId) is { } root)
        {
            SecretsFiles.Write(root, task.Id, plan.Files, given);
        }

        sockets.Put(plan.Create, task.Id);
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
}
