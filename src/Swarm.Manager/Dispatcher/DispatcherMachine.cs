// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using State = Swarm.Api.NodeStatus.Types.State;

namespace Swarm.Manager;

/// <summary>
/// The dispatcher's deterministic state machine. Each manager serves its connected nodes from local state, using
/// <see cref="NodeSessions"/>, <see cref="Heartbeats"/>, <see cref="AssignmentStreams"/> and <see cref="TaskStatusReports"/>. Session
/// changes go to the leader's <see cref="NodeLiveness"/>, either directly or through <see cref="LeaderReports"/>. This type is not
/// thread-safe.
/// </summary>
internal sealed partial class DispatcherMachine : ILeaderMachine
{
    // A thread pool that never recovers must not hide dead nodes forever.
    private static readonly TimeSpan MaxThreadPoolWait = TimeSpan.FromMinutes(2);

    private const int MaxDescriptionBytes = 256 * 1024;

    private readonly DispatcherOutputs _outputs = new();
    private readonly DispatcherOptions _options;
    private readonly string _managerNodeId;
    private readonly Heartbeats _heartbeats;
    private readonly NodeSessions _sessions;
    private readonly AssignmentStreams _assignments;
    private readonly TaskStatusReports _taskStatuses;
    private readonly GossipPortWaits _portWaits;
    private readonly DriverSecrets _secrets;
    private readonly LeaderReports _reports;
    private IStoreReader _view = StoreView.Empty;
    private Cluster? _cluster;
    private bool _isServing;

    /// <summary>Initializes a state machine that is not yet serving nodes.</summary>
    /// <param name="options">The validated options.</param>
    /// <param name="managerNodeId">This manager's node ID, recorded in the task statuses it writes.</param>
    /// <param name="random">The source of heartbeat jitter.</param>
    /// <param name="ids">Generates session IDs.</param>
    public DispatcherMachine(DispatcherOptions options, string managerNodeId, SeededRandom random, IIdGenerator ids)
    {
        _options = options;
        _managerNodeId = managerNodeId;
        _heartbeats = new Heartbeats(options, random);
        _sessions = new NodeSessions(options, ids, _outputs);
        _secrets = new DriverSecrets(managerNodeId, _outputs);
        _assignments = new AssignmentStreams(options, _outputs, _secrets);
        _taskStatuses = new TaskStatusReports(options, managerNodeId, _outputs);
        _portWaits = new GossipPortWaits(DispatcherOptions.GossipPortDelay);
        _reports = new LeaderReports(_heartbeats, _sessions, _outputs);
    }

    public IReadOnlyCollection<ObjectKind> Kinds =>
        [ObjectKind.Cluster, ObjectKind.Node, ObjectKind.Secret, ObjectKind.Config, ObjectKind.Volume, ObjectKind.Task];

    /// <summary>Gets whether a node times out only after a <see cref="DispatcherOutput.CheckThreadPool"/>.</summary>
    public bool ChecksThreadPool { get; init; }

    /// <summary>Gets the time when <see cref="OnTimer"/> is next due, or null if no timer is set.</summary>
    public DateTimeOffset? NextTimer =>
        TimerQueue.Earliest(
            _heartbeats.NextTimer,
            _liveness?.NextTimer,
            _reports.NextTimer,
            _assignments.NextTimer,
            _taskStatuses.NextTimer,
            _portWaits.NextTimer,
            _secrets.NextTimer
        );

    /// <summary>The number of nodes that are connected to this manager.</summary>
    public int ConnectedNodes => _sessions.ConnectedNodes;

    public MachineOutputs Outputs => _outputs;

    public void OnReset(IStoreReader view, DateTimeOffset now)
    {
        _view = view;
        UpdateCluster();
    }

    /// <summary>Sets the managers that nodes can connect to, and sends them to all nodes.</summary>
    /// <param name="isFromLeader">
    /// True if this manager built the list as the leader, in which case the weights reflect reachability.
    /// </param>
    public void SetManagers(IReadOnlyList<WeightedPeer> managers, bool isFromLeader = false)
    {
        _managers = managers;
        if (isFromLeader)
        {
            _missingAtLeader =
            [
                .. managers.Where(static m => m.Weight == ManagerStatusList.MissingWeight).Select(static m => m.Peer.NodeId),
            ];
        }

        SendManagers();
    }

