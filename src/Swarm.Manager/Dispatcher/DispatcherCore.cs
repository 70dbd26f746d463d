// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;
using State = Swarm.Api.NodeStatus.Types.State;

namespace Swarm.Manager;

/// <summary>
/// The deterministic state machine of the dispatcher. It passes each input to the state machines that need it: <see cref="NodeLiveness"/>,
/// <see cref="ClosedConnections"/>, <see cref="NodeSessions"/>, <see cref="AssignmentStreams"/>, <see cref="NodeStatusWrites"/> and
/// <see cref="TaskStatusReports"/>. All state belongs to one leadership term of this manager. Not thread-safe.
/// </summary>
internal sealed class DispatcherCore : IReactorCore
{
    private readonly DispatcherOutputs _outputs = new();
    private readonly ClosedConnections _closed = new();
    private readonly string _managerNodeId;
    private readonly NodeLiveness _liveness;
    private readonly NodeSessions _sessions;
    private readonly AssignmentStreams _assignments;
    private readonly NodeStatusWrites _nodeStatuses;
    private readonly TaskStatusReports _taskStatuses;
    private readonly GossipPortWaits _portWaits;
    private readonly DriverSecrets _secrets;
    private IStoreReader? _view;

    /// <summary>Creates the state machine of a manager that is not the leader yet.</summary>
    /// <param name="options">Settings. They must be valid.</param>
    /// <param name="managerNodeId">The node id of this manager. Written task statuses contain it.</param>
    /// <param name="random">Varies the heartbeat periods.</param>
    /// <param name="ids">Creates session ids.</param>
    public DispatcherCore(DispatcherOptions options, string managerNodeId, SeededRandom random, IIdGenerator ids)
    {
        _managerNodeId = managerNodeId;
        _liveness = new NodeLiveness(options, managerNodeId, random, _outputs);
        _sessions = new NodeSessions(options, ids, _outputs);
        _secrets = new DriverSecrets(options, managerNodeId, _outputs);
        _assignments = new AssignmentStreams(options, _outputs, _secrets);
        _nodeStatuses = new NodeStatusWrites(options, _outputs);
        _taskStatuses = new TaskStatusReports(options, managerNodeId, _outputs);
        _portWaits = new GossipPortWaits(DispatcherOptions.GossipPortDelay);
    }

    public IReadOnlyCollection<ObjectKind> Kinds =>
        [ObjectKind.Cluster, ObjectKind.Node, ObjectKind.Secret, ObjectKind.Config, ObjectKind.Volume, ObjectKind.Task];

    /// <summary>The time of the next <see cref="OnTimer"/> call. Null if no timer is set.</summary>
    public DateTimeOffset? NextTimer => TimerQueue.Earliest(
        _liveness.NextTimer, _closed.NextTimer, _assignments.NextTimer, _nodeStatuses.NextTimer, _taskStatuses.NextTimer, _portWaits.NextTimer,
        _secrets.NextTimer);

    /// <summary>The number of nodes that are connected to this manager.</summary>
    public int ConnectedNodes => _sessions.ConnectedNodes;

    /// <summary>How often a node missed its heartbeats without an announced shutdown, in all leadership terms of this manager.</summary>
    public long LostNodes { get; private set; }

    // The latest state. Only the leader has it.
    private IStoreReader View => _view ?? throw ReactorErrors.NotLeader();

    public ReactorOutputs Outputs => _outputs;

    /// <summary>
    /// This manager became the leader. It writes nothing: all nodes keep their status, and can continue their sessions. They get extra time
    /// to connect to this manager.
    /// </summary>
    public void StartLeading(IStoreReader view, DateTimeOffset now)
    {
        StopLeading();
        _view = view;
        UpdateCluster(view);
        foreach (Node node in view.All<Node>())
        {
            _liveness.Watch(node, now);
            _sessions.Expect(node);
        }

        _outputs.Add(new DispatcherOutput.CheckFormerLeader());
    }

    /// <summary>The port of the former leader is closed. So its node does not get the extra time for the tasks inside its program.</summary>
    public void OnFormerLeaderEnded(string nodeId, DateTimeOffset now)
    {
        if (_view?.Get<Node>(nodeId) is { Status.State: State.Ready } && _sessions.IsExpected(nodeId))
        {
            _closed.Add(nodeId, mayHaveEnded: true, now);
        }
    }

