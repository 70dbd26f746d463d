// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using State = Swarm.Api.NodeStatus.Types.State;

namespace Swarm.Manager;

/// <content>The calls and streams of nodes.</content>
internal sealed partial class DispatcherCore
{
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
            _assignments.Close(nodeId, DispatcherErrors.MustDisconnect());
        }

        Node node = View.Get<Node>(nodeId)!;
        session.PortWait = !_portWaits.OnSession(node, description, addr, _sessions.Managers) ? PortWait.None
            : DockerWorkers.IsDockerEngine(node.WithDescription(description ?? node.Description)) ? PortWait.KeysAndTasks : PortWait.Keys;
        ResumeAssignments(nodeId, View, now);
        _liveness.OnConnected(nodeId, now);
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
        }
    }

    /// <summary>Processes a heartbeat of a node.</summary>
    /// <returns>The time until the next heartbeat. It varies, so that nodes do not send heartbeats at the same time.</returns>
    /// <exception cref="SwarmException">The node is not registered, or the session id is wrong.</exception>
    public TimeSpan OnHeartbeat(string nodeId, string sessionId, DateTimeOffset now)
    {
        // A node that restarts can send one more heartbeat. It must not shorten the time for the restart.
        bool isConnected = CheckSession(nodeId, sessionId) is { IsConnected: true, IsRestarting: false };
        return _liveness.OnHeartbeat(nodeId, isConnected, now);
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
