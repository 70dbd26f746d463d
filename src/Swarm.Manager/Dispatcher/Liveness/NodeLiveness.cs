// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using Phase = Swarm.Api.Ext.ServedNodeChange.Types.Phase;
using State = Swarm.Api.NodeStatus.Types.State;

namespace Swarm.Manager;

/// <summary>
/// Knows on the leader which manager serves each node, and decides the status of all nodes. It belongs to one leadership term.
/// Deterministic state machine without clock or I/O. Not thread-safe.
/// </summary>
/// <remarks>
/// Somebody waits for each node that is not DOWN: the manager that serves it waits for heartbeats, otherwise <see cref="AbsentNodeTimers"/> waits
/// for a connection. Each follower reports on one stream, its <i>link</i>. The sessions of the leader have a link without a stream.
/// </remarks>
internal sealed class NodeLiveness
{
    /// <summary>The number of the link with the sessions of this manager. No stream has this number.</summary>
    public const long OwnLink = 0;

    private readonly SortedDictionary<long, Link> _links = [];
    private readonly Dictionary<string, Served> _nodes = new(StringComparer.Ordinal);
    private readonly TimerQueue<long> _silentLinks = new();
    private readonly ClosedConnections _closed = new();
    private readonly DispatcherOutputs _outputs;
    private readonly Heartbeats _heartbeats;
    private readonly AbsentNodeTimers _absentNodes;
    private readonly NodeStatusWrites _statuses;
    private int _connected;

    /// <summary>Starts a leadership term. It writes nothing: all nodes keep their status until they miss their time to connect.</summary>
    public NodeLiveness(
        DispatcherOptions options,
        string managerNodeId,
        Heartbeats heartbeats,
        DispatcherOutputs outputs,
        IStoreReader view,
        DateTimeOffset now
    )
    {
        _outputs = outputs;
        _heartbeats = heartbeats;
        _absentNodes = new AbsentNodeTimers(options, managerNodeId, heartbeats, outputs);
        _statuses = new NodeStatusWrites(options, outputs);
        _links.Add(OwnLink, new Link(managerNodeId));
        foreach (Node node in view.All<Node>())
        {
            _absentNodes.Watch(node, now);
        }
    }

    /// <summary>The time of the next <see cref="OnTimer"/> call. Null if no timer is set.</summary>
    public DateTimeOffset? NextTimer =>
        TimerQueue.Earliest(_absentNodes.NextTimer, _closed.NextTimer, _statuses.NextTimer, _silentLinks.Next);

    /// <summary>How often a node missed its heartbeats without an announced shutdown.</summary>
    public long LostNodes { get; private set; }

    /// <summary>A follower has opened its link.</summary>
    public void OpenLink(long stream, string managerId, DateTimeOffset now)
    {
        _links.Add(stream, new Link(managerId) { LastReport = now });
        _silentLinks.Set(stream, now + _heartbeats.Period);
    }

    /// <summary>Processes a report of a manager. Ignores a link that is closed.</summary>
    /// <returns>The nodes of this manager that have connected to another manager since its last report.</returns>
    public IReadOnlyList<string> OnReport(long number, IEnumerable<ServedNodeChange> changes, IStoreReader view, DateTimeOffset now)
    {
        if (!_links.TryGetValue(number, out Link? link))
        {
            return [];
        }

        link.LastReport = now;
        _silentLinks.Set(number, number == OwnLink ? null : now + _heartbeats.Period);
        foreach (ServedNodeChange change in changes.Where(c => c.Status is not null && view.Get<Node>(c.NodeId) is not null))
        {
            OnChange(link, change, now);
        }

        _statuses.PostNext(view);
        string[] moved = [.. link.Moved];
        link.Moved.Clear();
        return moved;
    }

    /// <summary>A link has ended. Its manager may still run, so its nodes keep their status. Ignores other streams.</summary>
    public void OnStreamClosed(long stream, DateTimeOffset now)
    {
        if (_links.TryGetValue(stream, out Link? link))
        {
            _outputs.Add(new DispatcherOutput.CheckManager(link.ManagerId, RemoveLink(stream, now)));
        }
    }

    /// <summary>The process of a manager has ended. So the connections of its nodes have closed.</summary>
    public void OnManagerEnded(IEnumerable<string> nodeIds, IStoreReader view, DateTimeOffset now)
    {
        foreach (string nodeId in nodeIds.Where(_absentNodes.IsAwaited))
        {
            if (view.Get<Node>(nodeId)?.IsLeaving() == true)
            {
                _absentNodes.Remove(nodeId);
                SetDown(nodeId, hasLeft: true, now);
            }
            else
            {
                _statuses.Add(nodeId, State.Disconnected, StatusText.Create(StatusReason.NodeReconnecting));
                _closed.Add(nodeId, mayHaveEnded: true, now);
            }
        }

        _statuses.PostNext(view);
    }

    /// <summary>The port of the former leader is closed. So its node does not get the extra time for the tasks inside its program.</summary>
    public void OnFormerLeaderEnded(string nodeId, IStoreReader view, DateTimeOffset now)
    {
        if (view.Get<Node>(nodeId) is { Status.State: State.Ready } && _absentNodes.IsAwaited(nodeId))
        {
            _closed.Add(nodeId, mayHaveEnded: true, now);
        }
    }

    /// <summary>Processes a new version of a node.</summary>
    public void OnNodeChanged(Node node, DateTimeOffset now) => _absentNodes.OnNodeChanged(node, now);

    /// <summary>Forgets a node that was removed from the cluster.</summary>
    public void Remove(string nodeId, DateTimeOffset now)
    {
        Forget(nodeId);
        _closed.Remove(nodeId, now);
        _absentNodes.Remove(nodeId);
        _statuses.Remove(nodeId);
    }

