// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Swarm.Api.Ext;
using OwnerNode = Swarm.Api.Ext.ClaimChanges.Types.OwnerNode;

namespace Swarm.Jobs;

/// <summary>
/// A local cache of which node owns each key. Written by a single mailbox; <see cref="Find"/> can be called from any thread.
/// </summary>
internal sealed class KeyOwners
{
    private readonly Dictionary<string, OwnerNode> _nodes = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, (OwnerNode Node, int Stream)> _owners = new(StringComparer.Ordinal);
    private int _stream;

    public OwnerNode? Find(string claimId) => _owners.GetValueOrDefault(claimId).Node;

    // Keep the old owners until the new stream has delivered a full snapshot.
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
            // Update in place, because all of a node's keys share this object.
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
