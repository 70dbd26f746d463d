// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The inputs that come from other managers, and from a change of leader.</summary>
internal sealed partial class DispatcherMachine
{
    // Null unless this manager is the leader.
    private NodeLiveness? _liveness;
    private long _lostInEarlierTerms;
    private IReadOnlyList<WeightedPeer> _managers = [];

    // Only the leader knows which managers are reachable. Its list stays valid during an election.
    private IReadOnlyList<string> _missingAtLeader = [];

    /// <summary>True if another manager can be the leader. This manager then keeps its sessions while it has contact with a leader.</summary>
    public bool CanFollow { get; set; }

    /// <summary>How often a node missed its heartbeats without an announced shutdown, in all leadership terms of this manager.</summary>
    public long LostNodes => _lostInEarlierTerms + (_liveness?.LostNodes ?? 0);

    /// <summary>This manager became the leader. It writes nothing: all nodes keep their status and their sessions.</summary>
    public void StartLeading(IStoreReader view, DateTimeOffset now)
    {
        StopLeading();
        _reports.Stop();
        OnReset(view, now);
        DisconnectSilentNodes(now);
        _isServing = true;
        _liveness = new NodeLiveness(_options, _managerNodeId, _heartbeats, _outputs, view, now);
        foreach (NodeSession session in _sessions.Connected.ToArray())
        {
            session.IsReported = false;
            Report(session, now);
        }

        _outputs.Add(new DispatcherOutput.CheckFormerLeader());
    }

    /// <summary>This manager is no longer the leader.</summary>
    public void StopLeading()
    {
        if (_liveness is null)
        {
            return;
        }

        _liveness.CloseLinks();
        _lostInEarlierTerms = LostNodes;
        _liveness = null;
        if (CanFollow)
        {
            _outputs.Add(new DispatcherOutput.ExpectLeader());
        }
        else
        {
            StopServing(LeaderErrors.NotLeader());
        }
    }

    /// <summary>Starts the time in which a former leader must hear from the next leader.</summary>
    public void ExpectLeader(DateTimeOffset now)
    {
        if (_liveness is null && _isServing)
        {
            _reports.ExpectLeader(now);
        }
    }

    /// <summary>This manager stops. Closes all streams.</summary>
    public void Stop()
    {
        StopLeading();
        StopServing(new SwarmException(SwarmErrorCode.Unavailable, "this manager is stopping. Try another manager"));
    }

    /// <inheritdoc cref="NodeLiveness.OnFormerLeaderEnded"/>
    public void OnFormerLeaderEnded(string nodeId, DateTimeOffset now) => _liveness?.OnFormerLeaderEnded(nodeId, _view, now);

    /// <inheritdoc cref="NodeLiveness.OnManagerEnded"/>
    public void OnManagerEnded(IEnumerable<string> nodeIds, DateTimeOffset now) => _liveness?.OnManagerEnded(nodeIds, _view, now);

    /// <summary>A follower has opened its link to this manager.</summary>
    /// <exception cref="SwarmException">This manager is not the leader.</exception>
    public void OpenLink(long stream, string managerId, DateTimeOffset now) =>
        (_liveness ?? throw LeaderErrors.NotLeader()).OpenLink(stream, managerId, now);

    /// <summary>Processes a report of a follower, and responds to it.</summary>
    /// <param name="stream">The number of the link.</param>
    /// <param name="index">The version of the committed state.</param>
    public void OnReport(long stream, ServedNodeChanges report, ulong index, DateTimeOffset now)
    {
        if (_liveness is { } liveness)
        {
            _outputs.Send(
                stream,
                new ServedNodeChangesResponse
                {
                    Index = index,
                    MovedNodeIds = { liveness.OnReport(stream, report.Changes, _view, now) },
                    MissingManagerIds = { _missingAtLeader },
                }
            );
            Disconnect(liveness.OnReport(NodeLiveness.OwnLink, [], _view, now), now);
        }
    }

    /// <summary>This manager has opened a link to the leader.</summary>
    public void OnLinkOpened(DateTimeOffset now)
    {
        if (_liveness is null)
        {
            DisconnectSilentNodes(now);
            _reports.OnOpened(_sessions.Connected, now);
        }
        else
        {
            // The end of this manager's own term has not arrived yet.
            _outputs.Add(new DispatcherOutput.CloseLink());
        }
    }

    /// <summary>Processes the response of the leader to a report.</summary>
    /// <param name="index">The version of this manager's committed state.</param>
    public void OnLinkResponse(ServedNodeChangesResponse response, ulong index, DateTimeOffset now)
    {
        Disconnect(response.MovedNodeIds, now);
        SetMissingAtLeader(response.MissingManagerIds);
        _isServing |= _reports.OnResponse(response.Index, index, now);
    }

    /// <summary>The link to the leader has ended.</summary>
    public void OnLinkClosed() => _reports.OnClosed();

    /// <summary>The leader is a SwarmKit manager, and must serve all nodes itself. So the nodes must connect again.</summary>
    public void OnLinkRejected()
    {
        if (_liveness is null)
        {
            StopServing(LeaderErrors.MustDisconnect());
        }
    }

    /// <summary>No leader can be elected now. So nodes need not wait for one.</summary>
    public void OnQuorumLost()
    {
        if (_liveness is null)
        {
            StopServing(NoLeader());
        }
    }

    private void SetMissingAtLeader(IReadOnlyList<string> nodeIds)
    {
        if (!nodeIds.SequenceEqual(_missingAtLeader))
        {
            _missingAtLeader = nodeIds;
            SendManagers();
        }
    }

    private void SendManagers()
    {
        _sessions.SetManagers([
            .. _managers.Select(m =>
                _missingAtLeader.Contains(m.Peer.NodeId) ? new WeightedPeer { Peer = m.Peer, Weight = ManagerStatusList.MissingWeight } : m
            ),
        ]);
        _sessions.RefreshAll(_view);
    }

    private void Report(NodeSession session, DateTimeOffset now)
    {
        if (_liveness is null)
        {
            _reports.Add(session);
        }
        else
        {
            Disconnect(_liveness.OnReport(NodeLiveness.OwnLink, [session.TakeChange()], _view, now), now);
        }
    }

    // Such a node may use another manager since long, for example if this manager was paused. A new report would take the node from there.
    private void DisconnectSilentNodes(DateTimeOffset now) =>
        Disconnect(
            [
                .. _sessions
                    .Connected.Where(s => s.IsHeartbeatOverdue(now) && !IsExemptFromHeartbeats(s.NodeId))
                    .Select(static s => s.NodeId),
            ],
            now
        );

    // The node may have returned in the meantime. So the leader gets a report, and the wait for heartbeats continues.
    private void Disconnect(IEnumerable<string> nodeIds, DateTimeOffset now)
    {
        foreach (string nodeId in nodeIds)
        {
            if (_sessions.Disconnect(nodeId) is { } session)
            {
                _assignments.Close(nodeId, LeaderErrors.MustDisconnect());
                Report(session, now);
            }
        }
    }

    private void StopServing(SwarmException error)
    {
        _isServing = false;
        _reports.Stop();
        _sessions.Clear(error);
        _assignments.CloseAll(error);
        _taskStatuses.Clear(error);
        _heartbeats.Clear();
        _portWaits.Clear();
        _secrets.Clear();
    }
}
