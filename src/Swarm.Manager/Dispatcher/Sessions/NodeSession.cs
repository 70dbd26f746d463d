// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using Phase = Swarm.Api.Ext.ServedNodeChange.Types.Phase;
using State = Swarm.Api.NodeStatus.Types.State;

namespace Swarm.Manager;

/// <summary>
/// Holds a node's session state. The object outlives individual sessions and is kept as long as this manager serves nodes.
/// </summary>
internal sealed class NodeSession(string nodeId)
{
    // Shorter than the node's response timeout.
    private static readonly TimeSpan MaxHeartbeatDelay = TimeSpan.FromSeconds(2);

    private DateTimeOffset? _heartbeatDue;
    private bool _wasLate;

    public string NodeId => nodeId;

    /// <summary>The session ID, or empty if the node has no session.</summary>
    public string Id { get; set; } = "";

    /// <summary>The address the node connected from.</summary>
    public string Address { get; set; } = "";

    /// <summary>
    /// The description the node sent when it opened its stream, or null. Resent to each new leader in case it has not been stored yet.
    /// </summary>
    public NodeDescription? Description { get; set; }

    /// <summary>The node's status message while it is READY. Usually empty.</summary>
    public string Problem { get; set; } = "";

    /// <summary>Whether the current stream has been reported to the current leader.</summary>
    public bool IsReported { get; set; }

    /// <summary>Whether the stream may have closed because the node's process exited.</summary>
    public bool MayHaveExited { get; set; }

    /// <summary>The shutdown or restart that the node has announced, or null.</summary>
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
    /// The deadline for confirming a shutdown. Set when <see cref="IsLeaving"/> comes only from the stored status, which may predate a node
    /// restart. A node that is really shutting down announces it again after connecting.
    /// </summary>
    public DateTimeOffset? MustAnnounceUntil { get; set; }

    /// <summary>Whether the node has announced a restart and not yet reconnected.</summary>
    public bool IsRestarting { get; set; }

    /// <summary>What is currently withheld from the node. See <see cref="GossipPortWaits"/>.</summary>
    public PortWait PortWait { get; set; }

    /// <summary>Shutdown and restart announcements that are waiting for the new status to be written.</summary>
    public List<long> Announcements { get; } = [];

    /// <summary>The times of the latest registrations, oldest first. Limited by <see cref="DispatcherOptions.MaxRegistrations"/>.</summary>
    public Queue<DateTimeOffset> Registrations { get; } = [];

    /// <summary>The ID of the open stream, or 0 if there is none.</summary>
    public long Stream { get; set; }

    /// <summary>Whether the session stream is open.</summary>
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
        else if (MayHaveExited)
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
            Phase.Silent => (State.Down, StatusReason.HeartbeatTimeout),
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

    /// <summary>Checks whether the last heartbeat was late or the next one is overdue.</summary>
    public bool HasLateHeartbeat(DateTimeOffset now) => _wasLate || IsHeartbeatOverdue(now);

    /// <summary>Checks whether the next heartbeat is overdue.</summary>
    public bool IsHeartbeatOverdue(DateTimeOffset now) => now - _heartbeatDue > MaxHeartbeatDelay;
}

/// <summary>The send state of a session stream.</summary>
internal enum SessionSending
{
    /// <summary>No message is in flight.</summary>
    Idle,

    /// <summary>The message in flight is up to date.</summary>
    Latest,

    /// <summary>The message in flight is stale, so another will follow.</summary>
    Outdated,
}

/// <summary>Specifies what is withheld from a node until the managers have opened or released the gossip port.</summary>
internal enum PortWait
{
    /// <summary>Nothing is withheld.</summary>
    None,

    /// <summary>The network keys.</summary>
    Keys,

    /// <summary>
    /// The network keys and tasks. A Docker Engine never tells its peers about containers it started before it had the keys.
    /// </summary>
    KeysAndTasks,
}
