// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Runtime.Docker.Containers;

/// <summary>The labels that identify the task of a container and the node that created it.</summary>
internal static class ContainerLabels
{
    /// <summary>
    /// The id of the node that created the container. Only this project uses this label. Containers without it, or with the id of another
    /// node, are never changed. The exception is another id that this node had before: see <see cref="Driver"/>.
    /// </summary>
    public const string Owner = "swarm.owner.node.id";

    /// <summary>
    /// The driver with which the node connects containers. A node gets another id when it joins a cluster again, but keeps its driver. So
    /// this label shows that an old container belongs to the node.
    /// </summary>
    public const string Driver = "swarm.owner.driver";

    /// <summary>The id of the boot in which the container was created. Only for an engine on the machine of the node.</summary>
    public const string Boot = "swarm.owner.boot";

    /// <summary>The paths of the unnamed volumes whose files nobody needs, one in each line. A star means all.</summary>
    public const string TemporaryVolumes = "swarm.owner.temporary-volumes";

    public const string Task = "com.docker.swarm.task";
    public const string TaskId = "com.docker.swarm.task.id";
    public const string TaskName = "com.docker.swarm.task.name";
    public const string NodeId = "com.docker.swarm.node.id";
    public const string ServiceId = "com.docker.swarm.service.id";
    public const string ServiceName = "com.docker.swarm.service.name";

    /// <summary>Combines the labels of the specification, the task and the system. Later ones override earlier ones.</summary>
    public static SortedDictionary<string, string> Of(ClusterTask task, ContainerSpec spec, string ownerNodeId, string driver)
    {
        var labels = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach ((string key, string value) in spec.Labels)
        {
            labels[key] = value;
        }

        foreach ((string key, string value) in task.Annotations?.Labels ?? [])
        {
            labels[key] = value;
        }

        labels[Task] = "";
        labels[TaskId] = task.Id;
        labels[TaskName] = ObjectNaming.GetName(task);
        labels[NodeId] = task.NodeId;
        labels[ServiceId] = task.ServiceId;
        labels[ServiceName] = task.ServiceAnnotations?.Name ?? "";
        labels[Owner] = ownerNodeId;
        if (driver.Length > 0)
        {
            labels[Driver] = driver;
        }

        return labels;
    }
}