    /// <summary>This manager is no longer the leader. Closes all streams and clears the state.</summary>
    public void StopLeading()
    {
        SwarmException error = ReactorErrors.NotLeader();
        _sessions.Clear(error);
        _assignments.CloseAll(error);
        _taskStatuses.Clear(error);
        _nodeStatuses.Clear();
        _liveness.Clear();
        _closed.Clear();
        _portWaits.Clear();
        _secrets.Clear();
        _view = null;
    }

    /// <summary>Sets the managers that nodes can connect to, and sends them to all nodes.</summary>
    public void SetManagers(IReadOnlyList<WeightedPeer> managers)
    {
        _sessions.SetManagers(managers);
        if (_view is { } view)
        {
            _sessions.RefreshAll(view);
        }
    }

    /// <summary>Processes committed changes.</summary>
    public void OnChanges(IStoreReader view, IEnumerable<StoreChange> changes, DateTimeOffset now)
    {
        if (_view is null)
        {
            return;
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
                    _liveness.OnNodeChanged(node, now);
                    _portWaits.OnNodeChanged(node, now);
                    _sessions.Refresh(node.Id, view);
                    if (IsLost(node))
                    {
                        _assignments.Pause(node.Id); // The node connected again while this state was being written.
                    }
                    else
                    {
                        ResumeAssignments(node.Id, view, now);
                    }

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
                    UpdateCluster(view);
                    break;
            }
        }

