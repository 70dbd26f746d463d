// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Manager;

/// <summary>The ids of the nodes that are DOWN, and of the other nodes. All services that scale share them. Not thread-safe.</summary>
internal sealed class NodeSets
{
    /// <summary>Gets the nodes that are not DOWN.</summary>
    public HashSet<string> Up { get; } = new(StringComparer.Ordinal);

    public HashSet<string> Down { get; } = new(StringComparer.Ordinal);

    /// <summary>Stores the state of a node.</summary>
    /// <param name="nodeId">The id of the node.</param>
    /// <param name="node">The node. Null if it was removed.</param>
    /// <returns>True if a set has changed. Then call <see cref="LoadTable.OnNodeChanged"/> for each table.</returns>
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
