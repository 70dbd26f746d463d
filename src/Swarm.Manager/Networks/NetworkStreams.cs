// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;
using ItemKind = Swarm.Api.Ext.NetworkChange.ItemOneofCase;

namespace Swarm.Manager;

/// <summary>
/// Manages the streams that send network state to nodes. A change marks an item dirty for the nodes on its networks, and
/// <see cref="Flush(IStoreReader, DateTimeOffset)"/> sends its latest state. Each node has at most one message in flight. Deterministic,
/// with no clock or I/O. Not thread-safe.
/// </summary>
/// <param name="options">The validated options.</param>
/// <param name="content">The item index, which the caller updates before reporting a change.</param>
internal sealed class NetworkStreams(NetworkStreamOptions options, NetworkItemIndex content)
{
    private static readonly Comparer<SubscribedNode> ById = Comparer<SubscribedNode>.Create(
        static (a, b) => string.CompareOrdinal(a.Id, b.Id)
    );

    // Nodes that are connected or expected to connect.
    private readonly SortedDictionary<string, SubscribedNode> _nodes = new(StringComparer.Ordinal);
    private readonly Dictionary<long, SubscribedNode> _byStream = [];
    private readonly Dictionary<string, SortedSet<SubscribedNode>> _byNetwork = new(StringComparer.Ordinal);
    private readonly TaskDrains _drains = new();

    // Keyed by node ID. Holds a connected node's next send time, or a disconnected node's reconnect deadline.
    private readonly TimerQueue<string> _timers = new();
    private readonly InsertionOrderSet<string> _markedNodes = new();

    /// <summary>Gets the time when <see cref="OnTimer"/> is next due, or null if no timer is set.</summary>
    public DateTimeOffset? NextTimer => _timers.Next;

    /// <summary>The number of open streams.</summary>
    public int Count => _byStream.Count;

    /// <summary>The number of changes that were sent to nodes.</summary>
    public long ChangesSent { get; private set; }

    public MachineOutputs Outputs { get; } = new();

    /// <summary>Tracks a node that is expected to connect, since until then it may still send new connections to draining tasks.</summary>
    public void Expect(Node node, DateTimeOffset now)
    {
        if (node.Status?.State != Api.NodeStatus.Types.State.Down)
        {
            Add(new SubscribedNode(node.Id, stream: 0), GetNetworks(node));
            _timers.Set(node.Id, now + options.NodeConnectTimeout);
        }
    }

    /// <summary>Opens a node's stream, replacing any previous one, and sends a full snapshot.</summary>
    public void Open(long number, Node node, IStoreReader view, DateTimeOffset now)
    {
        Disconnect(node.Id, LeaderErrors.MustDisconnect());
        var opened = new SubscribedNode(node.Id, number) { IsReserved = node.IsReservedWorker() };
        Add(opened, GetNetworks(node));
        _byStream.Add(number, opened);
        IEnumerable<Network> offered = opened.IsReserved ? [] : view.All<Network>().Where(NetworkItems.IsOffered);
        foreach (string network in opened.Networks.Union(offered.Select(static n => n.Id)))
        {
            opened.Mark(new NetworkItemKey(ItemKind.Network, network));
        }

        opened.StartState();
        Flush(opened, view, now);
    }

    /// <summary>Closes the stream of a node that is not expected to reconnect soon.</summary>
    public void Close(string nodeId, SwarmException error)
    {
        Disconnect(nodeId, error);
        CheckDrainsThatWaitFor(nodeId);
    }

    /// <summary>Closes all streams and clears the state.</summary>
    public void CloseAll(SwarmException error)
    {
        _drains.Clear();
        foreach (string nodeId in _nodes.Keys.ToList())
        {
            Disconnect(nodeId, error);
        }
    }

    /// <summary>Handles a closed stream by giving its node time to reconnect. Unknown streams are ignored.</summary>
    public void OnStreamClosed(long number, DateTimeOffset now)
    {
        if (_byStream.Remove(number, out SubscribedNode? node))
        {
            string[] networks = [.. node.Networks];
            Remove(node);
            Add(new SubscribedNode(node.Id, stream: 0), networks);
            _timers.Set(node.Id, now + options.NodeConnectTimeout);
        }
    }

