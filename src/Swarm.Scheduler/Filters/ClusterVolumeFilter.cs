// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;

namespace Swarm.Scheduler;

/// <summary>Accepts nodes where all of the task's cluster volumes are available.</summary>
/// <remarks>
/// A volume's access mode limits which nodes and tasks can use it concurrently. The scheduler records the selected volumes in the task,
/// which holds them until it has stopped.
/// </remarks>
internal sealed class ClusterVolumeFilter : IFilterPlugin
{
    internal const string PluginName = "cluster-volumes";

    /// <inheritdoc/>
    public string Name => PluginName;

    /// <inheritdoc/>
    /// <remarks>The scheduler also retries pending tasks when another task releases a volume.</remarks>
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

    // Most volume updates only change per-node status, which cannot unblock a pending task.
    private static bool HaveSameUse(Volume old, Volume now) =>
        old.Spec?.Availability == now.Spec?.Availability && Equals(old.VolumeInfo, now.VolumeInfo);
}
