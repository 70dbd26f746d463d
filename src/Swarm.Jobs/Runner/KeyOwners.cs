// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Swarm.Api.Ext;
using OwnerNode = Swarm.Api.Ext.ClaimChanges.Types.OwnerNode;

namespace Swarm.Jobs;

/// <summary>The local copy of the owners of all keys. One mailbox writes it, and any thread can call <see cref="Find"/>.</summary>
internal sealed class KeyOwners
{
    private readonly Dictionary<string, OwnerNode> _nodes = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, (OwnerNode Node, int Stream)> _owners = new(StringComparer.Ordinal);
    private int _stream;

    public OwnerNode? Find(string claimId) => _owners.GetValueOrDefault(claimId).Node;

    // The old owners stay until the new stream is complete.
    public void OnStreamOpened()
    {
        _stream++;
        _nodes.Clear();
    }

    public void Clear() => _owners.Clear();

    public void Apply(ClaimChanges changes)
    {
        foreach (OwnerNode node in changes.Nodes)
        {
            // All keys of a node share one object.
            if (!_nodes.TryAdd(node.NodeId, node))
            {
                OwnerNode known = _nodes[node.NodeId];
                known.Hostname = node.Hostname;
                known.Address = node.Address;
                known.Web = node.Web;
            }
        }

        foreach (ClaimChanges.Types.Owner owner in changes.Owners)
        {
            if (_nodes.TryGetValue(owner.NodeId, out OwnerNode? node))
            {
                _owners[owner.ClaimId] = (node, _stream);
            }
            else
            {
                _owners.TryRemove(owner.ClaimId, out _);
            }
        }

        if (changes.IsComplete)
        {
            foreach ((string id, _) in _owners.Where(owner => owner.Value.Stream != _stream))
            {
                _owners.TryRemove(id, out _);
            }
        }
    }
}
