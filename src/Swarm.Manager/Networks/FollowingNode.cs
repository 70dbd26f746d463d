// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Store;
using ItemKind = Swarm.Api.Ext.NetworkChange.ItemOneofCase;

namespace Swarm.Manager;

/// <summary>
/// A node that follows the content of its networks, and the items that it must still receive. A change only marks an item. The message is
/// created from the latest state. So a slow node needs at most one mark per item, regardless of the number of changes. Not thread-safe.
/// </summary>
/// <param name="id">The id of the node.</param>
/// <param name="stream">The number of its stream. 0 if the node must still connect.</param>
internal sealed class FollowingNode(string id, long stream)
{
    private readonly InsertionOrderSet<NetworkItemKey> _marked = new();

    // The networks whose items are not sent completely yet, and the last item of the first of them that was sent. So the first state needs
    // no marks.
    private readonly Queue<string> _unsentNetworks = new();
    private readonly HashSet<NetworkItemKey> _drainingInFlight = [];
    private NetworkItemKey _lastSent;
    private bool _isLastComplete;

    public string Id => id;

    /// <summary>The number of the stream. 0 if the node is not connected.</summary>
    public long Stream => stream;

    /// <summary>The ids of the networks in which the node has an address.</summary>
    public SortedSet<string> Networks { get; } = new(StringComparer.Ordinal);

    /// <summary>The number of the last message.</summary>
    public ulong Number { get; private set; }

    /// <summary>The time of the last message.</summary>
    public DateTimeOffset LastSent { get; private set; }

    /// <summary>True while the node applies a message.</summary>
    public bool IsBusy { get; private set; }

    /// <summary>True after the node has applied the complete state for the first time.</summary>
    public bool HasState { get; private set; }

    /// <summary>True if the last message did not contain all changes. The next message is then sent without a delay.</summary>
    public bool HasMoreToSend => Number > 0 && !_isLastComplete;

    /// <summary>The number of items that may have changed.</summary>
    public int MarkedCount => _marked.Count;

    /// <summary>Marks an item, because it may have changed for this node.</summary>
    public void Mark(NetworkItemKey key) => _marked.Add(key);

    /// <summary>Prepares the first message, which starts with all items in the networks of the node.</summary>
    public void StartState()
    {
        foreach (string network in Networks)
        {
            _unsentNetworks.Enqueue(network);
        }
    }

    /// <summary>
    /// Checks whether the node knows that a task will stop. Then it sends no new connections to the task.
    /// </summary>
    public bool HasApplied(NetworkItemKey drainingTask) =>
        HasState && !_marked.Contains(drainingTask) && !_drainingInFlight.Contains(drainingTask);

    /// <summary>Creates the next message. Items that do not fit into it stay marked.</summary>
    /// <param name="content">All items.</param>
    /// <param name="view">The latest state.</param>
    /// <param name="drains">The tasks that will stop.</param>
    /// <param name="maxBytes">The maximum size of the changes in bytes. The message contains at least one change, if there is any.</param>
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

    /// <summary>The node has applied the last message.</summary>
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
                // An item in several networks of this node is sent with the first of them.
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
        if (network is null || (attachment is null && !NetworkItems.IsOffered(network)))
        {
            return NetworkItem.EncodeRemoval(key);
        }

        var item = new NodeNetwork { Network = network };
        item.BalancerAddresses.AddRange(attachment?.Addresses ?? []);
        return new NetworkChange { Network = item }.ToByteString();
    }

    private sealed class Page(int maxBytes)
    {
        // The maximum size of the tag and the length of one change.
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
