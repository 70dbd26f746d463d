// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// Finds a successor for a leader with a slow disk. A probe is a heartbeat with a sequence number in <see cref="RaftMessage.RejectHint"/>,
/// which followers echo after flushing their logs. Peers running etcd's Raft library ignore it and are never chosen.
/// </summary>
internal sealed partial class RaftMachine
{
    private ulong _diskProbe;

    /// <summary>Whether the next write must flush to disk, even if nothing has changed.</summary>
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
    /// Returns an up-to-date member that answered the last probe, or 0 if there is none. A quorum must have answered, because voting
    /// requires a disk write.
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
