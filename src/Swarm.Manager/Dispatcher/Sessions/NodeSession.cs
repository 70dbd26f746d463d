// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using Phase = Swarm.Api.Ext.ServedNodeChange.Types.Phase;
using State = Swarm.Api.NodeStatus.Types.State;

namespace Swarm.Manager;

/// <summary>The session of one node. A node keeps this object as long as this manager serves nodes, also without a session.</summary>
internal sealed class NodeSession(string nodeId)
{
    // Less than the time for which a node waits for a response.
    private static readonly TimeSpan MaxHeartbeatDelay = TimeSpan.FromSeconds(2);

    private DateTimeOffset? _heartbeatDue;
    private bool _wasLate;

    public string NodeId => nodeId;

    /// <summary>The id of the session. Empty if the node has none.</summary>
    public string Id { get; set; } = "";

    /// <summary>The address from which the node has connected.</summary>
    public string Address { get; set; } = "";

    /// <summary>The description that the node sent with its stream, or null. Each new leader receives it, because it may not be stored yet.</summary>
    public NodeDescription? Description { get; set; }

    /// <summary>The message in the status of the node while it is READY. Usually empty.</summary>
    public string Problem { get; set; } = "";

    /// <summary>False until the current leader was informed about the current stream.</summary>
    public bool IsReported { get; set; }

    /// <summary>True if the stream can have ended because the program of the node has ended.</summary>
    public bool MayHaveEnded { get; set; }

    /// <summary>What the node has announced. Null if it has announced nothing.</summary>
    public StatusReason? Announcement
    {
        get
        {
            if (IsLeaving)
            {
                return StatusReason.NodeStopping;
            }

            return IsRestarting ? StatusReason.NodeRestarting : null;
        }
    }

    /// <summary>True if the node announced its shutdown in this session.</summary>
    public bool IsLeaving { get; set; }

    /// <summary>
    /// Set if <see cref="IsLeaving"/> is only known from the stored status, which can be from before a restart of the node. A node that really
    /// shuts down repeats its announcement after it has connected.
    /// </summary>
    public DateTimeOffset? MustAnnounceUntil { get; set; }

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

    /// <summary>Describes the current state for the leader, and marks it as reported.</summary>
    public ServedNodeChange TakeChange()
    {
        Phase phase;
        if (IsConnected)
        {
            phase = Phase.Connected;
        }
        else if (Id.Length == 0)
        {
            phase = Phase.Silent;
        }
        else if (MayHaveEnded)
        {
            phase = Phase.Broken;
        }
        else
        {
            phase = Phase.Closed;
        }

        (State state, StatusReason reason) = phase switch
        {
            Phase.Connected => Announcement is { } announced ? (State.Disconnected, announced) : (State.Ready, StatusReason.None),
            _ when IsLeaving => (State.Down, StatusReason.NodeStopping),
            Phase.Silent => (State.Down, StatusReason.NodeSilent),
            _ => (State.Disconnected, Announcement ?? StatusReason.NodeReconnecting),
        };
        var change = new ServedNodeChange
        {
            NodeId = nodeId,
            Phase = phase,
            IsNew = !IsReported && phase != Phase.Silent,
            Status = new NodeStatus
            {
                State = state,
                Message = reason == StatusReason.None ? StatusText.Create(Problem) : StatusText.Create(reason),
                Addr = IsReported ? "" : Address,
            },
            Description = IsReported ? null : Description,
        };
        IsReported = true;
        return change;
    }

    /// <summary>Sets the time until the next heartbeat, after a heartbeat or a new stream.</summary>
    public void ExpectHeartbeat(TimeSpan period, DateTimeOffset now)
    {
        _wasLate = IsHeartbeatOverdue(now);
        _heartbeatDue = now + period;
    }

    /// <summary>Checks whether the last heartbeat was late, or the next heartbeat is late.</summary>
    public bool HasLateHeartbeat(DateTimeOffset now) => _wasLate || IsHeartbeatOverdue(now);

    /// <summary>Checks whether the next heartbeat is late.</summary>
    public bool IsHeartbeatOverdue(DateTimeOffset now) => now - _heartbeatDue > MaxHeartbeatDelay;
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
