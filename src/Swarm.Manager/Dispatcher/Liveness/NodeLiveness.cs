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
/// Tracks which manager serves each node and determines every node's status. Runs on the leader for one leadership term. Deterministic,
/// with no clock or I/O. Not thread-safe.
/// </summary>
/// <remarks>
/// Every node that is not DOWN has a deadline: its manager is waiting for a heartbeat, <see cref="AbsentNodeTimers"/> is waiting for it to
/// connect, or <see cref="ReplacementBrake"/> is holding it. Each follower reports over a single stream, called its <i>link</i>. The
/// leader's local sessions use a link with no stream.
/// </remarks>
internal sealed class NodeLiveness
{
    /// <summary>The link ID for this manager's local sessions. Never used as a stream ID.</summary>
    public const long LocalLink = 0;

    private readonly SortedDictionary<long, Link> _links = [];
    private readonly Dictionary<string, ServedNodeEntry> _nodes = new(StringComparer.Ordinal);
    private readonly TimerQueue<long> _silentLinks = new();
    private readonly ClosedConnections _closed = new();
    private readonly ReplacementBrake _brake = new();
    private readonly DispatcherOutputs _outputs;
    private readonly Heartbeats _heartbeats;
    private readonly NodeSessions _sessions;
    private readonly AbsentNodeTimers _absentNodes;
    private readonly NodeStatusWrites _statuses;
    private int _connected;

    /// <summary>
    /// Starts a leadership term without writing anything. Nodes keep their status until they miss their reconnect deadline.
    /// </summary>
    public NodeLiveness(
        DispatcherOptions options,
        string managerNodeId,
        Heartbeats heartbeats,
        NodeSessions sessions,
        DispatcherOutputs outputs,
        IStoreReader view,
        DateTimeOffset now
    )
    {
        _outputs = outputs;
        _heartbeats = heartbeats;
        _sessions = sessions;
        _absentNodes = new AbsentNodeTimers(options, managerNodeId, heartbeats, outputs);
        _statuses = new NodeStatusWrites(options, outputs);
        _links.Add(LocalLink, new Link(managerNodeId));
        foreach (Node node in view.All<Node>())
        {
            _absentNodes.Watch(node, now);
        }
    }

    /// <summary>Gets the time when <see cref="OnTimer"/> is next due, or null if no timer is set.</summary>
    public DateTimeOffset? NextTimer =>
        TimerQueue.Earliest(_absentNodes.NextTimer, _closed.NextTimer, _brake.NextTimer, _statuses.NextTimer, _silentLinks.Next);

    /// <summary>Gets the earliest deadline of a node that has not connected, or null if there is none.</summary>
    public DateTimeOffset? NextAbsence => _absentNodes.NextTimer;

    /// <summary>Gets the number of times a node has timed out without announcing a shutdown.</summary>
    public long LostNodes { get; private set; }

    /// <inheritdoc cref="ReplacementBrake.HeldNodes"/>
    public int HeldNodes => _brake.HeldNodes;

    private int Disconnected => _absentNodes.Count + _nodes.Count - _connected;

    /// <summary>Registers a link opened by a follower.</summary>
    public void OpenLink(long stream, string managerId, DateTimeOffset now)
    {
        _links.Add(stream, new Link(managerId) { LastReport = now });
        _silentLinks.Set(stream, now + _heartbeats.Period);
    }

    /// <summary>Records how many of a follower's nodes are late. Call this before <see cref="OnReport"/>.</summary>
    public void SetLateNodes(long stream, ServedNodeChanges report)
    {
        if (_links.TryGetValue(stream, out Link? link))
        {
            link.LateNodes = Math.Max((int)report.LateNodes, report.Changes.Count(static change => change.Phase == Phase.Silent));
        }
    }

    /// <summary>Processes a manager's report. Reports on closed links are ignored.</summary>
    /// <returns>The reporting manager's nodes that have moved to another manager since its last report.</returns>
    public IReadOnlyList<string> OnReport(long number, IEnumerable<ServedNodeChange> changes, IStoreReader view, DateTimeOffset now)
    {
        if (!_links.TryGetValue(number, out Link? link))
        {
            return [];
        }

        link.LastReport = now;
        _silentLinks.Set(number, number == LocalLink ? null : now + _heartbeats.Period);
        foreach (ServedNodeChange change in changes.Where(c => c.Status is not null && view.Get<Node>(c.NodeId) is not null))
        {
            OnChange(link, change, view, now);
        }

        _statuses.PostNext(view);
        string[] moved = [.. link.Moved];
        link.Moved.Clear();
        return moved;
    }

    /// <summary>
    /// Handles a closed link. Its nodes keep their status because the manager may still be running. Other streams are ignored.
    /// </summary>
    public void OnStreamClosed(long stream, DateTimeOffset now)
    {
        if (_links.TryGetValue(stream, out Link? link))
        {
            _outputs.Add(new DispatcherOutput.CheckManager(link.ManagerId, RemoveLink(stream, now)));
        }
    }

    /// <summary>Treats a manager's nodes as disconnected after its process exits.</summary>
    public void OnManagerExited(IEnumerable<string> nodeIds, IStoreReader view, DateTimeOffset now)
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

    /// <summary>
    /// Handles the former leader's port being found closed, so that its in-process tasks need not wait out the grace period.
    /// </summary>
    public void OnFormerLeaderExited(string nodeId, IStoreReader view, DateTimeOffset now)
    {
        if (view.Get<Node>(nodeId) is { Status.State: State.Ready } && _absentNodes.IsAwaited(nodeId))
        {
            _closed.Add(nodeId, mayHaveEnded: true, now);
        }
    }

