// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>
/// Keeps the tasks of one overlay network on one kind of worker: on Docker Engines in swarm mode, or on nodes of this project. Their networks
/// are not connected, unless a node takes part in the gossip protocol of the engines. The first task of a network decides.
/// </summary>
/// <remarks>
/// Published ports do not count: each kind of worker forwards connections to its own tasks. Networks of a single node do not count either.
/// </remarks>
internal sealed class NetworkReachFilter : IFilterPlugin
{
    internal const string PluginName = "network-reach";

    /// <inheritdoc/>
    public string Name => PluginName;

    /// <inheritdoc/>
    /// <remarks>The scheduler also tries the tasks again when the last task has left a network.</remarks>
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
                    ? $"the tasks of network {name} do not run on Docker's workers"
                    : $"the tasks of network {name} run on Docker's workers";
            }
        }

        return null;
    }

    /// <inheritdoc/>
    public string Explain(PlacementContext context, string reason, int nodes) =>
        nodes == 1 ? reason + ": 1 node cannot reach them" : $"{reason}: {nodes} nodes cannot reach them";
}
