// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>
/// Accepts nodes that are READY and ACTIVE and, for container tasks, whose engine has free disk space. This filter always runs first.
/// </summary>
internal sealed class ReadyFilter : IFilterPlugin, ISharedFilter
{
    /// <summary>The reason for a rejection.</summary>
    public const string Reason = "not available for new tasks";

    /// <summary>The reason for a node that has not connected to this leader yet.</summary>
    public const string Connecting = "still connecting";

    private const string EngineIsFull = "with no space left on device in the Docker Engine";

    public string Name => "ready";

    public IReadOnlyList<QueueingHint> QueueingHints { get; } = [QueueingHint.ForNodes(NodeChangeKinds.Readiness)];

    public string? Filter(PlacementContext context, NodeInfo node)
    {
        if (!node.IsReady)
        {
            return Reason;
        }

        return node.IsEngineFull && context.Task.Spec?.Container is not null ? EngineIsFull : null;
    }

    public string Explain(PlacementContext context, string reason, int nodes) =>
        nodes == 1 ? $"1 node {reason}" : $"{nodes} nodes {reason}";

    bool ISharedFilter.HaveSameNeeds(PlacementContext a, PlacementContext b) =>
        (a.Task.Spec?.Container is null) == (b.Task.Spec?.Container is null);
}
