// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>Elections (paper §5.2, §5.4.1), pre-votes (thesis §9.6), and the rules that protect a healthy leader (thesis §4.2.3).</summary>
internal sealed partial class RaftMachine
{
    private const int PreVoteResendTicks = 2;
    private const int SplitVoteRetryTicks = 3;

    // Marks vote requests that follow a leadership transfer. The value must match etcd's.
    private static readonly byte[] CampaignTransfer = "CampaignTransfer"u8.ToArray();

    private readonly SortedSet<ulong> _healthy = [];
    private int _unansweredRounds;
    private bool _leaseExpired;

    /// <summary>With lease reads, the tick until which this member must not vote for another leader, in any term.</summary>
    private long _promisedUntil;

    /// <summary>The term in which this member's vote for itself is waiting to be persisted.</summary>
    internal ulong VoteForSelf { get; private set; }

    internal void ClearVoteForSelf() => VoteForSelf = 0;

    internal void Campaign(CampaignKind kind)
    {
        if (Role == RaftRole.Leader || !IsPromotable || HasUnappliedConfChange() || (kind != CampaignKind.Transfer && HasPromised))
        {
            return;
        }

        if (kind == CampaignKind.PreVote)
        {
            BecomePreCandidate();
            Tracker.RecordVote(Id, true);
        }
        else
        {
            BecomeCandidate();

            // Count our own vote only once it is durable, or a crash could let us vote twice in a term (paper §5.2).
            VoteForSelf = Term;
        }

        RequestVotes(kind);
        if (kind == CampaignKind.PreVote)
        {
            ConcludeElection();
        }
    }

    /// <summary>Counts the member's vote for itself, now that it is durable.</summary>
    internal void OnVotedForSelf(ulong term)
    {
        if (Role == RaftRole.Candidate && Term == term)
        {
            Tracker.RecordVote(Id, true);
            ConcludeElection();
        }
    }

    internal void StepDown(ulong term)
    {
        if (Role == RaftRole.Leader && Term == term)
        {
            BecomeFollower(Term, 0);
        }
    }

    internal void SetHealthy(ulong id, bool healthy)
    {
        if (healthy)
        {
            _healthy.Add(id);
        }
        else
        {
            _healthy.Remove(id);
        }
    }

    /// <summary>
    /// Reports that the leader's process appears to have exited. Ignored with lease reads, where a false report could leave two leaders
    /// serving reads.
    /// </summary>
    internal void OnLeaderLost(ulong leader)
    {
        if (Role != RaftRole.Follower || Leader != leader || leader == 0 || _options.ReadMode == ReadMode.Lease)
        {
            return;
        }

        _leaseExpired = true;

        // Add jitter, because simultaneous elections would split the vote.
        _electionTimeout = Math.Min(_electionTimeout, _electionElapsed + 1 + _random.Next(3));
    }

    private void RequestVotes(CampaignKind kind)
    {
        bool pre = kind == CampaignKind.PreVote;
        foreach (Progress member in Tracker.Members)
        {
            if (member.Id == Id || !Tracker.Configuration.IsVoter(member.Id) || Tracker.HasVoted(member.Id))
            {
                continue;
            }

            var request = new RaftMessage
            {
                Type = pre ? MessageType.MsgPreVote : MessageType.MsgVote,
                To = member.Id,
                Term = pre ? Term + 1 : Term,
                LogTerm = Log.LastTerm,
                Index = Log.LastIndex,
                Context = kind == CampaignKind.Transfer ? CampaignTransfer : default,
            };
            if (pre)
            {
                Send(request);
            }
            else
            {
                // The advertised term and log position must be durable, or a member that lost entries in a crash could win the election.
                SendAfterPersist(request);
            }
        }
    }

    private void StepVoteRequest(in RaftMessage m)
    {
        if (IsRepairing || (HasPromised && !IsTransfer(m)))
        {
            return;
        }

        bool pre = m.Type == MessageType.MsgPreVote;
        bool free = Vote == m.From || (Vote == 0 && Leader == 0) || (pre && m.Term > Term);
        bool granted = free && Log.IsUpToDate(m.LogTerm, m.Index);
        SendAfterPersist(VoteResponse(pre, m.From, granted ? m.Term : Term, granted));
        if (granted && !pre)
        {
            RestartElectionTimer();
            Vote = m.From;
        }
        else if (_options.FastElections && !pre && Role == RaftRole.Candidate && Outranks(m))
        {
            // Two candidates in one term may have split the vote. Only one of them retries early, so the retry cannot split it again.
            _electionTimeout = Math.Min(_electionTimeout, _electionElapsed + SplitVoteRetryTicks);
        }
    }

    /// <summary>
    /// Returns whether this member outranks the sender of a vote request. The newer log wins, and ties go to the lower id.
    /// </summary>
    private bool Outranks(in RaftMessage request) =>
        request.LogTerm == Log.LastTerm && request.Index == Log.LastIndex
            ? Id < request.From
            : !Log.IsUpToDate(request.LogTerm, request.Index);

    /// <summary>
    /// Creates a vote response that includes this member's commit position. A candidate that learns of a committed membership change may no
    /// longer need votes from removed members. TiKV does the same in rejections; etcd does not use these fields.
    /// </summary>
    private RaftMessage VoteResponse(bool pre, ulong to, ulong term, bool granted)
    {
        _ = Log.TryTerm(Log.Committed, out ulong committedTerm);
        return new RaftMessage
        {
            Type = pre ? MessageType.MsgPreVoteResp : MessageType.MsgVoteResp,
            To = to,
            Term = term,
            Reject = !granted,
            Commit = Log.Committed,
            LogTerm = committedTerm,
        };
    }

