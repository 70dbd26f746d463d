// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;

namespace Swarm.Scheduler;

/// <summary>Accepts nodes on which all cluster volumes of the task are available.</summary>
/// <remarks>
/// The access mode of a volume limits the nodes and the tasks that can use it at the same time. A task uses its volumes until its work has
/// ended. The scheduler stores the selected volumes in the task.
/// </remarks>
internal sealed class ClusterVolumeFilter : IFilterPlugin
{
    internal const string PluginName = "cluster-volumes";

    /// <inheritdoc/>
    public string Name => PluginName;

    /// <inheritdoc/>
    /// <remarks>The scheduler also tries the tasks again when another task has released a volume.</remarks>
    public IReadOnlyList<QueueingHint> QueueingHints { get; } =
    [
        QueueingHint.ForNodes(NodeChangeKinds.Plugins),
        QueueingHint.For<Volume>(static (_, old, now) => now is not null && (old is null || !HaveSameUse(old, now))),
    ];

    /// <inheritdoc/>
    public string? Filter(PlacementContext context, NodeInfo node)
    {
        ArgumentNullException.ThrowIfNull(context);
        ArgumentNullException.ThrowIfNull(node);
        if (context.Requirements.Volumes.Length == 0)
        {
            return null;
        }

        node.Volumes.Select(context.Requirements.Volumes, node.Node, out string? reason);
        return reason;
    }

    /// <inheritdoc/>
    public string Explain(PlacementContext context, string reason, int nodes) =>
        nodes == 1 ? reason + " (1 node)" : $"{reason} ({nodes} nodes)";

    // Most changes of a volume are about its status on nodes. They do not help a waiting task.
    private static bool HaveSameUse(Volume old, Volume now) =>
        old.Spec?.Availability == now.Spec?.Availability && Equals(old.VolumeInfo, now.VolumeInfo);
}
