// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// Implements the Raft algorithm. "The paper" refers to Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm"
/// (extended version), and "the thesis" to Ongaro, "Consensus: Bridging Theory and Practice". Message semantics match etcd's Raft library.
/// This file contains the state and role transitions.
/// </summary>
internal sealed partial class RaftMachine
{
    private readonly RaftOptions _options;
    private readonly SplitMix _random;
    private readonly Outbox _now;
    private readonly Outbox _afterPersist;

    /// <summary>Ticks since the last message from the leader or, on the leader, since the last quorum check.</summary>
    private int _electionElapsed;
    private int _heartbeatElapsed;
    private int _electionTimeout;

    /// <summary>Ticks since startup.</summary>
    private long _ticks;

    /// <summary>True if other members may need entries or a new commit index.</summary>
    private bool _appendsDue;

    internal RaftMachine(RaftOptions options, RaftInitialState state, Outbox now, Outbox afterPersist)
    {
        _options = options;
        _random = new SplitMix(SplitMix.Mix(options.Seed ^ SplitMix.Mix(options.Id)));
        _now = now;
        _afterPersist = afterPersist;
        Log = state.OpenLog();
        Tracker = new ProgressTracker(options);
        Tracker.Reconfigure(state.Snapshot.Configuration, Log.LastIndex);
        Term = state.HardState.Term;
        IsRepairing = state.HardState.IsRepairing;
        Vote = IsRepairing ? 0 : state.HardState.Vote;
        SetRepairId(SplitMix.Mix(options.Seed));
        if (Log.LastTerm > Term)
        {
            throw new ArgumentException(
                $"the log has an entry of term {Log.LastTerm}, but the hard state has the lower term {Term}.",
                nameof(state)
            );
        }

        BecomeFollower(Term, 0);
        Promise();
    }

    internal RaftLog Log { get; }

    internal ProgressTracker Tracker { get; }

    internal ulong Id => _options.Id;

    internal ulong Term { get; private set; }

    internal ulong Vote { get; private set; }

    internal ulong Leader { get; private set; }

    internal RaftRole Role { get; private set; }

    internal HardState HardState => new(Term, IsRepairing ? HardState.RepairVote : Vote, Log.Committed);

    internal SoftState SoftState => new(Leader, Role);

    /// <summary>True if this member can start an election: it is a voter, and its log is complete.</summary>
    private bool IsPromotable => Tracker.Configuration.IsVoter(Id) && Log.Pending is null && !IsRepairing;

    private void BecomeFollower(ulong term, ulong leader)
    {
        Reset(term);
        Leader = leader;
        Role = RaftRole.Follower;
    }

    private void BecomePreCandidate()
    {
        // Keep the term and vote, so that a pre-vote does not disrupt other members (thesis §9.6).
        Tracker.ResetVotes();
        Leader = 0;
        Role = RaftRole.PreCandidate;
    }

    private void BecomeCandidate()
    {
        Reset(Term + 1);
        Vote = Id;
        Role = RaftRole.Candidate;
    }

    private void BecomeLeader()
    {
        _notUrgent = default;
        Reset(Term);
        Leader = Id;
        Role = RaftRole.Leader;
        if (Tracker.Find(Id) is { } self)
        {
            self.BecomeReplicate();
            self.RecentActive = true;
        }

        // Any unapplied entry could be a membership change.
        PendingConfIndex = Log.LastIndex;

        // Append a no-op, because entries from earlier terms can only commit along with one from the current term (paper §5.4.2).
        Log.Append(new LogEntry(Term, Log.LastIndex + 1, default));
        _appendsDue = true;
    }

    private void Reset(ulong term)
    {
        if (term != Term)
        {
            Term = term;
            Vote = 0;
        }

        Leader = 0;
        _electionElapsed = 0;
        _heartbeatElapsed = 0;
        _uncommitted = 0;
        _leaseExpired = false;
        TransferTarget = 0;
        PendingConfIndex = 0;
        SnapshotRequired = false;
        RandomizeElectionTimeout();
        ResetReads();
        Tracker.ResetVotes();
        foreach (Progress member in Tracker.Members)
        {
            member.Reset(Log.LastIndex, member.Id == Id);
            if (member.Id == Id)
            {
                member.ResetMatch(Log.Stable);
            }
        }
    }

    private void Send(in RaftMessage message) => Stamp(message, _now);

    /// <summary>Queues a message to be sent once pending writes are durable.</summary>
    private void SendAfterPersist(in RaftMessage message) => Stamp(message, _afterPersist);

    private void Stamp(in RaftMessage message, Outbox to)
    {
        bool ofNoTerm = message.Type is MessageType.MsgProp or MessageType.MsgReadIndex;
        to.Add(message with { From = message.From == 0 ? Id : message.From, Term = message.Term == 0 && !ofNoTerm ? Term : message.Term });
    }
}