    /// <summary>Handles a node's acknowledgment that it has applied a message.</summary>
    /// <param name="number">The stream ID.</param>
    /// <param name="applied">The message's sequence number.</param>
    /// <param name="view">The latest state.</param>
    public void OnApplied(long number, ulong applied, IStoreReader view, DateTimeOffset now)
    {
        if (_byStream.TryGetValue(number, out SubscribedNode? node) && node.IsBusy && applied == node.Number)
        {
            node.OnApplied();
            _markedNodes.Add(node.Id);
            CheckDrainsThatWaitFor(node.Id, node);
            Flush(view, now);
        }
    }

    /// <summary>Queues a changed item for the affected nodes.</summary>
    /// <param name="key">The item's key.</param>
    /// <param name="networks">The networks whose nodes must receive the change.</param>
    public void OnItemChanged(NetworkItemKey key, IReadOnlyList<string> networks)
    {
        // At the start of a leadership term, all items are new, but no node is connected yet.
        IEnumerable<SubscribedNode> receivers = _byStream.Count == 0 ? [] : networks.SelectMany(GetNodesIn);
        foreach (SubscribedNode node in receivers)
        {
            Mark(node, key);
        }

        if (key.Kind != ItemKind.Task)
        {
            return;
        }

        if (content.Get(key) is not { IsDraining: true } task)
        {
            _drains.Remove(key.Id);
        }
        else if (!_drains.Contains(key.Id))
        {
            CheckDrain(key, task);
        }
    }

    /// <summary>Queues a changed network for the nodes that use it, or for all nodes if it is attachable.</summary>
    public void OnNetworkChanged(Network? before, Network? after)
    {
        string id = (after ?? before!).Id;
        bool isForAll = (before is not null && NetworkItems.IsOffered(before)) || (after is not null && NetworkItems.IsOffered(after));
        foreach (SubscribedNode node in isForAll ? _nodes.Values.Where(n => !n.IsReserved || n.Networks.Contains(id)) : GetNodesIn(id))
        {
            Mark(node, new NetworkItemKey(ItemKind.Network, id));
        }
    }

    /// <summary>Handles a change to a node's networks or addresses.</summary>
    public void OnAttachmentsChanged(Node before, Node after)
    {
        if (!_nodes.TryGetValue(after.Id, out SubscribedNode? node))
        {
            return;
        }

        var current = new SortedSet<string>(GetNetworks(after), StringComparer.Ordinal);
        foreach (string network in node.Networks.Union(current).ToList())
        {
            bool isNew = node.Networks.Add(network);
            if (isNew || !current.Contains(network))
            {
                SetMembership(node, network, isMember: isNew);
                Mark(node, new NetworkItemKey(ItemKind.Network, network));
                foreach (NetworkItemKey key in content.Find(network))
                {
                    Mark(node, key);
                }
            }
            else if (!GetAddresses(before, network).SequenceEqual(GetAddresses(after, network)))
            {
                Mark(node, new NetworkItemKey(ItemKind.Network, network));
            }
        }
    }

    /// <summary>Sends pending changes, or schedules them for later.</summary>
    public void Flush(IStoreReader view, DateTimeOffset now) =>
        _markedNodes.RemoveWhere(nodeId =>
        {
            if (_nodes.TryGetValue(nodeId, out SubscribedNode? node))
            {
                Flush(node, view, now);
            }

            return true;
        });

    /// <summary>Processes all timers that are due.</summary>
    public void OnTimer(IStoreReader view, DateTimeOffset now)
    {
        while (_timers.TryTakeDue(now, out string nodeId))
        {
            SubscribedNode node = _nodes[nodeId];
            if (node.Stream != 0)
            {
                Flush(node, view, now);
            }
            else
            {
                Remove(node);
                CheckDrainsThatWaitFor(nodeId);
            }
        }

        Flush(view, now);
    }

    private static IEnumerable<string> GetNetworks(Node node) =>
        node.Attachments.Where(NetworkItems.HasAddresses).Select(static a => a.Network.Id);

    private static IEnumerable<string> GetAddresses(Node node, string network) =>
        node.Attachments.Where(a => NetworkItems.HasAddresses(a) && a.Network.Id == network).SelectMany(static a => a.Addresses);

    private IEnumerable<SubscribedNode> GetNodesIn(string network) => GetNodesFrom(network, first: null);

