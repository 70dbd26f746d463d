// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Runtime.Docker.Containers;

/// <summary>The labels that identify a container's task and the node that created it.</summary>
internal static class ContainerLabels
{
    /// <summary>
    /// The ID of the node that created the container. This label is specific to this project. A node only manages containers labeled with
    /// its current ID or a former one (see <see cref="Driver"/>), although it may disconnect and reconnect others on its networks.
    /// </summary>
    public const string Owner = "swarm.owner.node.id";

    /// <summary>
    /// The node's network driver. Unlike the node ID, it stays the same when the node rejoins a cluster, so it identifies the node's
    /// leftover containers.
    /// </summary>
    public const string Driver = "swarm.owner.driver";

    /// <summary>The host's boot ID when the container was created. Set only for a local engine.</summary>
    public const string Boot = "swarm.owner.boot";

    /// <summary>The paths of anonymous volumes whose contents can be discarded, one per line, or <c>*</c> for all.</summary>
    public const string TemporaryVolumes = "swarm.owner.temporary-volumes";

    /// <summary>Present if the secrets and configs are copied into the container instead of mounted.</summary>
    public const string CopiedFiles = "swarm.owner.copied-files";

    /// <summary>On a run or a sandbox, how many seconds after it has stopped any node may remove it.</summary>
    public const string Lease = "swarm.owner.lease";

    /// <summary>On a run or a sandbox, its image's fingerprint, a space, and the digest that it was pulled by, if any.</summary>
    public const string Image = "swarm.owner.image";

    /// <summary>Present on a gVisor workspace that was created without an overlay.</summary>
    public const string KeepsRoot = "swarm.owner.keeps-root";

    /// <summary>The value of <see cref="Lease"/> on a workspace.</summary>
    public const string NoLease = "never";

    public const string Task = "com.docker.swarm.task";
    public const string TaskId = "com.docker.swarm.task.id";
    public const string TaskName = "com.docker.swarm.task.name";
    public const string NodeId = "com.docker.swarm.node.id";
    public const string ServiceId = "com.docker.swarm.service.id";
    public const string ServiceName = "com.docker.swarm.service.name";

    /// <summary>Gets whether a container holds a workspace's files. Earlier versions gave those a lease beyond the maximum.</summary>
    public static bool IsWorkspace(IDictionary<string, string>? labels) =>
        labels is not null
        && labels.TryGetValue(Lease, out string? lease)
        && !(uint.TryParse(lease, out uint seconds) && seconds <= TaskSettings.MaxTimeout.TotalSeconds);

    /// <summary>Merges spec, task and system labels, in increasing order of precedence.</summary>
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
