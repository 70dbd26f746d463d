// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Handles leadership changes and input from other managers.</summary>
internal sealed partial class DispatcherMachine
{
    // Null unless this manager is the leader.
    private NodeLiveness? _liveness;
    private long _lostInEarlierTerms;
    private IReadOnlyList<WeightedPeer> _managers = [];

    // Only the leader knows which managers are reachable. Its list stays valid during an election.
    private IReadOnlyList<string> _missingAtLeader = [];

    /// <summary>
    /// Gets or sets whether this manager can serve nodes as a follower, keeping its sessions as long as it is in contact with a leader.
    /// </summary>
    public bool CanServeAsFollower { get; set; }

    /// <summary>
    /// Gets how many times a node timed out without announcing a shutdown, across all of this manager's leadership terms.
    /// </summary>
    public long LostNodes => _lostInEarlierTerms + (_liveness?.LostNodes ?? 0);

    /// <inheritdoc cref="ReplacementBrake.HeldNodes"/>
    public int HeldNodes => _liveness?.HeldNodes ?? 0;

    /// <summary>Called when this manager becomes the leader. Nodes keep their status and sessions, so no writes are needed.</summary>
    public void StartLeading(IStoreReader view, DateTimeOffset now)
    {
        StopLeading();
        _reports.Stop();
        OnReset(view, now);
        DisconnectSilentNodes(now);
        _isServing = true;
        _liveness = new NodeLiveness(_options, _managerNodeId, _heartbeats, _sessions, _outputs, view, now);
        foreach (NodeSession session in _sessions.Connected.ToArray())
        {
            session.IsReported = false;
            Report(session, now);
        }

        _outputs.Add(new DispatcherOutput.CheckFormerLeader());
    }

    /// <summary>Called when this manager loses leadership.</summary>
    public void StopLeading()
    {
        if (_liveness is null)
        {
            return;
        }

        _liveness.CloseLinks();
        _lostInEarlierTerms = LostNodes;
        _liveness = null;
        if (CanServeAsFollower)
        {
            _outputs.Add(new DispatcherOutput.ExpectLeader());
        }
        else
        {
            StopServing(LeaderErrors.NotLeader());
        }
    }

    /// <summary>Starts the timeout for a former leader to hear from its successor.</summary>
    public void ExpectLeader(DateTimeOffset now)
    {
        if (_liveness is null && _isServing)
        {
            _reports.ExpectLeader(now);
        }
    }

    /// <summary>Closes all streams when the manager stops.</summary>
    public void Stop()
    {
        StopLeading();
        StopServing(new SwarmException(SwarmErrorCode.Unavailable, "this manager is stopping. Try another manager"));
    }

    /// <inheritdoc cref="NodeLiveness.OnFormerLeaderExited"/>
    public void OnFormerLeaderExited(string nodeId, DateTimeOffset now) => _liveness?.OnFormerLeaderExited(nodeId, _view, now);

    /// <inheritdoc cref="NodeLiveness.OnManagerExited"/>
    public void OnManagerExited(IEnumerable<string> nodeIds, DateTimeOffset now) => _liveness?.OnManagerExited(nodeIds, _view, now);

    /// <summary>Called when a follower opens a link to this manager.</summary>
    /// <exception cref="SwarmException">This manager is not the leader.</exception>
    public void OpenLink(long stream, string managerId, DateTimeOffset now) =>
        (_liveness ?? throw LeaderErrors.NotLeader()).OpenLink(stream, managerId, now);

    /// <summary>Processes and responds to a follower's report.</summary>
    /// <param name="stream">The link's stream number.</param>
    /// <param name="index">The committed log index.</param>
    public void OnReport(long stream, ServedNodeChanges report, ulong index, DateTimeOffset now)
    {
        if (_liveness is { } liveness)
        {
            liveness.SetLateNodes(stream, report);
            _outputs.Send(
                stream,
                new ServedNodeChangesResponse
                {
                    Index = index,
                    MovedNodeIds = { liveness.OnReport(stream, report.Changes, _view, now) },
                    MissingManagerIds = { _missingAtLeader },
                }
            );
            Disconnect(liveness.OnReport(NodeLiveness.LocalLink, [], _view, now), now);
        }
    }

    /// <summary>Called when this manager opens a link to the leader.</summary>
    public void OnLinkOpened(DateTimeOffset now)
    {
        if (_liveness is null)
        {
            DisconnectSilentNodes(now);
            _reports.OnOpened(_sessions.Connected, now);
        }
        else
        {
            // The state machine has not yet been told that it lost leadership.
            _outputs.Add(new DispatcherOutput.CloseLink());
        }
    }

    /// <summary>Processes the leader's response to a report.</summary>
    /// <param name="index">This manager's committed log index.</param>
    public void OnLinkResponse(ServedNodeChangesResponse response, ulong index, DateTimeOffset now)
    {
        Disconnect(response.MovedNodeIds, now);
        SetMissingAtLeader(response.MissingManagerIds);
        _isServing |= _reports.OnResponse(response.Index, index, now);
    }

    /// <summary>Called when the link to the leader closes.</summary>
    public void OnLinkClosed() => _reports.OnClosed();

    /// <summary>Forces nodes to reconnect when the leader turns out to run SwarmKit, which serves all nodes itself.</summary>
    public void OnLinkRejected()
    {
        if (_liveness is null)
        {
            StopServing(LeaderErrors.MustDisconnect());
        }
    }

    /// <summary>Stops serving on quorum loss, so that nodes do not wait for a leader that cannot be elected.</summary>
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
            _reports.Add(session, now);
        }
        else
        {
            Disconnect(_liveness.OnReport(NodeLiveness.LocalLink, [session.TakeChange()], _view, now), now);
        }
    }

    // A silent node may have moved to another manager long ago, for example while this one was suspended. Reporting it as connected would
    // steal it back.
    private void DisconnectSilentNodes(DateTimeOffset now) =>
        Disconnect(
            [
                .. _sessions
                    .Connected.Where(s => s.IsHeartbeatOverdue(now) && !IsExemptFromHeartbeats(s.NodeId))
                    .Select(static s => s.NodeId),
            ],
            now
        );

    // The node may have reconnected in the meantime, so notify the leader and leave the heartbeat timer running.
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
