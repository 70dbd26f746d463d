// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Scheduler;

/// <summary>Accepts nodes where the task's host ports are free.</summary>
/// <remarks>Ports are tracked through the task's endpoint, so this filter does not need to reserve them.</remarks>
internal sealed class HostPortFilter : IFilterPlugin
{
    /// <inheritdoc/>
    public string Name => "host-ports";

    /// <inheritdoc/>
    public IReadOnlyList<QueueingHint> QueueingHints { get; } = [QueueingHint.ForNodes(NodeChangeKinds.HostPorts)];

    /// <inheritdoc/>
    public string? Filter(PlacementContext context, NodeInfo node)
    {
        ArgumentNullException.ThrowIfNull(context);
        ArgumentNullException.ThrowIfNull(node);
        foreach ((PortConfig.Types.Protocol protocol, uint port) in context.Requirements.HostPorts)
        {
            if (node.IsHostPortTaken(protocol, port))
            {
                return "host-mode port already in use";
            }
        }

        return null;
    }
}
