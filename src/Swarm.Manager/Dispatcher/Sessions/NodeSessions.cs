// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The sessions of all nodes. On the stream of its session, a node receives its own record, the managers, the root certificate and the
/// network keys. If one of them changes, the node receives a new message. A slow node receives only the latest content. Deterministic state
/// machine without clock or I/O. Not thread-safe.
/// </summary>
/// <param name="options">Settings. They must be valid.</param>
/// <param name="ids">Creates session ids.</param>
/// <param name="outputs">Receives messages, closed streams and responses.</param>
internal sealed class NodeSessions(DispatcherOptions options, IIdGenerator ids, DispatcherOutputs outputs)
{
    private readonly SortedDictionary<string, NodeSession> _byNode = new(StringComparer.Ordinal);
    private readonly Dictionary<long, NodeSession> _byStream = [];
    private IReadOnlyList<WeightedPeer> _managers = [];
    private Cluster? _cluster;

    /// <summary>The managers that nodes can connect to.</summary>
    public IReadOnlyList<WeightedPeer> Managers => _managers;

    /// <summary>The number of nodes with an open session stream.</summary>
    public int ConnectedNodes => _byStream.Count;

    /// <summary>Sets the managers that nodes can connect to. Call <see cref="RefreshAll"/> to send them.</summary>
    public void SetManagers(IReadOnlyList<WeightedPeer> managers) => _managers = managers;

    /// <summary>Sets the latest version of the cluster. Call <see cref="RefreshAll"/> to send it.</summary>
    /// <returns>True if something has changed that nodes receive.</returns>
    public bool SetCluster(Cluster? cluster)
    {
        Cluster? before = _cluster;
        _cluster = cluster;
        return !Equals(before?.NetworkBootstrapKeys, cluster?.NetworkBootstrapKeys)
            || !Equals(before?.RootCa?.CaCert, cluster?.RootCa?.CaCert);
    }

    /// <summary>Lets a node continue its session after a change of leader. A node that is DOWN must register a new session.</summary>
    public void Expect(Node node)
    {
        if (node.Status?.State != NodeStatus.Types.State.Down)
        {
            NodeSession session = GetOrAdd(node.Id);
            session.CanResume = true;
            session.IsLeaving = node.IsLeaving();
        }
    }

    /// <summary>
    /// Connects a stream to the session of a node. If the node does not have the requested session, it gets a new session, which replaces
    /// the previous session. Call <see cref="Refresh(string, IStoreReader)"/> to send the first message.
    /// </summary>
    /// <param name="stream">The number of the stream.</param>
    /// <param name="nodeId">The node.</param>
    /// <param name="sessionId">The session to continue. Empty for a new session.</param>
    /// <param name="now">The current time.</param>
    /// <param name="isNew">True if the session is new.</param>
    /// <exception cref="SwarmException">The node registered too many sessions in a short time. Nothing changes.</exception>
    public NodeSession Open(long stream, string nodeId, string sessionId, DateTimeOffset now, out bool isNew)
    {
        NodeSession session = GetOrAdd(nodeId);
        if (session.CanResume && SwarmId.IsValid(sessionId))
        {
            session.Id = sessionId;
        }

        isNew = sessionId.Length == 0 || sessionId != session.Id;
        if (isNew)
        {
            Register(session, now);
        }

        CloseStream(session, ReactorErrors.MustDisconnect());
        session.CanResume = false;
        session.IsRestarting = false;
        session.Stream = stream;
        session.Sending = SessionSending.Idle;
        session.ExpectHeartbeat(TimeSpan.Zero, now);
        _byStream.Add(stream, session);
        return session;
    }

    /// <summary>Checks whether a node has not connected since the change of leader, and still has time for that.</summary>
    public bool IsExpected(string nodeId) => _byNode.GetValueOrDefault(nodeId) is { CanResume: true };

    /// <summary>Returns the session of a node.</summary>
    /// <exception cref="SwarmException">The node has no session, or the session id is wrong.</exception>
    public NodeSession Check(string nodeId, string sessionId)
    {
        if (!_byNode.TryGetValue(nodeId, out NodeSession? session) || session.Id.Length == 0)
        {
            throw ReactorErrors.NotRegistered();
        }

        return session.Id == sessionId ? session : throw new SwarmException(SwarmErrorCode.InvalidArgument, "session invalid");
    }

