// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>Leader logic: accepts, replicates and commits proposals (paper §5.3, §5.4; flow control as in thesis §10.2).</summary>
internal sealed partial class RaftMachine
{
    /// <summary>The size, in bytes, of this leader's proposals that have not yet been handed to the application to apply.</summary>
    private long _uncommitted;

    /// <summary>
    /// The latest run of entries whose commit need not be announced immediately. Applies only while the run is at the end of the log.
    /// </summary>
    private (ulong First, ulong Last) _notUrgent;

    private ulong LastUrgentIndex => _notUrgent.Last == Log.LastIndex ? _notUrgent.First - 1 : Log.LastIndex;

    /// <summary>Lets the last entry's commit notification piggyback on the next append or heartbeat.</summary>
    internal void MarkLastAsNotUrgent() =>
        _notUrgent = (_notUrgent.Last == Log.LastIndex - 1 ? _notUrgent.First : Log.LastIndex, Log.LastIndex);

    internal ProposalResult Propose(ReadOnlyMemory<byte> data, EntryType type)
    {
        if (Role != RaftRole.Leader)
        {
            return ForwardProposal(data, type);
        }

        if (TransferTarget != 0)
        {
            return ProposalResult.LeaderTransferring;
        }

        if (Tracker.Find(Id) is null)
        {
            return ProposalResult.NoLeader;
        }

        if (!data.IsEmpty && _uncommitted > 0 && _uncommitted + data.Length > _options.MaxUncommittedBytes)
        {
            return ProposalResult.UncommittedLimitExceeded;
        }

        _uncommitted += data.Length;
        Log.Append(new LogEntry(Term, Log.LastIndex + 1, data, type));
        _appendsDue = true;
        return ProposalResult.Accepted;
    }

    /// <summary>Subtracts newly committed entries from the uncommitted byte count.</summary>
    internal void OnCommitted(ReadOnlySpan<LogEntry> entries)
    {
        if (Role == RaftRole.Leader)
        {
            foreach (LogEntry entry in entries)
            {
                // Entries of earlier terms were never counted.
                _uncommitted = entry.Term == Term ? Math.Max(0, _uncommitted - entry.Data.Length) : _uncommitted;
            }
        }
    }

    /// <summary>Counts the leader's newly persisted entries toward the quorum, like an acknowledgment from a follower.</summary>
    internal void OnStable()
    {
        if (Role == RaftRole.Leader && Tracker.Find(Id) is { } self && self.Acknowledge(Log.Stable))
        {
            UpdateCommitIndex();
        }
    }

    /// <summary>Sends pending entries and commit index updates.</summary>
    internal void FlushAppends()
    {
        if (!_appendsDue || Role != RaftRole.Leader)
        {
            return;
        }

        _appendsDue = false;
        foreach (Progress member in Tracker.Members)
        {
            if (member.Id != Id)
            {
                while (TrySendAppend(member))
                {
                    // Send messages until the window is full.
                }
            }
        }
    }

    /// <summary>True if a member needs a newer snapshot than the latest one.</summary>
    internal bool SnapshotRequired { get; set; }

    internal bool AppendsDue => _appendsDue && Role == RaftRole.Leader;

    internal void OnUnreachable(ulong id)
    {
        // In-flight messages were probably lost, so probe to find out which entries the member has.
        if (Role == RaftRole.Leader && Tracker.Find(id) is { State: ProgressState.Replicate } member)
        {
            member.BecomeProbe();
        }
    }

    internal void SnapshotSent(ulong id, bool arrived)
    {
        if (Role != RaftRole.Leader || Tracker.Find(id) is not { State: ProgressState.Snapshot } member)
        {
            return;
        }

        if (!arrived)
        {
            member.ClearPendingSnapshot();
        }

        // Pause until the member responds, for example to a heartbeat, so that failed transfers are not retried in a tight loop.
        member.BecomeProbe();
        member.ProbeSent = true;
    }

