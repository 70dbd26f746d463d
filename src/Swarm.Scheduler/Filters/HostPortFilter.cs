// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Scheduler;

/// <summary>Accepts nodes on which the host ports of the task are free.</summary>
/// <remarks>The ports are part of the task's endpoint, so this filter does not reserve them.</remarks>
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
