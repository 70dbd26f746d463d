// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>Processes the messages of the leader (paper §5.3, §7).</summary>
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
    /// Measures the heartbeat interval of the leader. A single long interval can be a network failure or a pause, so the shorter one of two
    /// consecutive intervals counts. The measured value decreases slowly. So a slow leader of the past does not delay elections forever.
    /// </summary>
    private void MeasureHeartbeat(in RaftMessage m)
    {
        int before = _heartbeatInterval;
        if (!m.Context.IsEmpty && _options.ReadMode == ReadMode.Quorum)
        {
            // A read caused this heartbeat, so it arrived early. The next normal heartbeat comes after a full interval. But if reads never
            // stop, the old value may belong to an earlier leader.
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
            DrawElectionTimeout();
        }
    }

    private static int Decay(int interval) => interval - ((interval + 3) / 4);

    private void AppendEntries(in RaftMessage m)
    {
        if (m.Index < Log.Committed)
        {
            // This is an old message, or the first one of a new leader.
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

        // Suggest a position where the logs may match. They cannot match where the term of this log is higher than the leader's term
        // (paper, end of §5.3).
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
        // The snapshot does not have to contain this member: a new member finds its own addition in the entries after the snapshot.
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