    /// <summary>
    /// Gets the first entry that a live follower still needs, or the entry after <paramref name="last"/>. Followers that need more than
    /// <paramref name="maxBytes"/> are ignored, so a stalled transfer cannot pin the log.
    /// </summary>
    internal ulong GetFirstIndexNeededByFollowers(ulong last, long maxBytes)
    {
        ulong keepFrom = last + 1;
        if (Role != RaftRole.Leader)
        {
            return keepFrom;
        }

        ulong oldest = Log.KeepFrom(last, long.MaxValue, maxBytes);
        foreach (Progress member in Tracker.Members)
        {
            // A saturated link delays responses, so allow a few election timeouts. The transport reports a failed snapshot transfer.
            bool isLive = member.State == ProgressState.Snapshot || member.SilentTicks <= 3 * _options.ElectionTicks;
            ulong needed = member.State == ProgressState.Replicate ? member.Match + 1 : member.Next;
            if (member.Id != Id && isLive && needed >= oldest)
            {
                keepFrom = Math.Min(keepFrom, needed);
            }
        }

        return keepFrom;
    }

    private void StepLeader(in RaftMessage m)
    {
        if (m.Type == MessageType.MsgProp)
        {
            StepForwardedProposal(m);
            return;
        }

        if (m.Type == MessageType.MsgReadIndex && m.Entries.Length == 1)
        {
            _ = ReadIndex(m.Entries.Span[0].Data, m.From);
            return;
        }

        if (Tracker.Find(m.From) is not { } member)
        {
            return;
        }

        switch (m.Type)
        {
            case MessageType.MsgAppResp:
                member.RecentActive = true;
                member.SilentTicks = 0;
                StepAppendResponse(m, member);
                break;
            case MessageType.MsgHeartbeatResp:
                member.RecentActive = true;
                member.SilentTicks = 0;
                StepHeartbeatResponse(m, member);
                break;
            case MessageType.MsgTransferLeader:
                TransferTo(m.From);
                break;
        }
    }

    private void StepAppendResponse(in RaftMessage m, Progress member)
    {
        if (m.Reject)
        {
            // Skip all positions where the terms differ, because the logs cannot match there.
            ulong hint = m.LogTerm > 0 ? Log.LastAtOrBelow(m.RejectHint, m.LogTerm).Index : m.RejectHint;
            if (member.StepBack(m.Index, hint))
            {
                if (member.State == ProgressState.Replicate)
                {
                    member.BecomeProbe();
                }

                _appendsDue = true;
            }

            return;
        }

        if (m.Index > Log.LastIndex)
        {
            // Ignore an acknowledgment beyond the end of our log.
            return;
        }

        bool isNew = member.Acknowledge(m.Index);
        if (!isNew && !(member.Match == m.Index && member.State == ProgressState.Probe))
        {
            return;
        }

        switch (member.State)
        {
            case ProgressState.Probe:
                member.BecomeReplicate();
                break;
            case ProgressState.Snapshot when member.Match + 1 >= Log.FirstIndex:
                member.BecomeReplicate();
                break;
            case ProgressState.Replicate:
                member.Inflights.FreeTo(m.Index);
                break;
        }

        _appendsDue = true;
        UpdateCommitIndex();
        if (m.From == TransferTarget && member.Match == Log.LastIndex)
        {
            SendTimeoutNow(m.From);
        }
    }

    private void StepHeartbeatResponse(in RaftMessage m, Progress member)
    {
        member.ProbeSent = false;
        if (member.Match < Log.LastIndex || member.State == ProgressState.Probe)
        {
            member.MustSendOnce = true;
            _appendsDue = true;
        }

        // Resend MsgTimeoutNow: the first may have been lost, or ignored while the target had an unapplied membership change.
        if (m.From == TransferTarget && member.Match == Log.LastIndex)
        {
            SendTimeoutNow(m.From);
        }

        ConfirmRound(member, m.Context.Span);
        ConfirmDiskProbe(m, member);
    }

    private void StepForwardedProposal(in RaftMessage m)
    {
        foreach (LogEntry entry in m.Entries.Span)
        {
            // Forwarded proposals get no response, so to the sender a rejection looks like a lost message.
            if (entry.Type == EntryType.Normal)
            {
                _ = Propose(entry.Data, EntryType.Normal);
            }
            else
            {
                _ = ProposeConfChange(entry.Data, entry.Type);
            }
        }
    }

    private ProposalResult ForwardProposal(ReadOnlyMemory<byte> data, EntryType type)
    {
        if (Leader == 0 || Role != RaftRole.Follower || !_options.ForwardProposals)
        {
            return ProposalResult.NoLeader;
        }

        Send(
            new RaftMessage
            {
                Type = MessageType.MsgProp,
                To = Leader,
                Entries = new[] { new LogEntry(0, 0, data, type) },
            }
        );
        return ProposalResult.Accepted;
    }