        _assignments.Flush(view, now);
        _nodeStatuses.PostNext(view);
    }

    /// <summary>Processes all timers that are due.</summary>
    public void OnTimer(DateTimeOffset now)
    {
        if (_view is not { } view)
        {
            return;
        }

        _assignments.OnTimer(view, now);
        foreach (string nodeId in _liveness.OnTimer(view, now))
        {
            _closed.Remove(nodeId, now);
            OnHeartbeatsMissed(nodeId, view);
        }

        foreach (string nodeId in _closed.OnTimer(_sessions.ConnectedNodes, now).Where(id => HasWorkInside(view.Get<Node>(id))))
        {
            _nodeStatuses.Add(nodeId, State.Disconnected, NodeShutdown.EndedMessage);
            _nodeStatuses.PostNext(view);
        }

        foreach (string nodeId in _portWaits.OnTimer(now))
        {
            _sessions.EndPortWait(nodeId, view);
            ResumeAssignments(nodeId, view, now);
        }

        _secrets.OnTimer(view, now);
        _nodeStatuses.OnTimer(view, now);
        _taskStatuses.OnTimer(now);
    }

    /// <summary>Processes the result of a write.</summary>
    /// <param name="write">The number of the write.</param>
    /// <param name="error">The error. Null after success.</param>
    /// <param name="now">The current time.</param>
    public void OnPosted(long write, SwarmException? error, DateTimeOffset now)
    {
        if (_view is not { } view)
        {
            return;
        }

        foreach (DispatcherCommand.NodeWrite status in _nodeStatuses.OnPosted(write, error, view, now))
        {
            if (error is not null || status.Message is NodeShutdown.Message or NodeShutdown.RestartMessage)
            {
                _sessions.CompleteAnnouncements(status.NodeId, error);
            }
        }

        _taskStatuses.OnPosted(write, error, now);
        _secrets.OnPosted(write, now);
    }

    /// <summary>Processes the response of a secret driver.</summary>
    /// <param name="request">The number of the request.</param>
    /// <param name="data">The data of the secret. Empty after an error.</param>
    /// <param name="error">The error. Null after success.</param>
    /// <param name="now">The current time.</param>
    public void OnSecret(long request, ByteString data, string? error, DateTimeOffset now)
    {
        if (_view is { } view && _secrets.OnResponse(request, data, error, view, now) is { } task)
        {
            _assignments.OnSecretReady(task);
            _assignments.Flush(view, now);
        }
    }

    /// <summary>A message was written to a stream. The stream can now send the next message.</summary>
    public void OnDrained(long stream, DateTimeOffset now)
    {
        if (_view is { } view)
        {
            _sessions.OnDrained(stream, view);
            _assignments.OnDrained(stream, view, now);
        }
    }

    private void UpdateCluster(IStoreReader view)
    {
        Cluster? cluster = view.All<Cluster>().FirstOrDefault();
        _liveness.SetPeriod(cluster);
        if (_sessions.SetCluster(cluster))
        {
            _sessions.RefreshAll(view);
        }
    }

    private void ResumeAssignments(string nodeId, IStoreReader view, DateTimeOffset now)
    {
        if (!MustWaitForAssignments(nodeId, view))
        {
            _assignments.Resume(nodeId, view, now);
        }
    }

    private static bool IsLost(Node? node) => node is not null && (node.Status?.State == State.Down || node.HasEnded());

    private static bool HasWorkInside(Node? node) =>
        node?.Description?.Engine?.Plugins.Any(static p => p is { Type: RuntimeNames.PluginType, Name: RuntimeNames.InProcess }) == true;

    // When a lost node returns, the orchestrators first decide which of its tasks continue.
    private bool MustWaitForAssignments(string nodeId, IStoreReader view) =>
        IsLost(view.Get<Node>(nodeId)) || _sessions.NeedsPortForTasks(nodeId);

    private void OnHeartbeatsMissed(string nodeId, IStoreReader view)
    {
        NodeSession session = _sessions.End(nodeId);
        LostNodes += session.IsLeaving ? 0 : 1;
        _assignments.Close(nodeId, ReactorErrors.MustDisconnect());
        _nodeStatuses.Add(nodeId, State.Down, session.IsLeaving ? NodeShutdown.Message : "heartbeat failure");
        _nodeStatuses.PostNext(view);
    }

    private void RemoveNode(string nodeId, DateTimeOffset now)
    {
        _closed.Remove(nodeId, now);
        _sessions.Remove(nodeId);
        _assignments.Close(nodeId, ReactorErrors.MustDisconnect());
        _liveness.Remove(nodeId);
        _nodeStatuses.Remove(nodeId);
        _portWaits.Remove(nodeId);
    }

    private const int MaxDescriptionBytes = 256 * 1024;

    /// <summary>Opens the session stream of a node.</summary>
    /// <param name="stream">The number of the stream.</param>
    /// <param name="nodeId">The node id in the caller's certificate.</param>
    /// <param name="sessionId">The session to continue. Empty for a new session.</param>
    /// <param name="description">The description of the node, or null.</param>
    /// <param name="addr">The address of the caller.</param>
    /// <param name="now">The current time.</param>
    public void OpenSession(long stream, string nodeId, string sessionId, NodeDescription? description, string addr, DateTimeOffset now)
    {
        NodeSession session;
        bool isNew;
        try
        {
            CheckNode(nodeId, description);
            session = _sessions.Open(stream, nodeId, sessionId, now, out isNew);
        }
        catch (SwarmException e)
        {
            _outputs.Close(stream, e);
            return;
        }

        if (isNew)
        {
            _assignments.Close(nodeId, ReactorErrors.MustDisconnect());
        }

        Node node = View.Get<Node>(nodeId)!;
        session.PortWait = !_portWaits.OnSession(node, description, addr, _sessions.Managers) ? PortWait.None
            : DockerWorkers.IsDockerEngine(node.WithDescription(description ?? node.Description)) ? PortWait.KeysAndTasks : PortWait.Keys;
        ResumeAssignments(nodeId, View, now);
        _liveness.OnConnected(nodeId, now);
        _closed.Remove(nodeId, now);
        (State state, string message) = session.IsLeaving
            ? (State.Disconnected, NodeShutdown.Message)
            : (State.Ready, (description ?? View.Get<Node>(nodeId)?.Description).GetProblem());
        _nodeStatuses.Add(nodeId, state, message, addr, description);
        _nodeStatuses.PostNext(View);
        _sessions.Refresh(nodeId, View);
    }

    /// <summary>Opens the assignments stream of a node.</summary>
    /// <param name="stream">The number of the stream.</param>
    /// <param name="nodeId">The node id in the caller's certificate.</param>
    /// <param name="sessionId">The session of the node.</param>
    /// <param name="now">The current time.</param>
    public void OpenAssignments(long stream, string nodeId, string sessionId, DateTimeOffset now)
    {
        try
        {
            CheckSession(nodeId, sessionId);
            _assignments.Open(stream, nodeId, View, now, isPaused: MustWaitForAssignments(nodeId, View));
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
        if (_sessions.OnStreamClosed(stream) is { } session)
        {
            // The session stays valid until a heartbeat is missing, so the node can open a new stream for it.
            (State state, string message) = session.IsLeaving
                ? (State.Down, NodeShutdown.Message)
                : (State.Disconnected, session.IsRestarting ? NodeShutdown.RestartMessage : "node is currently trying to find new manager");
            _nodeStatuses.Add(session.NodeId, state, message);
            _nodeStatuses.PostNext(View);
            if (!session.IsLeaving && !session.IsRestarting)
            {
                // A node closes its connection itself if it gets no response, for example because this manager was paused.
                _closed.Add(session.NodeId, mayHaveEnded: session.NodeId != _managerNodeId && !session.HasLateHeartbeat(now), now);
            }
        }
    }

    /// <summary>Processes a heartbeat of a node.</summary>
    /// <returns>The time until the next heartbeat. It varies, so that nodes do not send heartbeats at the same time.</returns>
    /// <exception cref="SwarmException">The node is not registered, or the session id is wrong.</exception>
    public TimeSpan OnHeartbeat(string nodeId, string sessionId, DateTimeOffset now)
    {
        // A node that restarts can send one more heartbeat. It must not shorten the time for the restart.
        NodeSession session = CheckSession(nodeId, sessionId);
        TimeSpan period = _liveness.OnHeartbeat(nodeId, session is { IsConnected: true, IsRestarting: false }, now);
        session.ExpectHeartbeat(period, now);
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
    public void OnNodeShutdown(long request, string nodeId, string sessionId)
    {
        NodeSession session = CheckSession(nodeId, sessionId);
        session.IsLeaving = true;
        session.Announcements.Add(request);
        _nodeStatuses.Add(nodeId, State.Disconnected, NodeShutdown.Message);
        _nodeStatuses.PostNext(View);
    }

    /// <summary>
    /// Processes the announcement that a node will restart. It receives no new tasks, but keeps its tasks, and has more time to return.
    /// This ends when the node connects again.
    /// </summary>
    /// <param name="request">The number of the call. The response follows after the new status was written.</param>
    /// <param name="nodeId">The node id in the caller's certificate.</param>
    /// <param name="sessionId">The session of the node.</param>
    /// <param name="now">The current time.</param>
    /// <exception cref="SwarmException">The node is not registered, or the session id is wrong.</exception>
    public void OnNodeRestart(long request, string nodeId, string sessionId, DateTimeOffset now)
    {
        NodeSession session = CheckSession(nodeId, sessionId);
        session.IsRestarting = true;
        session.Announcements.Add(request);
        _liveness.OnRestart(nodeId, now);
        _nodeStatuses.Add(nodeId, State.Disconnected, NodeShutdown.RestartMessage);
        _nodeStatuses.PostNext(View);
    }

    /// <summary>Processes task statuses from a node. The response follows after all of them were written.</summary>
    /// <param name="request">The number of the call.</param>
    /// <param name="nodeId">The node id in the caller's certificate.</param>
    /// <param name="sessionId">The session of the node.</param>
    /// <param name="updates">The task statuses.</param>
    /// <param name="now">The current time.</param>
    public void OnStatuses(
        long request,
        string nodeId,
        string sessionId,
        IReadOnlyList<UpdateTaskStatusRequest.Types.TaskStatusUpdate> updates,
        DateTimeOffset now)
    {
        try
        {
            CheckSession(nodeId, sessionId);
            _taskStatuses.Add(request, nodeId, updates, View, now);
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
    /// This manager is not the leader, the node is not registered, or the session id is wrong.
    /// </exception>
    public NodeSession CheckSession(string nodeId, string sessionId) =>
        _view is null ? throw ReactorErrors.NotLeader() : _sessions.Check(nodeId, sessionId);

    private void CheckNode(string nodeId, NodeDescription? description)
    {
        if (View.Get<Node>(nodeId) is null)
        {
            throw new SwarmException(SwarmErrorCode.NotFound, $"node not registered: {nodeId}");
        }

        if (description?.CalculateSize() > MaxDescriptionBytes)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument, $"the description of the node is larger than {MaxDescriptionBytes} bytes");
        }
    }
}