    /// <summary>Processes committed changes.</summary>
    public void OnChanges(IStoreReader view, IEnumerable<StoreChange> changes, DateTimeOffset now)
    {
        if (!_isServing)
        {
            OnReset(view, now);
            return;
        }

        if (view.Count<Node>() > 1 && IsExemptFromHeartbeats(_managerNodeId))
        {
            _heartbeats.OnConnected(_managerNodeId, now);
        }

        _view = view;
        foreach (StoreChange change in changes)
        {
            switch (change.Subject)
            {
                case ClusterTask:
                    _secrets.OnTaskChanged((ClusterTask?)change.Old, (ClusterTask?)change.New);
                    _assignments.OnTaskChanged((ClusterTask?)change.Old, (ClusterTask?)change.New);
                    break;
                case Node node when change.New is null:
                    RemoveNode(node.Id, now);
                    break;
                case Node node:
                    OnNodeChanged(node, now);
                    break;
                case Secret secret:
                    _assignments.OnDependencyChanged(ResourceType.Secret, secret.Id);
                    break;
                case Config config:
                    _assignments.OnDependencyChanged(ResourceType.Config, config.Id);
                    break;
                case Volume:
                    _assignments.OnVolumeChanged((Volume?)change.Old, (Volume?)change.New);
                    break;
                case Cluster:
                    UpdateCluster();
                    break;
            }
        }

        _heartbeats.SetPeriod(_cluster, view.Count<Node>());
        _assignments.Flush(view, now);
    }

    /// <summary>Processes all timers that are due.</summary>
    public void OnTimer(DateTimeOffset now)
    {
        // Most heartbeats arrive through the thread pool, so a node's silence counts only once the work queued there has run.
        bool isNodeOverdue = _heartbeats.NextTimer <= now || _liveness?.NextAbsence <= now;
        if (isNodeOverdue && ChecksThreadPool && _heartbeats.SuspendedUntil is null)
        {
            _heartbeats.SuspendedUntil = now + MaxThreadPoolWait;
            _outputs.Add(new DispatcherOutput.CheckThreadPool());
            return;
        }

        ProcessTimers(now);
    }

    /// <summary>Resumes node timeouts. If the check took long, the timers are now late, which counts as a stall.</summary>
    public void OnThreadPoolChecked(DateTimeOffset now)
    {
        _heartbeats.SuspendedUntil = null;
        ProcessTimers(now);
    }

    /// <summary>Processes the result of a write.</summary>
    /// <param name="write">The write's sequence number.</param>
    /// <param name="error">The error, or null on success.</param>
    public void OnPosted(long write, SwarmException? error, DateTimeOffset now)
    {
        _liveness?.OnPosted(write, error, _view, now);
        _taskStatuses.OnPosted(write, error, now);
        _secrets.OnPosted(write, now);
    }

    /// <summary>Processes a secret driver's response.</summary>
    /// <param name="request">The request number.</param>
    /// <param name="data">The secret value, or empty on failure.</param>
    /// <param name="error">The error, or null on success.</param>
    public void OnSecret(long request, ByteString data, string? error, DateTimeOffset now)
    {
        if (_secrets.OnResponse(request, data, error, _view, now) is { } task)
        {
            _assignments.OnSecretReady(task);
            _assignments.Flush(_view, now);
        }
    }

    /// <summary>Called when a write completes, allowing the stream to send its next message.</summary>
    public void OnDrained(long stream, DateTimeOffset now)
    {
        _sessions.OnDrained(stream, _view);
        _assignments.OnDrained(stream, _view, now);
    }

    /// <summary>Opens a node's session stream.</summary>
    /// <param name="stream">The stream number.</param>
    /// <param name="nodeId">The node ID from the caller's certificate.</param>
    /// <param name="sessionId">The session to resume, or an empty string to start a new one.</param>
    /// <param name="description">The node description, if any.</param>
    /// <param name="addr">The caller's address.</param>
    /// <param name="mayBeBehind">True to hold the first message until <see cref="OnDrained"/> because local state may be stale.</param>
    public void OpenSession(
        long stream,
        string nodeId,
        string sessionId,
        NodeDescription? description,
        string addr,
        DateTimeOffset now,
        bool mayBeBehind = false
    )
    {
        Node node;
        NodeSession session;
        bool isNew;
        try
        {
            node = CheckNode(nodeId, description);
            session = _sessions.Open(stream, node, sessionId, now, out isNew);
        }
        catch (SwarmException e)
        {
            _outputs.Close(stream, e);
            return;
        }

        if (isNew)
        {
            _assignments.Close(nodeId, LeaderErrors.MustDisconnect());
        }

        session.Address = addr;
        session.Description = description;
        session.Problem = (description ?? node.Description).GetProblem();
        if (!_portWaits.OnSession(node, description, addr, _sessions.Managers))
        {
            session.PortWait = PortWait.None;
        }
        else if (DockerWorkers.IsDockerEngine(node.WithDescription(description ?? node.Description)))
        {
            session.PortWait = PortWait.KeysAndTasks;
        }
        else
        {
            session.PortWait = PortWait.Keys;
        }

        ResumeAssignments(nodeId, now);
        _heartbeats.OnConnected(nodeId, now);
        Report(session, now);
        session.Sending = mayBeBehind ? SessionSending.Outdated : SessionSending.Idle;
        _sessions.Refresh(nodeId, _view);
    }

