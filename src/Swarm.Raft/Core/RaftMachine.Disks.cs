// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Internal;

namespace Swarm.Raft;

/// <summary>
/// Finds a successor for a leader with a slow disk. A probe is a heartbeat with a number in <see cref="RaftMessage.RejectHint"/>. A follower
/// flushes its log, and then returns this number. Members with etcd's library ignore it, so they never become the successor.
/// </summary>
internal sealed partial class RaftMachine
{
    private ulong _diskProbe;

    /// <summary>True if the next write must flush the disk, also if nothing has changed.</summary>
    internal bool FlushRequested { get; set; }

    internal void ProbeDisks()
    {
        _diskProbe++;
        foreach (Progress member in Tracker.Members)
        {
            if (member.Id != Id && Tracker.Configuration.IsVoter(member.Id))
            {
                Send(
                    new RaftMessage
                    {
                        Type = MessageType.MsgHeartbeat,
                        To = member.Id,
                        Commit = Math.Min(member.Match, Log.Committed),
                        RejectHint = _diskProbe,
                    }
                );
            }
        }
    }

    /// <summary>
    /// Finds a member with all entries that has responded to the last probe. The members that have responded must be a quorum, because the
    /// election needs their disks. Returns 0 if there is none.
    /// </summary>
    internal ulong FindSuccessorWithFastDisk()
    {
        if (TransferTarget != 0 || Majority.Reached(Tracker.Configuration, id => Tracker.Find(id)?.DiskProbeConfirmed ?? 0) < _diskProbe)
        {
            return 0;
        }

        foreach (Progress member in Tracker.Members)
        {
            if (member.DiskProbeConfirmed == _diskProbe && member.Match == Log.LastIndex)
            {
                return member.Id;
            }
        }

        return 0;
    }

    private void RespondToDiskProbe(in RaftMessage m)
    {
        if (m.RejectHint != 0)
        {
            FlushRequested = true;
            SendAfterPersist(
                new RaftMessage
                {
                    Type = MessageType.MsgHeartbeatResp,
                    To = m.From,
                    RejectHint = m.RejectHint,
                }
            );
        }
    }

    private void ConfirmDiskProbe(in RaftMessage m, Progress member)
    {
        if (m.RejectHint == _diskProbe)
        {
            member.DiskProbeConfirmed = _diskProbe;
        }
    }
}
