// SPDX-License-Identifier: Apache-2.0
using System.Runtime.Versioning;
using Swarm.Api.Objects;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Secrets;

namespace Swarm.Runtime.Docker;

/// <summary>Manages the files that containers of a node mount: secrets, configs and sockets. The engine must be able to access them.</summary>
internal sealed class TaskFiles(string? given, bool engineIsHere, TaskSockets sockets)
{
    /// <summary>Gets the directory from which containers mount their files. Null if the engine cannot see the files of this machine.</summary>
    public string? DirectoryOf(string nodeId, EngineSession engine) =>
        OperatingSystem.IsLinux() && (given is not null || !engine.IsDesktop) ? DirectoryOf(nodeId) : null;

    // Each node has its own directory, even if several nodes have the same option. So the cleanup of one node does not affect the others.
    [SupportedOSPlatform("linux")]
    private string? DirectoryOf(string nodeId)
    {
        if (given is not null)
        {
            return DependencyPlanner.DirectoryOf(given, nodeId);
        }

        if (engineIsHere && nodeId.Length > 0)
        {
            return SecretsFiles.FindMemory(nodeId);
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

    /// <summary>Deletes the files of old tasks.</summary>
    /// <exception cref="TaskControllerException">The files cannot be deleted.</exception>
    public void DeleteUnknown(string nodeId, Func<string, bool> isKnown)
    {
        if (OperatingSystem.IsLinux() && DirectoryOf(nodeId) is { } root)
        {
            SecretsFiles.DeleteUnknown(root, isKnown);
        }

        sockets.DeleteUnknown(isKnown);
    }

    /// <summary>True if the task uses files. They are in memory, so they are lost after a restart of the machine.</summary>
    public bool IsNeeded(ClusterTask task) =>
        (task.Spec?.Container is { } spec && spec.Secrets.Count + spec.Configs.Count > 0) || sockets.IsNeeded(task);
}