    /// <summary>Opens a node's assignment stream.</summary>
    /// <param name="stream">The stream number.</param>
    /// <param name="nodeId">The node ID from the caller's certificate.</param>
    /// <param name="sessionId">The node's session ID.</param>
    public void OpenAssignments(long stream, string nodeId, string sessionId, DateTimeOffset now)
    {
        try
        {
            CheckSession(nodeId, sessionId);
            _assignments.Open(stream, nodeId, _view, now, isPaused: MustWaitForAssignments(nodeId));
        }
        catch (SwarmException e)
        {
            _outputs.Close(stream, e);
        }
    }

    /// <summary>Called when a stream closes.</summary>
    public void OnStreamClosed(long stream, DateTimeOffset now)
    {
        _assignments.OnStreamClosed(stream);
        _liveness?.OnStreamClosed(stream, now);
        bool wasExempt = IsExemptFromHeartbeats(_managerNodeId);
        if (_sessions.OnStreamClosed(stream) is { } session)
        {
            if (wasExempt)
            {
                _heartbeats.OnConnected(session.NodeId, now);
            }

            // The session can be resumed until its heartbeat times out. A closed stream need not mean the node exited: nodes also
            // disconnect when they get no response, such as while this manager is suspended.
            session.MayHaveExited = session.NodeId != _managerNodeId && !session.HasLateHeartbeat(now);
            Report(session, now);
        }
    }

    /// <summary>Processes a node's heartbeat.</summary>
    /// <returns>The delay until the next heartbeat, jittered so that nodes do not all send at the same time.</returns>
    /// <exception cref="SwarmException">The node is not registered, or the session ID is invalid.</exception>
    public TimeSpan OnHeartbeat(string nodeId, string sessionId, DateTimeOffset now)
    {
        // A restarting node may send one last heartbeat, which must not shorten its restart timeout.
        NodeSession session = CheckSession(nodeId, sessionId);
        TimeSpan period = _heartbeats.OnHeartbeat(nodeId, session.IsConnected && !session.IsRestarting, now);
        session.ExpectHeartbeat(period, now);
        if (session.MustAnnounceUntil <= now && session.IsConnected)
        {
            session.IsLeaving = false;
            session.MustAnnounceUntil = null;
            Report(session, now);
        }

        return period;
    }

    /// <summary>
    /// Handles a node's shutdown announcement. Its tasks are rescheduled elsewhere, and it receives no new ones until it registers a new
    /// session.
    /// </summary>
    /// <param name="request">The request number. The response is sent once the new status has been written.</param>
    /// <param name="nodeId">The node ID from the caller's certificate.</param>
    /// <param name="sessionId">The node's session ID.</param>
    /// <exception cref="SwarmException">The node is not registered, or the session ID is invalid.</exception>
    public void OnNodeShutdown(long request, string nodeId, string sessionId, DateTimeOffset now)
    {
        NodeSession session = CheckSession(nodeId, sessionId);
        session.IsLeaving = true;
        session.MustAnnounceUntil = null;
        Announce(request, session, now);
    }

    /// <summary>
    /// Handles a node's restart announcement. The node keeps its tasks and gets extra time to return, but receives no new tasks until it
    /// reconnects.
    /// </summary>
    /// <param name="request">The request number. The response is sent once the new status has been written.</param>
    /// <param name="nodeId">The node ID from the caller's certificate.</param>
    /// <param name="sessionId">The node's session ID.</param>
    /// <exception cref="SwarmException">The node is not registered, or the session ID is invalid.</exception>
    public void OnNodeRestart(long request, string nodeId, string sessionId, DateTimeOffset now)
    {
        NodeSession session = CheckSession(nodeId, sessionId);
        session.IsRestarting = true;
        _heartbeats.OnRestart(nodeId, now);
        Announce(request, session, now);
    }

    /// <summary>Processes task statuses from a node and responds once they have all been written.</summary>
    /// <param name="request">The request number.</param>
    /// <param name="nodeId">The node ID from the caller's certificate.</param>
    /// <param name="sessionId">The node's session ID.</param>
    /// <param name="updates">The task statuses.</param>
    public void OnStatuses(
        long request,
        string nodeId,
        string sessionId,
        IReadOnlyList<UpdateTaskStatusRequest.Types.TaskStatusUpdate> updates,
        DateTimeOffset now
    )
    {
        try
        {
            CheckSession(nodeId, sessionId);
            _taskStatuses.Add(request, nodeId, updates, _view, now);
            foreach (UpdateTaskStatusRequest.Types.TaskStatusUpdate update in updates.Where(static u => u.Status is not null))
            {
                _secrets.OnReported(update.TaskId, update.Status.State);
            }
        }
        catch (SwarmException e)
        {
            _outputs.Respond(request, e);
        }
    }

