// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Tracks this manager's node sessions. A session stream carries the node's record, the manager list, the root certificate and the network
/// keys, and resends them on any change. Slow nodes receive only the latest version. Deterministic, with no clock or I/O. Not thread-safe.
/// </summary>
/// <param name="options">The validated options.</param>
/// <param name="ids">Generates session IDs.</param>
/// <param name="outputs">Receives messages, stream closures and responses.</param>
internal sealed class NodeSessions(DispatcherOptions options, IIdGenerator ids, DispatcherOutputs outputs)
{
    private static readonly TimeSpan AnnouncementTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LateCountLifetime = TimeSpan.FromSeconds(1);

    private readonly SortedDictionary<string, NodeSession> _byNode = new(StringComparer.Ordinal);
    private readonly Dictionary<long, NodeSession> _byStream = [];
    private IReadOnlyList<WeightedPeer> _managers = [];
    private Cluster? _cluster;
    private (int Count, DateTimeOffset Until) _late;

    /// <summary>The managers that nodes can connect to.</summary>
    public IReadOnlyList<WeightedPeer> Managers => _managers;

    /// <summary>The number of nodes with an open session stream.</summary>
    public int ConnectedNodes => _byStream.Count;

    /// <summary>The sessions with an open stream, ordered by node ID.</summary>
    public IEnumerable<NodeSession> Connected => _byNode.Values.Where(static s => s.IsConnected);

    /// <summary>Counts the connected nodes whose heartbeat is overdue. The result can be a second old.</summary>
    public int CountLate(DateTimeOffset now)
    {
        if (now >= _late.Until)
        {
            _late = (_byStream.Values.Count(session => session.IsHeartbeatOverdue(now)), now + LateCountLifetime);
        }

        return _late.Count;
    }

    /// <summary>Sets the managers that nodes can connect to. Call <see cref="RefreshAll"/> to send them.</summary>
    public void SetManagers(IReadOnlyList<WeightedPeer> managers) => _managers = managers;

    /// <summary>Sets the latest version of the cluster. Call <see cref="RefreshAll"/> to send it.</summary>
    /// <returns>True if any data sent to nodes has changed.</returns>
    public bool SetCluster(Cluster? cluster)
    {
        Cluster? before = _cluster;
        _cluster = cluster;
        return !Equals(before?.NetworkBootstrapKeys, cluster?.NetworkBootstrapKeys)
            || !Equals(before?.RootCa?.CaCert, cluster?.RootCa?.CaCert);
    }

    /// <summary>
    /// Attaches a stream to a node's session. If the requested session cannot be resumed, a new one replaces any previous session. Call
    /// <see cref="Refresh(string, IStoreReader)"/> to send the first message.
    /// </summary>
    /// <param name="stream">The stream ID.</param>
    /// <param name="node">The stored node.</param>
    /// <param name="sessionId">The session to resume, or empty for a new session.</param>
    /// <param name="isNew">True if the session is new.</param>
    /// <exception cref="SwarmException">The node exceeded the registration rate limit. No state is changed.</exception>
    public NodeSession Open(long stream, Node node, string sessionId, DateTimeOffset now, out bool isNew)
    {
        // A node may resume a session from an earlier leadership term or another manager, but a DOWN node must register again.
        bool isUnknown = !_byNode.ContainsKey(node.Id);
        NodeSession session = GetOrAdd(node.Id);
        bool mayBeFromOtherManager = _managers.Count > 1 && !session.IsConnected && session.Id != sessionId;
        bool mayContinue = ObjectNaming.IsId(sessionId) && node.Status?.State != NodeStatus.Types.State.Down;
        if ((isUnknown || mayBeFromOtherManager) && mayContinue)
        {
            session.Id = sessionId;
            session.IsLeaving = false;
        }

        if (sessionId == session.Id && !session.IsLeaving && node.IsLeaving())
        {
            session.IsLeaving = true;
            session.MustAnnounceUntil = now + AnnouncementTimeout;
        }

        isNew = sessionId.Length == 0 || sessionId != session.Id;
        if (isNew)
        {
            Register(session, now);
        }

        CloseStream(session, LeaderErrors.MustDisconnect());
        session.IsRestarting = false;
        session.IsReported = false;
        session.MayHaveExited = false;
        session.Stream = stream;
        session.Sending = SessionSending.Idle;
        session.ExpectHeartbeat(TimeSpan.Zero, now);
        _byStream.Add(stream, session);
        return session;
    }

    /// <summary>Validates and returns a node's session.</summary>
    /// <exception cref="SwarmException">The node has no session, or the session ID does not match.</exception>
    public NodeSession Check(string nodeId, string sessionId)
    {
        if (!_byNode.TryGetValue(nodeId, out NodeSession? session) || session.Id.Length == 0)
        {
            throw LeaderErrors.NotRegistered();
        }

        return session.Id == sessionId ? session : throw new SwarmException(SwarmErrorCode.InvalidArgument, SwarmKitTexts.SessionInvalid);
    }

