// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>Adapts elections and leadership to a slow local disk. Used only on the decide queue.</summary>
internal sealed class SlowDiskRules(RaftNode node, RawNode core)
{
    // One write for the candidate's vote, one for the voters', and one that may be queued ahead of either.
    private const int WritesPerElection = 3;

    // Hold successors to a stricter limit than the leader, so that leadership does not flap between members with similar disks.
    private const int ProbesPerElectionTimeout = 4;

    private long? _probed;
    private ulong _term = core.Term;
    private long _termStarted = node.Time.GetTimestamp();

    /// <summary>
    /// Returns whether to pause the election timer. Otherwise, no election could finish when writes take longer than the timeout.
    /// </summary>
    public bool DelaysElection()
    {
        if (_term != core.Term)
        {
            _term = core.Term;
            _termStarted = node.Time.GetTimestamp();
        }

        if (!core.IsAwaitingElection)
        {
            return false;
        }

        TimeSpan writeTime = node.Writing.LastWriteTime;
        return node.OldestWriteAge > node.Deciding.TickInterval
            || (writeTime > node.Deciding.TickInterval && node.Time.GetElapsedTime(_termStarted) < WritesPerElection * writeTime);
    }

    /// <summary>Strips the probe from a heartbeat if the local disk is also slow, since a single flush could be fast by chance.</summary>
    public RaftMessage StripProbeIfDiskSlow(in RaftMessage message) =>
        message.Type == MessageType.MsgHeartbeat
        && message.RejectHint > 0
        && node.OldestWriteAge > node.ElectionTimeout / ProbesPerElectionTimeout
            ? message with
            {
                RejectHint = 0,
            }
            : message;

    /// <summary>Transfers leadership if a write has been pending for an election timeout and a quorum has much faster disks.</summary>
    public void CheckLeader()
    {
        TimeSpan timeout = node.ElectionTimeout;
        if (core.Role != RaftRole.Leader || node.OldestWriteAge < timeout)
        {
            _probed = null;
            return;
        }

        TimeSpan sinceProbe = _probed is { } probed ? node.Time.GetElapsedTime(probed) : TimeSpan.MaxValue;
        if (sinceProbe >= timeout)
        {
            _probed = node.Time.GetTimestamp();
            core.ProbeDisks();
        }
        else if (sinceProbe <= timeout / ProbesPerElectionTimeout && core.FindSuccessorWithFastDisk() is > 0 and var successor)
        {
            core.TransferLeadership(successor);
        }
    }
}