    /// <summary>Validates and returns a node's session.</summary>
    /// <exception cref="SwarmException">
    /// This manager is not serving nodes, the node is not registered, or the session ID is invalid.
    /// </exception>
    public NodeSession CheckSession(string nodeId, string sessionId) => _isServing ? _sessions.Check(nodeId, sessionId) : throw NoLeader();

    private static SwarmException NoLeader() =>
        new(SwarmErrorCode.NotLeader, "this manager is not in contact with a leader. Try another manager, or try again in a moment");

    private static bool IsLost(Node? node) => node is not null && (node.Status?.State == State.Down || node.HasExited());

    private void ProcessTimers(DateTimeOffset now)
    {
        _heartbeats.OnTimerFired(now - (NextTimer ?? now), now);
        if (!_reports.OnTimer(now))
        {
            StopServing(NoLeader());
        }

        _assignments.OnTimer(_view, now);
        foreach (string nodeId in _heartbeats.OnTimer(now))
        {
            if (IsExemptFromHeartbeats(nodeId))
            {
                continue;
            }

            NodeSession session = _sessions.Expire(nodeId);
            _assignments.Close(nodeId, LeaderErrors.MustDisconnect());
            Report(session, now);
        }

        _liveness?.OnTimer(_view, now);
        foreach (string nodeId in _portWaits.OnTimer(now))
        {
            _sessions.EndPortWait(nodeId, _view);
            ResumeAssignments(nodeId, now);
        }

        _secrets.OnTimer(_view, now);
        _taskStatuses.OnTimer(now);
    }

    // In a single-node cluster, the node runs in this process and nothing could take over its tasks. Its heartbeat timer must be restarted
    // when the exemption no longer applies.
    private bool IsExemptFromHeartbeats(string nodeId) =>
        nodeId == _managerNodeId
        && _view.Count<Node>() == 1
        && _sessions.Connected.Any(session => session.NodeId == _managerNodeId && !session.IsRestarting);

    private Node CheckNode(string nodeId, NodeDescription? description)
    {
        Node node = (_isServing ? _view.Get<Node>(nodeId) : throw NoLeader())
            ?? throw new SwarmException(SwarmErrorCode.NotFound, $"{SwarmKitTexts.NodeNotRegistered}: {nodeId}");
        if (NodeInstances.IsClone(node, description))
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, NodeProcesses.CloneMessage) { Reason = NodeProcesses.CloneReason };
        }

        return description?.CalculateSize() > MaxDescriptionBytes
            ? throw new SwarmException(SwarmErrorCode.InvalidArgument, $"the node description exceeds {MaxDescriptionBytes} bytes")
            : node;
    }

    private void Announce(long request, NodeSession session, DateTimeOffset now)
    {
        session.Announcements.Add(request);
        Report(session, now);
        _sessions.CompleteAnnouncements(_view.Get<Node>(session.NodeId)!);
    }

    private void UpdateCluster()
    {
        _cluster = _view.All<Cluster>().FirstOrDefault();
        _heartbeats.SetPeriod(_cluster, _view.Count<Node>());
        if (_sessions.SetCluster(_cluster))
        {
            _sessions.RefreshAll(_view);
        }
    }

    private void OnNodeChanged(Node node, DateTimeOffset now)
    {
        _liveness?.OnNodeChanged(node, now);
        _portWaits.OnNodeChanged(node, now);
        _sessions.CompleteAnnouncements(node);
        _sessions.Refresh(node.Id, _view);
        if (IsLost(node))
        {
            _assignments.Pause(node.Id); // The node reconnected while this state was being written.
        }
        else
        {
            ResumeAssignments(node.Id, now);
        }
    }

    private void ResumeAssignments(string nodeId, DateTimeOffset now)
    {
        if (!MustWaitForAssignments(nodeId))
        {
            _assignments.Resume(nodeId, _view, now);
        }
    }

    // When a lost node returns, wait for the orchestrators to decide which of its tasks keep running.
    private bool MustWaitForAssignments(string nodeId) => IsLost(_view.Get<Node>(nodeId)) || _sessions.NeedsPortForTasks(nodeId);

    private void RemoveNode(string nodeId, DateTimeOffset now)
    {
        _liveness?.Remove(nodeId, now);
        _sessions.Remove(nodeId);
        _assignments.Close(nodeId, LeaderErrors.MustDisconnect());
        _heartbeats.Remove(nodeId);
        _portWaits.Remove(nodeId);
    }
}
