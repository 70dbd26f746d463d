// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>Handles messages from the leader (paper §5.3, §7).</summary>
internal sealed partial class RaftMachine
{
    private const int IntervalsRemembered = 10;
    private int _sinceHeartbeat;
    private int _heartbeatInterval;
    private int _lastInterval;

    /// <summary>The tick at which the heartbeat interval was last measured or reduced.</summary>
    private long _intervalUpdated;

    private void Follow(in RaftMessage m)
    {
        if (Role != RaftRole.Follower)
        {
            BecomeFollower(m.Term, m.From);
        }

        if (Leader != 0 && Leader != m.From)
        {
            throw new RaftStateException($"members {Leader} and {m.From} are both leaders of term {Term}");
        }

        Leader = m.From;
        RestartElectionTimer();
        _unansweredRounds = 0;
        _leaseExpired = false;
        Promise();
        switch (m.Type)
        {
            case MessageType.MsgApp:
                AppendEntries(m);
                break;
            case MessageType.MsgHeartbeat:
                MeasureHeartbeat(m);
                Log.CommitTo(m.Commit);
                Send(
                    new RaftMessage
                    {
                        Type = MessageType.MsgHeartbeatResp,
                        To = m.From,
                        Context = m.Context,
                    }
                );
                RespondToDiskProbe(m);
                break;
            default:
                InstallSnapshot(m);
                break;
        }
    }

    /// <summary>
    /// Estimates the leader's heartbeat interval. Uses the shorter of the last two intervals, because a single long one may be a network
    /// glitch or pause. The estimate decays, so that a slow former leader does not delay elections forever.
    /// </summary>
    private void MeasureHeartbeat(in RaftMessage m)
    {
        int before = _heartbeatInterval;
        if (!m.Context.IsEmpty && _options.ReadMode == ReadMode.Quorum)
        {
            // Don't sample a heartbeat triggered by a read, because it arrives early. Do decay the estimate occasionally, or continuous
            // reads would preserve a value from an earlier leader.
            if (_ticks - _intervalUpdated >= IntervalsRemembered * before)
            {
                _heartbeatInterval = Decay(before);
                _intervalUpdated = _ticks;
            }
        }
        else
        {
            int seen = Math.Min(Math.Min(_sinceHeartbeat, _lastInterval), _options.ElectionTicks);
            _lastInterval = _sinceHeartbeat;
            _heartbeatInterval = Math.Max(seen, Decay(before));
            _intervalUpdated = _ticks;
        }

        _sinceHeartbeat = 0;
        if (_heartbeatInterval != before)
        {
            RandomizeElectionTimeout();
        }
    }

    private static int Decay(int interval) => interval - ((interval + 3) / 4);

    private void AppendEntries(in RaftMessage m)
    {
        if (m.Index < Log.Committed)
        {
            // Either a stale message or the first from a new leader.
            Log.RequireCommitted(m.Index, m.LogTerm);
            foreach (ref readonly LogEntry entry in m.Entries.Span)
            {
                Log.RequireCommitted(entry.Index, entry.Term);
            }

            SendAfterPersist(
                new RaftMessage
                {
                    Type = MessageType.MsgAppResp,
                    To = m.From,
                    Index = Log.Committed,
                }
            );
            return;
        }

        Log.RequireCommitted(m.Index, m.LogTerm);
        if (Log.TryAppend(m.Index, m.LogTerm, m.Entries.Span))
        {
            ulong last = m.Index + (ulong)m.Entries.Length;
            Log.CommitTo(Math.Min(m.Commit, last));
            SendAfterPersist(
                new RaftMessage
                {
                    Type = MessageType.MsgAppResp,
                    To = m.From,
                    Index = last,
                }
            );
            return;
        }

        // Hint at where the logs may match, skipping entries whose term is higher than the leader's at that position (paper, end of §5.3).
        (ulong hint, ulong hintTerm) = Log.LastAtOrBelow(Math.Min(m.Index, Log.LastIndex), m.LogTerm);
        Send(
            new RaftMessage
            {
                Type = MessageType.MsgAppResp,
                To = m.From,
                Index = m.Index,
                Reject = true,
                RejectHint = hint,
                LogTerm = hintTerm,
            }
        );
    }

    private void InstallSnapshot(in RaftMessage m)
    {
        SnapshotMetadata snapshot = m.Snapshot!;
        bool taken = TryRestore(snapshot);
        SendAfterPersist(
            new RaftMessage
            {
                Type = MessageType.MsgAppResp,
                To = m.From,
                Index = taken ? Log.LastIndex : Log.Committed,
            }
        );
    }

    private bool TryRestore(SnapshotMetadata snapshot)
    {
        ConfState members = snapshot.Configuration;
        // The snapshot need not include this member, which may have been added by a later entry.
        if (snapshot.Index <= Log.Committed)
        {
            Log.RequireCommitted(snapshot.Index, snapshot.Term);
            return false;
        }

        if (Log.Matches(snapshot.Index, snapshot.Term))
        {
            // The log already has all these entries. Only the commit index was too low.
            Log.CommitTo(snapshot.Index);
            return false;
        }

        Log.Restore(snapshot);
        Tracker.Reconfigure(members, Log.LastIndex);
        return true;
    }
}