    /// <summary>Detaches a closed stream. The session stays valid so that the node can resume it.</summary>
    /// <returns>The session, or null if the stream does not belong to one.</returns>
    public NodeSession? OnStreamClosed(long stream)
    {
        if (_byStream.Remove(stream, out NodeSession? session))
        {
            session.Stream = 0;
        }

        return session;
    }

    /// <summary>Expires a node's session after missed heartbeats.</summary>
    /// <returns>The node's state, with the session ID cleared.</returns>
    public NodeSession Expire(string nodeId)
    {
        NodeSession session = GetOrAdd(nodeId);
        CloseStream(session, LeaderErrors.MustDisconnect());
        session.Id = "";
        session.Description = null;
        return session;
    }

    /// <summary>Closes the stream of a node that has connected to another manager. The session stays valid.</summary>
    /// <returns>The session, or null if it had no open stream.</returns>
    public NodeSession? Disconnect(string nodeId)
    {
        if (_byNode.GetValueOrDefault(nodeId) is not { IsConnected: true } session)
        {
            return null;
        }

        CloseStream(session, LeaderErrors.MustDisconnect());
        return session;
    }

    /// <summary>Removes a node that is no longer in the cluster.</summary>
    public void Remove(string nodeId)
    {
        if (_byNode.Remove(nodeId, out NodeSession? session))
        {
            CompleteAnnouncements(session, LeaderErrors.NotRegistered());
            CloseStream(session, LeaderErrors.MustDisconnect());
        }
    }

    /// <summary>Terminates all sessions with an error.</summary>
    public void Clear(SwarmException error)
    {
        foreach (NodeSession session in _byNode.Values)
        {
            CloseStream(session, error);
            CompleteAnnouncements(session, error);
        }

        _byNode.Clear();
    }

    /// <summary>Acknowledges a node's shutdown or restart announcements once its stored status reflects them.</summary>
    public void CompleteAnnouncements(Node stored)
    {
        if (
            _byNode.GetValueOrDefault(stored.Id) is { Announcements.Count: > 0 } session
            && stored.Status.GetReason() == session.Announcement
        )
        {
            CompleteAnnouncements(session, null);
        }
    }

    /// <summary>Checks whether a node's tasks are withheld until it has the network keys.</summary>
    public bool NeedsPortForTasks(string nodeId) => _byNode.GetValueOrDefault(nodeId)?.PortWait == PortWait.KeysAndTasks;

    /// <summary>Sends a node the network keys that were withheld.</summary>
    public void EndPortWait(string nodeId, IStoreReader view)
    {
        if (_byNode.TryGetValue(nodeId, out NodeSession? session))
        {
            session.PortWait = PortWait.None;
            Refresh(session, view);
        }
    }

    /// <summary>Sends an up-to-date session message to a node if it is connected.</summary>
    public void Refresh(string nodeId, IStoreReader view)
    {
        if (_byNode.TryGetValue(nodeId, out NodeSession? session))
        {
            Refresh(session, view);
        }
    }

    /// <summary>Sends an up-to-date session message to all connected nodes.</summary>
    public void RefreshAll(IStoreReader view)
    {
        foreach (NodeSession session in _byNode.Values)
        {
            Refresh(session, view);
        }
    }

    /// <summary>Handles a completed stream write, sending another message if the last one is stale.</summary>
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
            throw new SwarmException(SwarmErrorCode.Unavailable, $"node {session.NodeId} exceeded rate limit count of registrations");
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
            message.NetworkBootstrapKeys.AddRange(SelectKeys(_cluster, message.Node, session.Description));
        }

        outputs.Send(session.Stream, message);
    }

    private static IEnumerable<EncryptionKey> SelectKeys(Cluster cluster, Node? node, NodeDescription? reported)
    {
        if (node is null)
        {
            return [];
        }

        // The first message can be sent before the reported reservation is stored.
        Node described = ReservedNodes.Pin(node).WithDescription(reported ?? node.Description);
        if (!described.IsReservedWorker())
        {
            return cluster.NetworkBootstrapKeys;
        }

        // The gossip keys would let it read and forge the records of every network. A Docker Engine cannot use the other keys alone.
        bool hasEncryptedNetwork = node.Attachments.Any(static a => a.Network?.GetOption(NetworkObjects.EncryptedOption) is not null);
        return hasEncryptedNetwork && !DockerWorkers.IsDockerEngine(described)
            ? cluster.NetworkBootstrapKeys.Where(static key => key.Subsystem == NetworkObjects.IpsecKeySubsystem)
            : [];
    }
}
