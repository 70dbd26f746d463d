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
/// The deterministic state machine of the dispatcher. Each manager serves its own nodes from its own state, with <see cref="NodeSessions"/>,
/// <see cref="Heartbeats"/>, <see cref="AssignmentStreams"/> and <see cref="TaskStatusReports"/>. The changes of the sessions go to the
/// <see cref="NodeLiveness"/> of the leader: directly, or through <see cref="LeaderReports"/>. Not thread-safe.
/// </summary>
internal sealed partial class DispatcherMachine : ILeaderMachine
{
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

    /// <summary>Creates the state machine of a manager that serves no nodes yet.</summary>
    /// <param name="options">Settings. They must be valid.</param>
    /// <param name="managerNodeId">The node id of this manager. Written task statuses contain it.</param>
    /// <param name="random">Varies the heartbeat periods.</param>
    /// <param name="ids">Creates session ids.</param>
    public DispatcherMachine(DispatcherOptions options, string managerNodeId, SeededRandom random, IIdGenerator ids)
    {
        _options = options;
        _managerNodeId = managerNodeId;
        _heartbeats = new Heartbeats(options, random);
        _sessions = new NodeSessions(options, ids, _outputs);
        _secrets = new DriverSecrets(options, managerNodeId, _outputs);
        _assignments = new AssignmentStreams(options, _outputs, _secrets);
        _taskStatuses = new TaskStatusReports(options, managerNodeId, _outputs);
        _portWaits = new GossipPortWaits(DispatcherOptions.GossipPortDelay);
        _reports = new LeaderReports(_heartbeats, _outputs);
    }

    public IReadOnlyCollection<ObjectKind> Kinds =>
        [ObjectKind.Cluster, ObjectKind.Node, ObjectKind.Secret, ObjectKind.Config, ObjectKind.Volume, ObjectKind.Task];

    /// <summary>The time of the next <see cref="OnTimer"/> call. Null if no timer is set.</summary>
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
    /// <param name="isFromLeader">True if this manager has made the list as the leader. The weights then show who is reachable.</param>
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

            NodeSession session = _sessions.End(nodeId);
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

    /// <summary>Processes the result of a write.</summary>
    /// <param name="write">The number of the write.</param>
    /// <param name="error">The error. Null after success.</param>
    public void OnPosted(long write, SwarmException? error, DateTimeOffset now)
    {
        _liveness?.OnPosted(write, error, _view, now);
        _taskStatuses.OnPosted(write, error, now);
        _secrets.OnPosted(write, now);
    }

    /// <summary>Processes the response of a secret driver.</summary>
    /// <param name="request">The number of the request.</param>
    /// <param name="data">The data of the secret. Empty after an error.</param>
    /// <param name="error">The error. Null after success.</param>
    public void OnSecret(long request, ByteString data, string? error, DateTimeOffset now)
    {
        if (_secrets.OnResponse(request, data, error, _view, now) is { } task)
        {
            _assignments.OnSecretReady(task);
            _assignments.Flush(_view, now);
        }
    }

    /// <summary>A message was written to a stream. The stream can now send the next message.</summary>
    public void OnDrained(long stream, DateTimeOffset now)
    {
        _sessions.OnDrained(stream, _view);
        _assignments.OnDrained(stream, _view, now);
    }

    /// <summary>Opens the session stream of a node.</summary>
    /// <param name="stream">The number of the stream.</param>
    /// <param name="nodeId">The node id in the caller's certificate.</param>
    /// <param name="sessionId">The session to continue. Empty for a new session.</param>
    /// <param name="description">The description of the node, or null.</param>
    /// <param name="addr">The address of the caller.</param>
    /// <param name="mayBeBehind">True if the first message must wait for <see cref="OnDrained"/>, because the state can be outdated.</param>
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

    /// <summary>Opens the assignments stream of a node.</summary>
    /// <param name="stream">The number of the stream.</param>
    /// <param name="nodeId">The node id in the caller's certificate.</param>
    /// <param name="sessionId">The session of the node.</param>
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

    /// <summary>A stream ended.</summary>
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

