// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>Accepts nodes that are READY and ACTIVE. Each scheduler runs this filter first.</summary>
internal sealed class ReadyFilter : IFilterPlugin
{
    /// <summary>The reason for a rejection.</summary>
    public const string Reason = "not available for new tasks";

    public string Name => "ready";

    public IReadOnlyList<QueueingHint> QueueingHints { get; } = [QueueingHint.ForNodes(NodeChangeKinds.Readiness)];

    public string? Filter(PlacementContext context, NodeInfo node) => node.IsReady ? null : Reason;

    public string Explain(PlacementContext context, string reason, int nodes) =>
        nodes == 1 ? $"1 node {reason}" : $"{nodes} nodes {reason}";
}
