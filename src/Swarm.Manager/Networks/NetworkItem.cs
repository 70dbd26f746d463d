// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.Collections;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using ItemKind = Swarm.Api.Ext.NetworkChange.ItemOneofCase;
using State = Swarm.Api.Ext.NetworkTask.Types.State;

namespace Swarm.Manager;

/// <summary>
/// A task, service or node in the form sent to other nodes. Recipients see only addresses on networks they belong to, and those with the
/// same networks share the encoded bytes. Not thread-safe.
/// </summary>
internal sealed class NetworkItem
{
    private readonly NetworkChange _content;

    // Cached encodings, keyed by the IDs of the networks that the recipient shares with the item.
    private readonly Dictionary<string, ByteString> _partial = new(StringComparer.Ordinal);
    private ByteString? _complete;

    /// <summary>Creates an item.</summary>
    /// <param name="content">The item with all its addresses. Do not modify it afterward.</param>
    public NetworkItem(NetworkChange content)
    {
        _content = content;
        Networks = [.. AddressesOf(content).Select(static a => a.NetworkId).Distinct().Order(StringComparer.Ordinal)];
    }

    /// <summary>The sorted IDs of the networks on which the item has addresses.</summary>
    public IReadOnlyList<string> Networks { get; }

    /// <summary>The ID of the node running the task, or empty if the item is not a task.</summary>
    public string TaskNodeId => _content.Task?.NodeId ?? "";

    /// <summary>True for a task that is about to stop and must not receive new connections.</summary>
    public bool IsDraining => _content.Task?.State == State.Draining;

    public static ByteString EncodeRemoval(NetworkItemKey key)
    {
        var change = new NetworkChange { IsRemoved = true };
        switch (key.Kind)
        {
            case ItemKind.Network:
                change.Network = new NodeNetwork { Network = new Network { Id = key.Id } };
                break;
            case ItemKind.Host:
                change.Host = new NetworkHost { Id = key.Id };
                break;
            case ItemKind.Task:
                change.Task = new NetworkTask { Id = key.Id };
                break;
            default:
                change.Service = new NetworkService { Id = key.Id };
                break;
        }

        return change.ToByteString();
    }

    /// <summary>Checks whether another version of the item has identical content.</summary>
    public bool HasSameContent(NetworkItem other) => _content.Equals(other._content);

    /// <summary>Encodes the item for a node.</summary>
    public ByteString Encode(IReadOnlySet<string> networks)
    {
        if (Networks.All(networks.Contains))
        {
            return _complete ??= _content.ToByteString();
        }

        string shared = string.Join(',', Networks.Where(networks.Contains));
        if (!_partial.TryGetValue(shared, out ByteString? encoded))
        {
            encoded = Select(networks).ToByteString();
            _partial.Add(shared, encoded);
        }

        return encoded;
    }

    /// <summary>
    /// Encodes a task as drained, telling the node that runs it that other nodes have stopped sending it new connections.
    /// </summary>
    public ByteString EncodeDrained(IReadOnlySet<string> networks)
    {
        NetworkChange change = Select(networks);
        change.Task.State = State.Drained;
        return change.ToByteString();
    }

    private static RepeatedField<NetworkAddresses> AddressesOf(NetworkChange change) =>
        change.ItemCase switch
        {
            ItemKind.Host => change.Host.Balancers,
            ItemKind.Task => change.Task.Networks,
            _ => change.Service.VirtualAddresses,
        };

    private NetworkChange Select(IReadOnlySet<string> networks)
    {
        NetworkChange selected = _content.Clone();
        RepeatedField<NetworkAddresses> addresses = AddressesOf(selected);
        for (int i = addresses.Count - 1; i >= 0; i--)
        {
            if (!networks.Contains(addresses[i].NetworkId))
            {
                addresses.RemoveAt(i);
            }
        }

        return selected;
    }
}

/// <summary>Identifies an item in the network state sent to nodes.</summary>
/// <param name="Kind">The kind: network, node, task or service.</param>
/// <param name="Id">The object ID.</param>
internal readonly record struct NetworkItemKey(ItemKind Kind, string Id) : IComparable<NetworkItemKey>
{
    public int CompareTo(NetworkItemKey other)
    {
        int byKind = ((int)Kind).CompareTo((int)other.Kind);
        return byKind != 0 ? byKind : string.CompareOrdinal(Id, other.Id);
    }
}
