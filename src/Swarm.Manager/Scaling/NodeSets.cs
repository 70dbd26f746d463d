// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The ids of the nodes that are DOWN, and of the other nodes. All services that scale share them. The sets never change. Not thread-safe.</summary>
internal sealed class NodeSets
{
    private ulong? _index;

    /// <summary>Gets the nodes that are not DOWN.</summary>
    public HashSet<string> Up { get; } = new(StringComparer.Ordinal);

    public HashSet<string> Down { get; } = new(StringComparer.Ordinal);

    /// <summary>Gets the sets for a committed state. Reads the nodes only once for each state.</summary>
    /// <returns>This object if the sets are the same. So a caller can keep the results that it has computed from them.</returns>
    public NodeSets Update(IStoreReader state)
    {
        if (_index == state.Index)
        {
            return this;
        }

        var next = new NodeSets();
        foreach (Node node in state.All<Node>())
        {
            (node.Status?.State == NodeStatus.Types.State.Down ? next.Down : next.Up).Add(node.Id);
        }

        NodeSets current = Up.SetEquals(next.Up) && Down.SetEquals(next.Down) ? this : next;
        current._index = state.Index;
        return current;
    }
}