            // The session stays valid until a heartbeat is missing, so the node can open a new stream for it.
            // A node closes its connection itself if it gets no response, for example because this manager was paused.
            session.MayHaveEnded = session.NodeId != _managerNodeId && !session.HasLateHeartbeat(now);
            Report(session, now);
        }
    }

    /// <summary>Processes a heartbeat of a node.</summary>
    /// <returns>The time until the next heartbeat. It varies, so that nodes do not send heartbeats at the same time.</returns>
    /// <exception cref="SwarmException">The node is not registered, or the session id is wrong.</exception>
    public TimeSpan OnHeartbeat(string nodeId, string sessionId, DateTimeOffset now)
    {
        // A node that restarts can send one more heartbeat. It must not shorten the time for the restart.
        NodeSession session = CheckSession(nodeId, sessionId);
        TimeSpan period = _heartbeats.OnHeartbeat(nodeId, session is { IsConnected: true, IsRestarting: false }, now);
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
    /// Processes the announcement that a node will shut down. Its tasks are replaced on other nodes, and it receives no new tasks. This
    /// ends when the node registers a new session.
    /// </summary>
    /// <param name="request">The number of the call. The response follows after the new status was written.</param>
    /// <param name="nodeId">The node id in the caller's certificate.</param>
    /// <param name="sessionId">The session of the node.</param>
    /// <exception cref="SwarmException">The node is not registered, or the session id is wrong.</exception>
    public void OnNodeShutdown(long request, string nodeId, string sessionId, DateTimeOffset now)
    {
        NodeSession session = CheckSession(nodeId, sessionId);
        session.IsLeaving = true;
        session.MustAnnounceUntil = null;
        Announce(request, session, now);
    }

    /// <summary>
    /// Processes the announcement that a node will restart. It receives no new tasks, but keeps its tasks, and has more time to return.
    /// This ends when the node connects again.
    /// </summary>
    /// <param name="request">The number of the call. The response follows after the new status was written.</param>
    /// <param name="nodeId">The node id in the caller's certificate.</param>
    /// <param name="sessionId">The session of the node.</param>
    /// <exception cref="SwarmException">The node is not registered, or the session id is wrong.</exception>
    public void OnNodeRestart(long request, string nodeId, string sessionId, DateTimeOffset now)
    {
        NodeSession session = CheckSession(nodeId, sessionId);
        session.IsRestarting = true;
        _heartbeats.OnRestart(nodeId, now);
        Announce(request, session, now);
    }

    /// <summary>Processes task statuses from a node. The response follows after all of them were written.</summary>
    /// <param name="request">The number of the call.</param>
    /// <param name="nodeId">The node id in the caller's certificate.</param>
    /// <param name="sessionId">The session of the node.</param>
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

    /// <summary>Returns the session of a node.</summary>
    /// <exception cref="SwarmException">
    /// This manager serves no nodes, the node is not registered, or the session id is wrong.
    /// </exception>
    public NodeSession CheckSession(string nodeId, string sessionId) => _isServing ? _sessions.Check(nodeId, sessionId) : throw NoLeader();

    private static SwarmException NoLeader() =>
        new(SwarmErrorCode.NotLeader, "this manager has no contact with a leader. Try another manager, or try again in a moment");

    private static bool IsLost(Node? node) => node is not null && (node.Status?.State == State.Down || node.HasEnded());

    // The only node runs in this process, and no other node could take over its tasks. Its timer must restart when the exemption ends.
    private bool IsExemptFromHeartbeats(string nodeId) =>
        nodeId == _managerNodeId
        && _view.Count<Node>() == 1
        && _sessions.Connected.Any(session => session.NodeId == _managerNodeId && !session.IsRestarting);

    private Node CheckNode(string nodeId, NodeDescription? description)
    {
        Node node = (_isServing ? _view.Get<Node>(nodeId) : throw NoLeader())
            ?? throw new SwarmException(SwarmErrorCode.NotFound, $"{SwarmKitTexts.NodeNotRegistered}: {nodeId}");
        if (NodeInstances.IsCopy(node, description))
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, NodeInstances.CopyMessage) { Reason = NodeInstances.CopyReason };
        }

        return description?.CalculateSize() > MaxDescriptionBytes
            ? throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"the description of the node is larger than {MaxDescriptionBytes} bytes"
            )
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
            _assignments.Pause(node.Id); // The node connected again while this state was being written.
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

    // When a lost node returns, the orchestrators first decide which of its tasks continue.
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
