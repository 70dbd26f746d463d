// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Internal;

namespace Swarm.Raft;

/// <summary>Elections (paper §5.2, §5.4.1), pre-votes (thesis §9.6), and the rules that protect a healthy leader (thesis §4.2.3).</summary>
internal sealed partial class RaftMachine
{
    private const int PreVoteResendTicks = 2;
    private const int SplitVoteRetryTicks = 3;

    // Members with etcd's library also write this text into vote requests that follow a leadership transfer.
    private static readonly byte[] CampaignTransfer = "CampaignTransfer"u8.ToArray();

    private readonly SortedSet<ulong> _healthy = [];
    private int _unansweredRounds;
    private bool _leaseExpired;

    /// <summary>With lease reads: until this tick, the member must not vote for another leader, whatever the term is.</summary>
    private long _promisedUntil;

    /// <summary>The term in which this member votes for itself, as soon as this vote is durable.</summary>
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

            // The member must not lose its own vote in a crash, so this vote counts only when it is durable (paper §5.2: one vote per
            // term).
            VoteForSelf = Term;
        }

        RequestVotes(kind);
        if (kind == CampaignKind.PreVote)
        {
            ConcludeElection();
        }
    }

    /// <summary>Counts the member's vote for itself, which is durable now.</summary>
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
    /// Reports that the process of the leader seems to have ended. With lease reads, this report has no effect: a wrong report could lead
    /// to two leaders that respond to reads.
    /// </summary>
    internal void OnLeaderLost(ulong leader)
    {
        if (Role != RaftRole.Follower || Leader != leader || leader == 0 || _options.ReadMode == ReadMode.Lease)
        {
            return;
        }

        _leaseExpired = true;

        // A random delay, because simultaneous elections would split the votes.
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
                // The request contains a term and a log position that must survive a crash. Otherwise a member that lost entries could win
                // the election.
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

    /// <summary>Compares this member with the sender of a vote request. The newer log wins, and then the lower id.</summary>
    private bool Outranks(in RaftMessage request) =>
        request.LogTerm == Log.LastTerm && request.Index == Log.LastIndex
            ? Id < request.From
            : !Log.IsUpToDate(request.LogTerm, request.Index);

    /// <summary>
    /// Creates a response that contains the last committed entry of this member. The candidate may need this information: if it learns that
    /// a membership change is committed, it may no longer need the votes of removed members. TiKV's library does the same in rejections.
    /// Members with etcd's library neither write nor read these fields.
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
    /// Uses the commit index in a response to a vote request. A committed entry is committed in every term, and two entries with the same
    /// index and term are the same (paper §5.3).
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
                // The term stays the same: responses of this term may still arrive, and a higher term was already adopted.
                BecomeFollower(Term, 0);
                break;
        }
    }

    /// <summary>
    /// True if this voter received a message from its leader within the minimum election timeout. Then it does not vote for others (thesis
    /// §4.2.3).
    /// </summary>
    private bool IsInLease() =>
        HasPromised || (_options.CheckQuorum && !_leaseExpired && _electionElapsed < _options.ElectionTicks && Leader != 0);

    /// <summary>
    /// True while this member must not vote for another leader. With lease reads, a leader responds to reads as long as its voters keep
    /// this promise (thesis §6.4.1). The leader does not notice if a voter sees a higher term, so a higher term does not end the promise. A
    /// restart does not end it either, because the member does not know whether it gave a promise.
    /// </summary>
    private bool HasPromised => _options.ReadMode == ReadMode.Lease && _ticks < _promisedUntil;

    private void Promise() => _promisedUntil = _ticks + _options.ElectionTicks;

    /// <summary>True if the leader requested this election. Such a leader no longer uses its lease for reads (thesis §4.2.3).</summary>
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
    /// Returns whether a committed membership change is not applied yet, as an entry or as part of a snapshot. After that change, this member
    /// may no longer be a voter (thesis §4.1).
    /// </summary>
    internal bool HasUnappliedConfChange() => Log.Pending is not null || HasCommittedConfChange(Log.Applied);

    /// <summary>Returns whether there is a membership change after an index, up to the commit index.</summary>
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
            // A report of a lost leader shortened the timeout. Keeping it would depose the next leader at its first late heartbeat.
            DrawElectionTimeout();
        }
    }

    private void DrawElectionTimeout()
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
                DrawElectionTimeout();
            }

            CountUnansweredRound();
            Campaign(UsePreVote() ? CampaignKind.PreVote : CampaignKind.Vote);
        }
        else if (_electionElapsed >= _electionTimeout)
        {
            // A learner does not start elections. But it must notice that it receives nothing from the leader, for example after its removal.
            Leader = 0;
        }
        else if (_options.FastElections && Role == RaftRole.PreCandidate && _electionElapsed % PreVoteResendTicks == 0)
        {
            // The request may have been lost, or the voter may have ignored it because it heard the leader a moment later than we did.
            RequestVotes(CampaignKind.PreVote);
        }
    }
}

/// <summary>The kind of an election.</summary>
internal enum CampaignKind : byte
{
    /// <summary>The member asks whether it could win an election.</summary>
    PreVote,

    /// <summary>A normal election.</summary>
    Vote,

    /// <summary>An election that the leader requested. The voters do not wait for the election timeout.</summary>
    Transfer,
}