    private IEnumerable<SubscribedNode> GetNodesFrom(string network, SubscribedNode? first)
    {
        if (!_byNetwork.TryGetValue(network, out SortedSet<SubscribedNode>? nodes))
        {
            return Enumerable.Empty<SubscribedNode>();
        }

        if (first is null)
        {
            return nodes;
        }

        if (ById.Compare(first, nodes.Max) > 0)
        {
            return Enumerable.Empty<SubscribedNode>();
        }

        return nodes.GetViewBetween(first, nodes.Max);
    }

    private void Mark(SubscribedNode node, NetworkItemKey key)
    {
        if (node.Stream != 0)
        {
            node.Mark(key);
            _markedNodes.Add(node.Id);
        }
    }

    // Sends immediately if the batch delay has elapsed; otherwise, lets more changes accumulate.
    private void Flush(SubscribedNode node, IStoreReader view, DateTimeOffset now)
    {
        if (node.Stream == 0)
        {
            return;
        }

        if (node.MarkedCount > options.MaxPendingItems && node.Number > 0)
        {
            // The node will reconnect and get a snapshot, which needs no per-item tracking.
            Outputs.Close(
                node.Stream,
                new SwarmException(
                    SwarmErrorCode.ResourceExhausted,
                    "the node is applying network changes too slowly and must read its networks again."
                )
            );
            OnStreamClosed(node.Stream, now);
            return;
        }

        bool isUrgent = node.Number == 0 || node.HasMoreToSend;
        if (node.IsBusy || (!isUrgent && node.MarkedCount == 0))
        {
            return;
        }

        DateTimeOffset due = node.LastSent + NetworkStreamOptions.BatchDelay;
        if (!isUrgent && now < due)
        {
            _timers.Set(node.Id, due);
            return;
        }

        _timers.Cancel(node.Id);
        Api.Ext.EncodedNetworkChanges message = node.TakeMessage(content, view, _drains, options.MessageBytes, now);
        ChangesSent += message.Changes.Count;
        Outputs.Send(node.Stream, message);
    }

    private void CheckDrainsThatWaitFor(string nodeId, SubscribedNode? first = null)
    {
        foreach (string taskId in _drains.WaitingFor(nodeId))
        {
            var key = new NetworkItemKey(ItemKind.Task, taskId);
            CheckDrain(key, content.Get(key)!, first);
        }
    }

    // Finds a node that may still send new connections to a task. If there is none, the task's node is notified.
    private void CheckDrain(NetworkItemKey key, NetworkItem task, SubscribedNode? first = null)
    {
        // Nodes often acknowledge in ID order, so resume the search from the one that just did.
        string? Find(SubscribedNode? start) =>
            task
                .Networks.Select(network => GetNodesFrom(network, start).FirstOrDefault(node => !node.HasApplied(key))?.Id)
                .Min(StringComparer.Ordinal);

        string? waitsFor = (first is null ? null : Find(first)) ?? Find(null);
        _drains.Set(key.Id, waitsFor ?? "");
        if (waitsFor is null && _nodes.TryGetValue(task.TaskNodeId, out SubscribedNode? own))
        {
            Mark(own, key);
        }
    }

    private void Disconnect(string nodeId, SwarmException error)
    {
        if (_nodes.TryGetValue(nodeId, out SubscribedNode? node))
        {
            Remove(node);
            if (_byStream.Remove(node.Stream))
            {
                Outputs.Close(node.Stream, error);
            }
        }
    }

    private void Add(SubscribedNode node, IEnumerable<string> networks)
    {
        _nodes.Add(node.Id, node);
        foreach (string network in networks)
        {
            node.Networks.Add(network);
            SetMembership(node, network, isMember: true);
        }
    }

    private void Remove(SubscribedNode node)
    {
        _nodes.Remove(node.Id);
        _timers.Cancel(node.Id);
        foreach (string network in node.Networks.ToList())
        {
            SetMembership(node, network, isMember: false);
        }
    }

    private void SetMembership(SubscribedNode node, string network, bool isMember)
    {
        if (isMember)
        {
            if (!_byNetwork.TryGetValue(network, out SortedSet<SubscribedNode>? nodes))
            {
                nodes = new SortedSet<SubscribedNode>(ById);
                _byNetwork.Add(network, nodes);
            }

            nodes.Add(node);
            return;
        }

        node.Networks.Remove(network);
        SortedSet<SubscribedNode> remaining = _byNetwork[network];
        remaining.Remove(node);
        if (remaining.Count == 0)
        {
            _byNetwork.Remove(network);
        }
    }
}
