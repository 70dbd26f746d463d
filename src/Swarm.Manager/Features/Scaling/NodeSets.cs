// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Manager;

/// <summary>Node IDs partitioned by whether the node is DOWN. Shared by all autoscaled services. Not thread-safe.</summary>
internal sealed class NodeSets
{
    /// <summary>Gets the nodes that are not DOWN.</summary>
    public HashSet<string> Up { get; } = new(StringComparer.Ordinal);

    public HashSet<string> Down { get; } = new(StringComparer.Ordinal);

    /// <summary>Stores the state of a node.</summary>
    /// <param name="nodeId">The node ID.</param>
    /// <param name="node">The node, or null if it was removed.</param>
    /// <returns>
    /// True if either set changed, in which case the caller must call <see cref="LoadTable.OnNodeChanged"/> on each table.
    /// </returns>
    public bool Set(string nodeId, Node? node)
    {
        if (node is null)
        {
            return Up.Remove(nodeId) || Down.Remove(nodeId);
        }

        bool isDown = node.Status?.State == NodeStatus.Types.State.Down;
        (isDown ? Up : Down).Remove(nodeId);
        return (isDown ? Down : Up).Add(nodeId);
    }
}
