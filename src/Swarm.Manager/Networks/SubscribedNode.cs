// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Store;
using ItemKind = Swarm.Api.Ext.NetworkChange.ItemOneofCase;

namespace Swarm.Manager;

/// <summary>
/// Tracks a node subscribed to network updates and the items it has yet to receive. Changes only mark items dirty, and messages are built
/// from the latest state, so a slow node's backlog is at most one entry per item. Not thread-safe.
/// </summary>
/// <param name="id">The node ID.</param>
/// <param name="stream">The stream ID, or 0 if the node has not connected yet.</param>
internal sealed class SubscribedNode(string id, long stream)
{
    private readonly InsertionOrderSet<NetworkItemKey> _marked = new();

    // Networks not yet fully sent. Together with _lastSent, this is a cursor over the initial snapshot, so its items need not be marked
    // dirty.
    private readonly Queue<string> _unsentNetworks = new();
    private readonly HashSet<NetworkItemKey> _drainingInFlight = [];
    private NetworkItemKey _lastSent;
    private bool _isLastComplete;

    public string Id => id;

    /// <summary>The stream ID, or 0 if the node is not connected.</summary>
    public long Stream => stream;

    /// <summary>Whether the node is a reserved worker, which is not told about attachable networks that it doesn't use.</summary>
    public bool IsReserved { get; init; }

    /// <summary>The IDs of the networks on which the node has an address.</summary>
    public SortedSet<string> Networks { get; } = new(StringComparer.Ordinal);

    /// <summary>The sequence number of the last message.</summary>
    public ulong Number { get; private set; }

    /// <summary>When the last message was sent.</summary>
    public DateTimeOffset LastSent { get; private set; }

    /// <summary>True while the node is applying a message.</summary>
    public bool IsBusy { get; private set; }

    /// <summary>True once the node has applied its initial snapshot.</summary>
    public bool HasState { get; private set; }

    /// <summary>True if the last message could not hold all changes, in which case the next is sent without delay.</summary>
    public bool HasMoreToSend => Number > 0 && !_isLastComplete;

    /// <summary>The number of items that may have changed.</summary>
    public int MarkedCount => _marked.Count;

    /// <summary>Marks an item dirty for this node.</summary>
    public void Mark(NetworkItemKey key) => _marked.Add(key);

    /// <summary>Queues the initial snapshot of all items on the node's networks.</summary>
    public void StartState()
    {
        foreach (string network in Networks)
        {
            _unsentNetworks.Enqueue(network);
        }
    }

    /// <summary>Checks whether the node knows that a task is draining and has stopped sending it new connections.</summary>
    public bool HasApplied(NetworkItemKey drainingTask) =>
        HasState && !_marked.Contains(drainingTask) && !_drainingInFlight.Contains(drainingTask);

    /// <summary>Builds the next message. Items that do not fit stay dirty.</summary>
    /// <param name="content">The item index.</param>
    /// <param name="view">The latest state.</param>
    /// <param name="drains">The draining tasks.</param>
    /// <param name="maxBytes">The size limit for the changes, in bytes. The first change is included regardless of size.</param>
    public EncodedNetworkChanges TakeMessage(
        NetworkItemIndex content,
        IStoreReader view,
        TaskDrains drains,
        int maxBytes,
        DateTimeOffset now
    )
    {
        var page = new Page(maxBytes);
        TakeState(content, drains, page);
        _marked.RemoveWhere(key => page.HasSpace && page.TryAdd(Encode(key, content, view, drains)));
        _isLastComplete = _unsentNetworks.Count == 0 && _marked.Count == 0;
        IsBusy = true;
        LastSent = now;
        var message = new EncodedNetworkChanges { Number = ++Number, IsComplete = _isLastComplete };
        message.Changes.AddRange(page.Changes);
        return message;
    }

    /// <summary>Records that the node has applied the last message.</summary>
    public void OnApplied()
    {
        IsBusy = false;
        HasState |= _isLastComplete;
        _drainingInFlight.Clear();
    }

    private void TakeState(NetworkItemIndex content, TaskDrains drains, Page page)
    {
        while (page.HasSpace && _unsentNetworks.TryPeek(out string? network))
        {
            foreach (NetworkItemKey key in content.Find(network, _lastSent))
            {
                // An item on several of this node's networks is sent only with the first.
                if (
                    content.Get(key) is { } item
                    && item.Networks.FirstOrDefault(Networks.Contains) == network
                    && !page.TryAdd(Encode(key, item, drains))
                )
                {
                    return;
                }

                _lastSent = key;
            }

            _unsentNetworks.Dequeue();
            _lastSent = default;
        }
    }

    private ByteString Encode(NetworkItemKey key, NetworkItemIndex content, IStoreReader view, TaskDrains drains)
    {
        if (key.Kind == ItemKind.Network)
        {
            return EncodeNetwork(key, view);
        }

        if (content.Get(key) is { } item && item.Networks.Any(Networks.Contains))
        {
            return Encode(key, item, drains);
        }

        return NetworkItem.EncodeRemoval(key);
    }

    private ByteString Encode(NetworkItemKey key, NetworkItem item, TaskDrains drains)
    {
        if (!item.IsDraining)
        {
            return item.Encode(Networks);
        }

        _drainingInFlight.Add(key);
        return item.TaskNodeId == id && drains.IsDrained(key.Id) ? item.EncodeDrained(Networks) : item.Encode(Networks);
    }

    private ByteString EncodeNetwork(NetworkItemKey key, IStoreReader view)
    {
        NetworkAttachment? attachment = view.Get<Node>(id)
            ?.Attachments.FirstOrDefault(a => NetworkItems.HasAddresses(a) && a.Network.Id == key.Id);
        Network? network = view.Get<Network>(key.Id) ?? attachment?.Network;
        if (network is null || (attachment is null && (IsReserved || !NetworkItems.IsOffered(network))))
        {
            return NetworkItem.EncodeRemoval(key);
        }

        var item = new NodeNetwork { Network = network };
        item.BalancerAddresses.AddRange(attachment?.Addresses ?? []);
        return new NetworkChange { Network = item }.ToByteString();
    }

    private sealed class Page(int maxBytes)
    {
        // The maximum size of a change's protobuf tag and length prefix.
        private const int ChangeOverhead = 6;

        private int _bytes;

        public List<ByteString> Changes { get; } = [];

        public bool HasSpace { get; private set; } = true;

        public bool TryAdd(ByteString change)
        {
            if (Changes.Count > 0 && _bytes + change.Length + ChangeOverhead > maxBytes)
            {
                HasSpace = false;
                return false;
            }

            Changes.Add(change);
            _bytes += change.Length + ChangeOverhead;
            return true;
        }
    }
}
