// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>
/// Keeps an overlay network's tasks on one kind of worker: either Docker Engines in swarm mode or native nodes. The two cannot communicate
/// unless the native node joins Docker's gossip protocol. The first task placed on a network determines the kind.
/// </summary>
/// <remarks>
/// Node-local networks are exempt, as are published ports, because each kind of worker routes connections to its own tasks.
/// </remarks>
internal sealed class NetworkReachFilter : IFilterPlugin
{
    internal const string PluginName = "network-reach";

    /// <inheritdoc/>
    public string Name => PluginName;

    /// <inheritdoc/>
    /// <remarks>The scheduler also retries pending tasks when the last task leaves a network.</remarks>
    public IReadOnlyList<QueueingHint> QueueingHints { get; } =
    [QueueingHint.ForNodes(NodeChangeKinds.Plugins | NodeChangeKinds.Attributes)];

    /// <inheritdoc/>
    public string? Filter(PlacementContext context, NodeInfo node)
    {
        ArgumentNullException.ThrowIfNull(context);
        ArgumentNullException.ThrowIfNull(node);
        foreach ((string id, string name) in context.Requirements.Networks)
        {
            if (!node.Networks.CanReach(id, node.Reach))
            {
                return node.Reach == NetworkReach.DockerEngines
                    ? $"tasks on network {name} do not run on Docker workers"
                    : $"tasks on network {name} run on Docker workers";
            }
        }

        return null;
    }

    /// <inheritdoc/>
    public string Explain(PlacementContext context, string reason, int nodes) =>
        nodes == 1 ? reason + ": 1 node cannot reach them" : $"{reason}: {nodes} nodes cannot reach them";
}