    /// <summary>
    /// Advances the commit index from a vote response. This is safe because entries stay committed across terms, and an index and term
    /// uniquely identify an entry (paper §5.3).
    /// </summary>
    private void CommitFromVote(in RaftMessage m)
    {
        if (m.Type is MessageType.MsgVoteResp or MessageType.MsgPreVoteResp && m.Commit > Log.Committed && Log.Matches(m.Commit, m.LogTerm))
        {
            Log.CommitTo(m.Commit);
        }
    }

    private void StepVoteResponse(in RaftMessage m)
    {
        Tracker.RecordVote(m.From, !m.Reject);
        ConcludeElection();
    }

    private void ConcludeElection()
    {
        switch (Tracker.CountVotes())
        {
            case VoteResult.Won when Role == RaftRole.PreCandidate:
                Campaign(CampaignKind.Vote);
                break;
            case VoteResult.Won:
                BecomeLeader();
                break;
            case VoteResult.Lost:
                // Keep the term: responses for it may still arrive, and any higher term has already been adopted.
                BecomeFollower(Term, 0);
                break;
        }
    }

    /// <summary>
    /// Returns whether this voter has heard from its leader within the minimum election timeout, and so must not vote for others (thesis
    /// §4.2.3).
    /// </summary>
    private bool IsInLease() =>
        HasPromised || (_options.CheckQuorum && !_leaseExpired && _electionElapsed < _options.ElectionTicks && Leader != 0);

    /// <summary>
    /// Whether this member has promised not to vote for another leader, which lease reads rely on (thesis §6.4.1). The promise survives a
    /// higher term, which the leader may not have seen. It is also assumed after a restart, because the member cannot know whether it made
    /// one.
    /// </summary>
    private bool HasPromised => _options.ReadMode == ReadMode.Lease && _ticks < _promisedUntil;

    private void Promise() => _promisedUntil = _ticks + _options.ElectionTicks;

    /// <summary>Returns whether the leader requested this election, and has therefore given up its read lease (thesis §4.2.3).</summary>
    private static bool IsTransfer(in RaftMessage m) => m.Context.Span.SequenceEqual(CampaignTransfer);

    private void CountUnansweredRound()
    {
        bool unanswered = Role == RaftRole.PreCandidate && _healthy.Any(id => Tracker.Configuration.IsVoter(id) && !Tracker.HasVoted(id));
        _unansweredRounds = unanswered ? _unansweredRounds + 1 : 0;
    }

    private bool UsePreVote()
    {
        if (!_options.PreVote)
        {
            return false;
        }

        if (_options.MaxPreVoteRounds == 0 || _unansweredRounds < _options.MaxPreVoteRounds)
        {
            return true;
        }

        _unansweredRounds = 0;
        return false;
    }

    /// <summary>
    /// Returns whether a committed membership change, in the log or a snapshot, has yet to be applied. It could remove this member as a
    /// voter (thesis §4.1).
    /// </summary>
    internal bool HasUnappliedConfChange() => Log.Pending is not null || HasCommittedConfChange(Log.Applied);

    /// <summary>Returns whether there is a committed membership change after the given index.</summary>
    internal bool HasCommittedConfChange(ulong after)
    {
        foreach (ref readonly LogEntry entry in Log.Slice(Math.Max(after + 1, Log.FirstIndex), Log.Committed + 1, long.MaxValue).Span)
        {
            if (entry.Type != EntryType.Normal)
            {
                return true;
            }
        }

        return false;
    }

    private void RestartElectionTimer()
    {
        _electionElapsed = 0;
        if (_electionTimeout < _options.ElectionTicks)
        {
            // The timeout was shortened for an early election. Keeping it would depose the next leader at its first late heartbeat.
            RandomizeElectionTimeout();
        }
    }

    private void RandomizeElectionTimeout()
    {
        int min = Math.Max(_options.ElectionTicks, _options.MinHeartbeatIntervals * _heartbeatInterval);
        _electionTimeout = min + _random.Next(_options.FastElections ? (min + 1) / 2 : min);
    }

    internal void Tick()
    {
        _ticks++;
        _electionElapsed++;
        _sinceHeartbeat++;
        EndRepairIfComplete();
        if (Role == RaftRole.Leader)
        {
            TickLeader();
        }
        else if (IsPromotable && _electionElapsed >= _electionTimeout)
        {
            _electionElapsed = 0;
            if (_options.FastElections)
            {
                // The timeout may have been shortened for this one attempt.
                RandomizeElectionTimeout();
            }

            CountUnansweredRound();
            Campaign(UsePreVote() ? CampaignKind.PreVote : CampaignKind.Vote);
        }
        else if (_electionElapsed >= _electionTimeout)
        {
            // Learners never campaign, but must still notice when the leader goes silent, for example after they are removed.
            Leader = 0;
        }
        else if (_options.FastElections && Role == RaftRole.PreCandidate && _electionElapsed % PreVoteResendTicks == 0)
        {
            // The request may have been lost, or the voter may have ignored it because it heard the leader a moment later than we did.
            RequestVotes(CampaignKind.PreVote);
        }
    }
}

/// <summary>The type of election.</summary>
internal enum CampaignKind : byte
{
    /// <summary>The member asks whether it could win an election.</summary>
    PreVote,

    /// <summary>A normal election.</summary>
    Vote,

    /// <summary>An election requested by the leader. Voters do not wait for the election timeout.</summary>
    Transfer,
}