    /// <summary>A stream ended. The session stays valid, so the node can open a new stream for it.</summary>
    /// <returns>The session. Null if the stream does not belong to a session.</returns>
    public NodeSession? OnStreamClosed(long stream)
    {
        if (_byStream.Remove(stream, out NodeSession? session))
        {
            session.Stream = 0;
        }

        return session;
    }

    /// <summary>Ends the session of a node, because the node missed its heartbeats.</summary>
    /// <returns>The node's data without a session.</returns>
    public NodeSession End(string nodeId)
    {
        NodeSession session = GetOrAdd(nodeId);
        CloseStream(session, ReactorErrors.MustDisconnect());
        session.CanResume = false;
        session.Id = "";
        return session;
    }

    /// <summary>Removes a node that is no longer in the cluster.</summary>
    public void Remove(string nodeId)
    {
        if (_byNode.Remove(nodeId, out NodeSession? session))
        {
            CompleteAnnouncements(session, ReactorErrors.NotRegistered());
            CloseStream(session, ReactorErrors.MustDisconnect());
        }
    }

    /// <summary>Ends all sessions with an error.</summary>
    public void Clear(SwarmException error)
    {
        foreach (NodeSession session in _byNode.Values)
        {
            CloseStream(session, error);
            CompleteAnnouncements(session, error);
        }

        _byNode.Clear();
        _cluster = null;
    }

    /// <summary>Responds to the announcements of a node. A null error means success.</summary>
    public void CompleteAnnouncements(string nodeId, SwarmException? error)
    {
        if (_byNode.TryGetValue(nodeId, out NodeSession? session))
        {
            CompleteAnnouncements(session, error);
        }
    }

    /// <summary>Checks whether a node must not get tasks before it has the network keys.</summary>
    public bool NeedsPortForTasks(string nodeId) =>
        _byNode.GetValueOrDefault(nodeId) is { PortWait: PortWait.KeysAndTasks };

    /// <summary>Sends the network keys to a node that had to wait for them.</summary>
    public void EndPortWait(string nodeId, IStoreReader view)
    {
        if (_byNode.TryGetValue(nodeId, out NodeSession? session))
        {
            session.PortWait = PortWait.None;
            Refresh(session, view);
        }
    }

    /// <summary>Sends the latest content to a node if it is connected.</summary>
    public void Refresh(string nodeId, IStoreReader view)
    {
        if (_byNode.TryGetValue(nodeId, out NodeSession? session))
        {
            Refresh(session, view);
        }
    }

    /// <summary>Sends the latest content to all connected nodes.</summary>
    public void RefreshAll(IStoreReader view)
    {
        foreach (NodeSession session in _byNode.Values)
        {
            Refresh(session, view);
        }
    }

    /// <summary>A message was written to a stream. The stream can now send the next message.</summary>
    public void OnDrained(long stream, IStoreReader view)
    {
        if (_byStream.TryGetValue(stream, out NodeSession? session))
        {
            bool isOutdated = session.Sending == SessionSending.Outdated;
            session.Sending = SessionSending.Idle;
            if (isOutdated)
            {
                Send(session, view);
            }
        }
    }

    private NodeSession GetOrAdd(string nodeId)
    {
        if (!_byNode.TryGetValue(nodeId, out NodeSession? session))
        {
            session = new NodeSession(nodeId);
            _byNode.Add(nodeId, session);
        }

        return session;
    }

    private void Register(NodeSession session, DateTimeOffset now)
    {
        while (session.Registrations.TryPeek(out DateTimeOffset oldest) && oldest + options.RegistrationWindow <= now)
        {
            session.Registrations.Dequeue();
        }

        if (session.Registrations.Count >= options.MaxRegistrations)
        {
            throw new SwarmException(
                SwarmErrorCode.Unavailable, $"node {session.NodeId} exceeded rate limit count of registrations");
        }

        session.Registrations.Enqueue(now);
        CompleteAnnouncements(session, new SwarmException(SwarmErrorCode.Aborted, "the node opened a new session"));
        session.Id = ids.NewId();
        session.IsLeaving = false;
    }