    /// <summary>Processes the result of a write. Ignores results of other writes.</summary>
    public void OnPosted(long write, SwarmException? error, IStoreReader view, DateTimeOffset now) =>
        _statuses.OnPosted(write, error, view, now);

    /// <summary>Processes all timers that are due.</summary>
    public void OnTimer(IStoreReader view, DateTimeOffset now)
    {
        foreach (long stream in _silentLinks.TakeDue(now))
        {
            RemoveLink(stream, now);
            _outputs.Close(
                stream,
                new SwarmException(SwarmErrorCode.DeadlineExceeded, "the leader received no report for one heartbeat period")
            );
        }

        foreach (string nodeId in _absentNodes.OnTimer(view, now))
        {
            SetDown(nodeId, view.Get<Node>(nodeId)?.IsLeaving() == true, now);
        }

        foreach (string nodeId in _closed.OnTimer(_connected, now).Where(id => HasWorkInside(view.Get<Node>(id))))
        {
            _statuses.Add(nodeId, State.Disconnected, StatusText.Create(StatusReason.NodeEnded));
        }

        _statuses.OnTimer(view, now);
        _statuses.PostNext(view);
    }

    /// <summary>Closes the links of all followers, because the leadership term has ended.</summary>
    public void CloseLinks()
    {
        foreach (long stream in _links.Keys.Where(static number => number != OwnLink))
        {
            _outputs.Close(stream, LeaderErrors.NotLeader());
        }
    }

    private static bool HasWorkInside(Node? node) =>
        node?.Description?.Engine?.Plugins.Any(static p => p is { Type: RuntimeNames.PluginType, Name: RuntimeNames.InProcess }) == true;

    private void OnChange(Link link, ServedNodeChange change, DateTimeOffset now)
    {
        // The reports of two managers can arrive in any order. If the wrong manager gets the node, the other manager closes its stream. The
        // node then connects again, and so corrects the error. Until then, the node does not count as lost.
        string nodeId = change.NodeId;
        NodeStatus status = change.Status;
        StatusReason reason = status.GetReason();
        bool isConnected = change.Phase == Phase.Connected;
        Served? before = _nodes.GetValueOrDefault(nodeId);
        if (before?.Link != link && !(change.IsNew && (isConnected || before is not { IsConnected: true })))
        {
            return;
        }

        Forget(nodeId);
        DateTimeOffset? doubtUntil = before?.DoubtUntil;
        if (before is { IsConnected: true } && before.Link != link)
        {
            before.Link.Moved.Add(nodeId);
            doubtUntil = now + (2 * _heartbeats.ReportPeriod);
        }

        if (change.IsNew)
        {
            link.Moved.Remove(nodeId);
            _absentNodes.OnConnected(nodeId, now);
            _closed.Remove(nodeId, now);
        }

        if (change.Phase == Phase.Silent && now < doubtUntil)
        {
            _absentNodes.OnManagerLost(nodeId, isRestarting: false, now, now);
            return;
        }

        _statuses.Add(nodeId, status.State, status.Message, change.IsNew ? status.Addr : null, change.Description);
        if (change.Phase == Phase.Silent)
        {
            SetDown(nodeId, reason == StatusReason.NodeStopping, now);
            return;
        }

        _nodes.Add(nodeId, new Served(link, isConnected, reason, doubtUntil));
        link.Nodes.Add(nodeId);
        _connected += isConnected ? 1 : 0;
        if (!isConnected && reason == StatusReason.NodeReconnecting)
        {
            _closed.Add(nodeId, mayHaveEnded: change.Phase == Phase.Broken && !(now < doubtUntil), now);
        }
    }

    private void SetDown(string nodeId, bool hasLeft, DateTimeOffset now)
    {
        LostNodes += hasLeft ? 0 : 1;
        _closed.Remove(nodeId, now);
        _statuses.Add(nodeId, State.Down, StatusText.Create(hasLeft ? StatusReason.NodeStopping : StatusReason.NodeSilent));
    }

    private Served? Forget(string nodeId)
    {
        if (_nodes.Remove(nodeId, out Served? served))
        {
            served.Link.Nodes.Remove(nodeId);
            _connected -= served.IsConnected ? 1 : 0;
        }

        return served;
    }

    // Returns the connected nodes that have not announced a restart.
    private List<string> RemoveLink(long stream, DateTimeOffset now)
    {
        _links.Remove(stream, out Link? link);
        _silentLinks.Cancel(stream);
        DateTimeOffset alive = link!.LastReport + _heartbeats.ReportPeriod;
        var connected = new List<string>();
        foreach (string nodeId in link.Nodes.ToArray())
        {
            (_, bool isConnected, StatusReason reason, _) = Forget(nodeId)!;

            // A node that has left after its announcement is already DOWN.
            if (isConnected || reason != StatusReason.NodeStopping)
            {
                _absentNodes.OnManagerLost(nodeId, reason == StatusReason.NodeRestarting, alive < now ? alive : now, now);
            }

            if (isConnected && reason != StatusReason.NodeRestarting)
            {
                connected.Add(nodeId);
            }
        }

        return connected;
    }

    private sealed record Served(Link Link, bool IsConnected, StatusReason Reason, DateTimeOffset? DoubtUntil);

    private sealed class Link(string managerId)
    {
        public string ManagerId => managerId;

        public DateTimeOffset LastReport { get; set; }

        public SortedSet<string> Nodes { get; } = new(StringComparer.Ordinal);

        public SortedSet<string> Moved { get; } = new(StringComparer.Ordinal);
    }
}