    /// <summary>
    /// Commits the entries stored on a quorum. Replicas are counted only for entries from the current term (paper §5.4.2, figure 8).
    /// </summary>
    private void UpdateCommitIndex()
    {
        ulong reached = Math.Min(Tracker.QuorumMatch(), Log.LastIndex);
        if (reached > Log.Committed && Log.Matches(reached, Term))
        {
            Log.CommitTo(reached);
            _appendsDue = true;
            ReleaseEarlyReads();
        }
    }

    private bool TrySendAppend(Progress member)
    {
        bool mustSend = member.MustSendOnce;
        if (member.IsPaused && !(mustSend && member.State == ProgressState.Replicate))
        {
            return false;
        }

        ulong previous = member.Next - 1;
        if (!Log.TryTerm(previous, out ulong previousTerm))
        {
            return TrySendSnapshot(member);
        }

        bool full = member.State == ProgressState.Replicate && member.Inflights.IsFull;
        ReadOnlyMemory<LogEntry> entries = full ? default : Log.Slice(member.Next, Log.LastIndex + 1, _options.MaxMessageBytes);
        ulong commit = Log.Committed;
        bool hasNewCommit = member.CommitSent < Math.Min(Math.Min(commit, LastUrgentIndex), previous + (ulong)entries.Length);
        if (entries.IsEmpty && !hasNewCommit && !mustSend && member.State != ProgressState.Probe)
        {
            return false;
        }

        member.MustSendOnce = false;
        Send(
            new RaftMessage
            {
                Type = MessageType.MsgApp,
                To = member.Id,
                Index = previous,
                LogTerm = previousTerm,
                Entries = entries,
                Commit = commit,
            }
        );
        member.CommitSent = Math.Max(member.CommitSent, Math.Min(commit, previous + (ulong)entries.Length));
        if (!entries.IsEmpty || member.State == ProgressState.Probe)
        {
            member.Sent(previous + (ulong)entries.Length, LogEntry.SizeOf(entries.Span));
        }

        return !entries.IsEmpty;
    }

    private bool TrySendSnapshot(Progress member)
    {
        // Snapshots are expensive, so wait until heartbeats show that the member is responsive.
        member.MustSendOnce = false;
        if (!member.RecentActive)
        {
            return false;
        }

        if (!Log.Snapshot.Configuration.IsMember(member.Id))
        {
            // The snapshot predates this member, and etcd's Raft library rejects a snapshot that does not list the recipient.
            SnapshotRequired = true;
            return false;
        }

        member.BecomeSnapshot(Log.Snapshot.Index);
        Send(
            new RaftMessage
            {
                Type = MessageType.MsgSnap,
                To = member.Id,
                Snapshot = Log.Snapshot,
            }
        );
        return false;
    }

    private void BroadcastHeartbeat()
    {
        _heartbeatElapsed = 0;
        ReadOnlyMemory<byte> round = BeginRound();
        foreach (Progress member in Tracker.Members)
        {
            if (member.Id != Id)
            {
                // Cap the commit index at the last matching entry, because the member's log may diverge after it.
                Send(
                    new RaftMessage
                    {
                        Type = MessageType.MsgHeartbeat,
                        To = member.Id,
                        Commit = Math.Min(member.Match, Log.Committed),
                        Context = round,
                    }
                );
            }
        }
    }

    private void TickLeader()
    {
        Tracker.CountSilence();
        if (_options.CheckQuorum && HasLostQuorum())
        {
            BecomeFollower(Term, 0);
            if (_options.FastElections && _options.PreVote)
            {
                // If only the responses were lost, the followers would otherwise wait for a whole election timeout from now.
                Campaign(CampaignKind.PreVote);
            }

            return;
        }

        if (_electionElapsed >= _options.ElectionTicks)
        {
            _electionElapsed = 0;
            ResetActivity();

            // Abort a timed-out leadership transfer, so that proposals can resume (thesis §3.10).
            if (TransferTarget != 0)
            {
                EndTransfer();
            }
        }

        if (++_heartbeatElapsed >= _options.HeartbeatTicks)
        {
            BroadcastHeartbeat();
        }
    }

    // The periodic check alone can take two election timeouts to notice.
    private bool HasLostQuorum() =>
        (_electionElapsed >= _options.ElectionTicks && !Tracker.QuorumActive()) || (_options.FastElections && Tracker.QuorumSilent());

    private void ResetActivity()
    {
        foreach (Progress member in Tracker.Members)
        {
            member.WasActive = member.RecentActive;
            member.RecentActive = member.Id == Id;
        }
    }
}