    /// <summary>Updates the orphan timer when a node changes.</summary>
    public void OnNodeChanged(Node node, DateTimeOffset now) => _absentNodes.OnNodeChanged(node, now);

    /// <summary>Forgets a node that was removed from the cluster.</summary>
    public void Remove(string nodeId, DateTimeOffset now)
    {
        Forget(nodeId);
        _closed.Remove(nodeId, now);
        _absentNodes.Remove(nodeId);
        _brake.Remove(nodeId);
        _statuses.Remove(nodeId);
    }

    /// <summary>Handles a completed status write. Unrelated writes are ignored.</summary>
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

        IReadOnlyList<string> overdue = _absentNodes.OnTimer(view, now);
        foreach (string nodeId in overdue)
        {
            OnOverdue(nodeId, view.Get<Node>(nodeId)?.IsLeaving() == true, overdue.Count, view, now);
        }

        if (HeldNodes > 0 && _heartbeats.Postpone(now) > now)
        {
            _brake.OnStalled(now);
        }

        foreach (string nodeId in _brake.OnTimer(Disconnected, view.Count<Node>(), now))
        {
            SetDown(nodeId, hasLeft: false, now);
        }

        foreach (string nodeId in _closed.OnTimer(_connected, now).Where(id => HasInProcessRuntime(view.Get<Node>(id))))
        {
            _statuses.Add(nodeId, State.Disconnected, StatusText.Create(StatusReason.NodeExited));
        }

        _statuses.OnTimer(view, now);
        _statuses.PostNext(view);
    }

    /// <summary>Closes all follower links at the end of the leadership term.</summary>
    public void CloseLinks()
    {
        foreach (long stream in _links.Keys.Where(static number => number != LocalLink))
        {
            _outputs.Close(stream, LeaderErrors.NotLeader());
        }
    }

    private static bool HasInProcessRuntime(Node? node) =>
        node?.Description?.Engine?.Plugins.Any(static p => p is { Type: RuntimeNames.PluginType, Name: RuntimeNames.InProcess }) == true;

    private void OnChange(Link link, ServedNodeChange change, IStoreReader view, DateTimeOffset now)
    {
        // Reports from two managers can arrive in either order. If the node is attributed to the wrong one, the other closes its stream,
        // and the resulting reconnect corrects the mistake. The node is not considered lost in the meantime.
        string nodeId = change.NodeId;
        NodeStatus status = change.Status;
        StatusReason reason = status.GetReason();
        bool isConnected = change.Phase == Phase.Connected;
        ServedNodeEntry? before = _nodes.GetValueOrDefault(nodeId);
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

        if (change.IsNew && (before is { IsConnected: false } || _absentNodes.IsAwaited(nodeId) || _brake.IsHeld(nodeId)))
        {
            _brake.OnReturned(nodeId, Disconnected, view.Count<Node>(), now);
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

        if (change.Phase == Phase.Silent)
        {
            OnOverdue(nodeId, reason == StatusReason.NodeStopping, unwatched: 0, view, now);
            return;
        }

        _statuses.Add(nodeId, status.State, status.Message, change.IsNew ? status.Addr : null, change.Description);
        _nodes.Add(nodeId, new ServedNodeEntry(link, isConnected, reason, doubtUntil));
        link.Nodes.Add(nodeId);
        _connected += isConnected ? 1 : 0;
        if (!isConnected && reason == StatusReason.NodeReconnecting)
        {
            _closed.Add(nodeId, mayHaveEnded: change.Phase == Phase.Broken && !(now < doubtUntil), now);
        }
    }

    private void OnOverdue(string nodeId, bool hasLeft, int unwatched, IStoreReader view, DateTimeOffset now)
    {
        // Deadlines are spread over a heartbeat period, so the first node of a mass failure expires alone. The late ones give it away.
        int late = _sessions.CountLate(now) + _links.Values.Sum(static link => link.LateNodes);
        if (hasLeft || !_brake.TryHold(nodeId, Disconnected + unwatched + late, view.Count<Node>(), now))
        {
            SetDown(nodeId, hasLeft, now);
        }
        else if (view.Get<Node>(nodeId)?.Status?.State is not (State.Disconnected or State.Down))
        {
            // The node keeps its tasks, but must not be assigned more.
            _statuses.Add(nodeId, State.Disconnected, StatusText.Create(StatusReason.NodeReconnecting));
        }
    }

    private void SetDown(string nodeId, bool hasLeft, DateTimeOffset now)
    {
        LostNodes += hasLeft ? 0 : 1;
        _closed.Remove(nodeId, now);
        _statuses.Add(nodeId, State.Down, StatusText.Create(hasLeft ? StatusReason.NodeStopping : StatusReason.HeartbeatTimeout));
    }

    private ServedNodeEntry? Forget(string nodeId)
    {
        if (_nodes.Remove(nodeId, out ServedNodeEntry? served))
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

            // A node that disconnected after announcing its shutdown is already DOWN.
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

    private sealed record ServedNodeEntry(Link Link, bool IsConnected, StatusReason Reason, DateTimeOffset? DoubtUntil);

    private sealed class Link(string managerId)
    {
        public string ManagerId => managerId;

        public DateTimeOffset LastReport { get; set; }

        public int LateNodes { get; set; }

        public SortedSet<string> Nodes { get; } = new(StringComparer.Ordinal);

        public SortedSet<string> Moved { get; } = new(StringComparer.Ordinal);
    }
}