    private void CloseStream(NodeSession session, SwarmException error)
    {
        if (session.IsConnected)
        {
            _byStream.Remove(session.Stream);
            outputs.Close(session.Stream, error);
            session.Stream = 0;
        }
    }

    private void CompleteAnnouncements(NodeSession session, SwarmException? error)
    {
        session.Announcements.ForEach(request => outputs.Respond(request, error));
        session.Announcements.Clear();
    }

    private void Refresh(NodeSession session, IStoreReader view)
    {
        if (session.Sending != SessionSending.Idle)
        {
            session.Sending = SessionSending.Outdated;
        }
        else if (session.IsConnected)
        {
            Send(session, view);
        }
    }

    private void Send(NodeSession session, IStoreReader view)
    {
        session.Sending = SessionSending.Latest;
        var message = new SessionMessage
        {
            SessionId = session.Id,
            Node = view.Get<Node>(session.NodeId),
            RootCA = _cluster?.RootCa?.CaCert ?? ByteString.Empty,
        };
        message.Managers.AddRange(_managers);
        if (_cluster is not null && session.PortWait == PortWait.None)
        {
            message.NetworkBootstrapKeys.AddRange(_cluster.NetworkBootstrapKeys);
        }

        outputs.Send(session.Stream, message);
    }
}

/// <summary>The session of one node. A node keeps this object during a leadership term, also while it has no session.</summary>
internal sealed class NodeSession(string nodeId)
{
    // Less than the time for which a node waits for a response.
    private static readonly TimeSpan MaxHeartbeatDelay = TimeSpan.FromSeconds(2);

    private DateTimeOffset? _heartbeatDue;
    private bool _wasLate;

    public string NodeId => nodeId;

    /// <summary>The id of the session. Empty if the node has none.</summary>
    public string Id { get; set; } = "";

    /// <summary>
    /// True if the node may still have a session of the previous leader. The node can then continue this session, although this manager
    /// does not know its id.
    /// </summary>
    public bool CanResume { get; set; }

    /// <summary>True if the node announced its shutdown in this session.</summary>
    public bool IsLeaving { get; set; }

    /// <summary>True from the announcement that the node restarts until it connects again.</summary>
    public bool IsRestarting { get; set; }

    /// <summary>The data that the node must not get yet. See <see cref="GossipPortWaits"/>.</summary>
    public PortWait PortWait { get; set; }

    /// <summary>Announcements of a shutdown or restart that wait until the new status is written.</summary>
    public List<long> Announcements { get; } = [];

    /// <summary>The times of the latest registrations, oldest first. Limited by <see cref="DispatcherOptions.MaxRegistrations"/>.</summary>
    public Queue<DateTimeOffset> Registrations { get; } = [];

    /// <summary>The number of the open stream. 0 if there is none.</summary>
    public long Stream { get; set; }

    /// <summary>True if the stream of the session is open.</summary>
    public bool IsConnected => Stream != 0;

    public SessionSending Sending { get; set; }

    /// <summary>Sets the time until the next heartbeat, after a heartbeat or a new stream.</summary>
    public void ExpectHeartbeat(TimeSpan period, DateTimeOffset now) =>
        (_wasLate, _heartbeatDue) = (now - _heartbeatDue > MaxHeartbeatDelay, now + period);

    /// <summary>Checks whether the last heartbeat was late, or the next heartbeat is late.</summary>
    public bool HasLateHeartbeat(DateTimeOffset now) => _wasLate || now - _heartbeatDue > MaxHeartbeatDelay;
}

/// <summary>The message that is being written to the stream of a session.</summary>
internal enum SessionSending
{
    /// <summary>There is no such message.</summary>
    Idle,

    /// <summary>The message has the latest content.</summary>
    Latest,

    /// <summary>The content has changed since then. So another message follows.</summary>
    Outdated,
}

/// <summary>The data that a node gets only after the managers have opened or closed the gossip port.</summary>
internal enum PortWait
{
    /// <summary>The node does not wait.</summary>
    None,

    /// <summary>The network keys.</summary>
    Keys,

    /// <summary>Also the tasks. A Docker Engine never informs the others about containers that it started before it had the keys.</summary>
    KeysAndTasks,
}
