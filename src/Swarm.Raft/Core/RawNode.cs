// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// A Raft member implemented as a deterministic state machine, with no threads, clock or I/O. Drive it by calling its methods, and collect
/// the resulting work from <see cref="TakeReady"/>. <see cref="Ready"/> specifies what must be persisted before messages are sent. The API
/// and messages resemble etcd's Raft library. This class is not thread-safe.
/// </summary>
public sealed class RawNode
{
    private readonly RaftMachine _machine;
    private readonly RaftOptions _options;
    private readonly Outbox _now = new();
    private readonly Outbox _afterPersist = new();
    private HardState _hardState;
    private SoftState _softState;

    /// <summary>Creates a member from new or recovered state.</summary>
    /// <param name="options">The options. Do not change them after this call.</param>
    /// <param name="state">The initial state.</param>
    /// <exception cref="ArgumentException">An option is out of range, or the state is inconsistent.</exception>
    public RawNode(RaftOptions options, RaftInitialState state)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(state);
        options.Validate();
        _options = options;
        _machine = new RaftMachine(options, state, _now, _afterPersist);
        _hardState = _machine.HardState;
        _softState = _machine.SoftState;
    }

    /// <summary>Gets whether <see cref="TakeReady"/> has work to return.</summary>
    public bool HasReady =>
        _now.Count > 0
        || _afterPersist.Count > 0
        || _machine.AppendsDue
        || _machine.RoundDue
        || _machine.HasReadStates
        || _machine.Log.Writing < _machine.Log.LastIndex
        || HasCommitted
        || HasSnapshot
        || _machine.HardState != _hardState
        || _machine.SoftState != _softState
        || _machine.VoteForSelf != 0;

    /// <summary>Gets the leader's id, or 0 if no leader is known.</summary>
    public ulong Leader => _machine.Leader;

    /// <summary>Gets the role of this member.</summary>
    public RaftRole Role => _machine.Role;

    /// <summary>Gets the current term.</summary>
    public ulong Term => _machine.Term;

    /// <inheritdoc cref="HardState.IsRepairing"/>
    public bool IsRepairing => _machine.IsRepairing;

    /// <summary>Gets the index of the last log entry, which on a leader is the latest proposal.</summary>
    public ulong LastIndex => _machine.Log.LastIndex;

    /// <summary>Gets the index of the last entry that is known to be committed.</summary>
    public ulong Committed => _machine.Log.Committed;

    /// <summary>Gets the membership as of the last applied change.</summary>
    public ConfState Configuration => _machine.Tracker.Configuration;

    /// <summary>Gets the member's full status. Each call allocates a new object.</summary>
    public RaftStatus Status =>
        new()
        {
            Id = _machine.Id,
            HardState = _machine.HardState,
            SoftState = _machine.SoftState,
            Configuration = Configuration,
            FirstIndex = _machine.Log.FirstIndex,
            LastIndex = LastIndex,
            LastTerm = _machine.Log.LastTerm,
            Applied = _machine.Log.Applied,
            TransferTarget = _machine.TransferTarget,
            Members = Role == RaftRole.Leader ? MemberStatuses() : [],
        };

    /// <summary>
    /// Gets whether the application should take a snapshot, because this leader needs one for a member that joined after the latest was
    /// taken. <see cref="Compact"/> resets this property.
    /// </summary>
    public bool SnapshotRequired => _machine.SnapshotRequired && Role == RaftRole.Leader;

    /// <summary>Gets whether this member leads a single-member group, in which case ticks have no effect.</summary>
    internal bool IsSingleMemberLeader => Role == RaftRole.Leader && _machine.Tracker.Members is [var only] && only.Id == _machine.Id;

    private bool HasCommitted => _machine.Log.Applying == _machine.Log.Applied && _machine.Log.HasUnapplied;

    private bool HasSnapshot => _machine.Log.Pending is not null && !_machine.Log.IsPendingTaken;

    /// <summary>
    /// Advances time by one tick. The application chooses the tick duration (see <see cref="RaftOptions.ElectionTicks"/>).
    /// </summary>
    public void Tick() => _machine.Tick();

    /// <summary>Processes a message from another member. It is safe to pass stale messages.</summary>
    /// <param name="message">The received message.</param>
    /// <exception cref="ArgumentException">The message is malformed or addressed to another member, and was ignored.</exception>
    /// <exception cref="RaftStateException">The message conflicts with locally committed entries. Stop this member.</exception>
    public void Step(in RaftMessage message)
    {
        MessageValidator.ThrowIfMalformed(message, _machine.Id);
        _machine.Step(message);
    }

    /// <summary>Proposes an entry. A leader appends it, and a follower may forward it to the leader.</summary>
    /// <param name="data">The entry's payload. It is not copied, so do not modify it after this call.</param>
    /// <returns>The immediate result. The entry is committed only when <see cref="Ready.Committed"/> contains it.</returns>
    public ProposalResult Propose(ReadOnlyMemory<byte> data) => _machine.Propose(data, EntryType.Normal);

    /// <inheritdoc cref="RaftMachine.MarkLastAsNotUrgent"/>
    internal void MarkLastAsNotUrgent() => _machine.MarkLastAsNotUrgent();

    /// <summary>Proposes a single-member configuration change.</summary>
    /// <returns>The immediate result.</returns>
    public ProposalResult ProposeConfChange(ConfChange change)
    {
        ArgumentNullException.ThrowIfNull(change);
        return _machine.ProposeConfChange(change.Encode(), EntryType.ConfChange);
    }

    /// <summary>Proposes a configuration change that affects several members atomically.</summary>
    /// <returns>The immediate result.</returns>
    public ProposalResult ProposeConfChange(ConfChangeV2 change)
    {
        ArgumentNullException.ThrowIfNull(change);
        return _machine.ProposeConfChange(change.Encode(), EntryType.ConfChangeV2);
    }

    /// <summary>
    /// Applies a committed membership change. Call this for each such entry, in log order. The change is ignored if a newer snapshot from
    /// the leader already includes it, or if it is invalid, such as removing the last voter.
    /// </summary>
    /// <param name="entry">The entry, of type ConfChange or ConfChangeV2.</param>
    /// <returns>The resulting membership.</returns>
    /// <exception cref="ArgumentException">
    /// The entry is malformed or is not a membership change. The configuration is unchanged.
    /// </exception>
    public ConfState ApplyConfChange(in LogEntry entry)
    {
        ConfChangeV2 change = MembershipChange.Of(entry);
        return entry.Index > _machine.Log.RestoredTo && MembershipChange.TryApply(Configuration, change, out _)
            ? _machine.ApplyConfChange(change)
            : Configuration;
    }

    /// <summary>
    /// Starts an election immediately, with a pre-vote if enabled. Has no effect on a leader or non-voter. With lease reads, it also has no
    /// effect within <see cref="RaftOptions.ElectionTicks"/> of startup or of the last message from a leader.
    /// </summary>
    public void Campaign() => _machine.Campaign(_options.PreVote ? CampaignKind.PreVote : CampaignKind.Vote);

    /// <summary>
    /// Steps down without choosing a successor, which leads to an election. Has no effect unless this member is the leader in the given
    /// term.
    /// </summary>
    public void StepDown(ulong term) => _machine.StepDown(term);

    /// <summary>
    /// Requests a leadership transfer. The leader brings the target up to date, and the target then starts an election. Proposals are
    /// rejected in the meantime, for up to one election timeout.
    /// </summary>
    /// <param name="id">The id of the target voter.</param>
    public void TransferLeadership(ulong id) => _machine.TransferTo(id);

    /// <summary>
    /// Requests the index for a linearizable read. The result is delivered in <see cref="Ready.ReadStates"/>, but may never arrive, for
    /// example if a message is lost.
    /// </summary>
    /// <param name="context">Data that identifies the read. It is not copied.</param>
    /// <returns>True if the read was requested; false if no leader is known or too many reads are pending.</returns>
    public bool ReadIndex(ReadOnlyMemory<byte> context) => _machine.ReadIndex(context, _machine.Id);

    internal bool RequestRead(ReadOnlyMemory<byte> context, bool canWait) => _machine.ReadIndex(context, _machine.Id, canWait);

    /// <summary>Reports that the transport could not send a message to a member.</summary>
    /// <param name="id">The id of the unreachable member.</param>
    public void ReportUnreachable(ulong id) => _machine.OnUnreachable(id);

    /// <summary>Reports the outcome of a snapshot transfer. Call this once for each MsgSnap, or replication to the member stalls.</summary>
    /// <param name="id">The id of the member.</param>
    /// <param name="arrived">True if the member has received the complete snapshot.</param>
    public void ReportSnapshot(ulong id, bool arrived) => _machine.SnapshotSent(id, arrived);

    /// <summary>
    /// Reports whether a member's process is healthy, for use by <see cref="RaftOptions.MaxPreVoteRounds"/>. Call this only for members
    /// that may not support pre-votes. Other members deliberately ignore pre-votes while they have a leader, and falling back to a regular
    /// election would disrupt that leader.
    /// </summary>
    /// <param name="id">The id of the member.</param>
    /// <param name="healthy">True if the process is healthy.</param>
    public void ReportHealthy(ulong id, bool healthy) => _machine.SetHealthy(id, healthy);

    /// <summary>
    /// Reports that the connection to the leader was reset and its process is not responding. A follower then starts an election within a
    /// few ticks, and can vote for others immediately. Has no effect with lease reads, or if the leader has changed.
    /// </summary>
    /// <param name="leader">The id of the lost leader.</param>
    public void ReportLeaderLost(ulong leader) => _machine.OnLeaderLost(leader);

    /// <summary>Takes the pending work, which is empty if <see cref="HasReady"/> is false.</summary>
    /// <returns>A <see cref="Ready"/> that describes the work.</returns>
    public Ready TakeReady()
    {
        // Flush reads first, so that their small heartbeats are not queued behind entries.
        _machine.FlushReads();
        _machine.FlushAppends();
        RaftLog log = _machine.Log;
        HardState hard = _machine.HardState;
        SoftState soft = _machine.SoftState;
        ReadOnlyMemory<LogEntry> entries = log.Unwritten();
        ReadOnlyMemory<LogEntry> committed = HasCommitted ? log.Unapplied(_options.MaxApplyBytes) : default;

        // Sync the commit index when it covers a membership change. If all members forgot that commit in a restart, they would need votes
        // from former members, which may be offline.
        bool commitsMembers = hard.Commit != _hardState.Commit && !HasSnapshot && _machine.HasCommittedConfChange(_hardState.Commit);
        var ready = new Ready
        {
            SoftState = soft != _softState ? soft : null,
            HardState = hard != _hardState || _machine.FlushRequested ? hard : null,
            Entries = entries,
            Snapshot = HasSnapshot ? log.Pending : null,
            Committed = committed,
            Messages = _now.Take(),
            MessagesAfterPersist = _afterPersist.Take(),
            ReadStates = _machine.TakeReadStates(),
            MustSync =
                entries.Length > 0
                || HasSnapshot
                || commitsMembers
                || _machine.FlushRequested
                || hard.Term != _hardState.Term
                || hard.Vote != _hardState.Vote,
            VoteForSelf = _machine.VoteForSelf,
        };
        _hardState = hard;
        _softState = soft;
        _machine.ClearVoteForSelf();
        _machine.FlushRequested = false;
        log.MarkWriting();
        log.MarkPendingTaken();
        if (committed.Length > 0)
        {
            log.MarkApplying(committed.Span[^1].Index);
            _machine.OnCommitted(committed.Span);
        }

        return ready;
    }

    /// <summary>
    /// Reports that a <see cref="Ready"/> has been persisted and its messages sent. Call this in the order that the <see cref="Ready"/>
    /// batches were taken.
    /// </summary>
    /// <param name="ready">The result of <see cref="TakeReady"/>.</param>
    public void Persisted(in Ready ready)
    {
        _now.Return(ready.Messages);
        _afterPersist.Return(ready.MessagesAfterPersist);
        if (ready.Snapshot is { } snapshot)
        {
            _machine.Log.Installed(snapshot);
        }

        if (ready.Entries.Length > 0)
        {
            LogEntry last = ready.Entries.Span[^1];
            _machine.Log.StableTo(last.Index, last.Term);
            _machine.OnStable();
        }

        if (ready.VoteForSelf != 0)
        {
            _machine.OnVotedForSelf(ready.VoteForSelf);
        }
    }

    /// <summary>Reports that all entries up to the given index have been applied.</summary>
    /// <param name="index">The index of the last applied entry.</param>
    /// <exception cref="RaftStateException">
    /// The entry has not been handed to the application, or a later one was already reported.
    /// </exception>
    public void Applied(ulong index)
    {
        _machine.Log.AppliedTo(index);
        _machine.OnApplied();
    }

    /// <summary>
    /// Reports that a <see cref="Ready"/> has been fully processed. Combines <see cref="Persisted"/> and <see cref="Applied"/> for
    /// applications that perform these steps sequentially.
    /// </summary>
    /// <param name="ready">The result of <see cref="TakeReady"/>.</param>
    public void Advance(in Ready ready)
    {
        ulong last = ready.Committed.Length > 0 ? ready.Committed.Span[^1].Index : 0;
        Persisted(ready);
        if (last != 0)
        {
            Applied(last);
        }
    }

    /// <summary>
    /// Reports that the application has persisted a new snapshot, and releases entries that are no longer needed from memory.
    /// </summary>
    /// <param name="snapshot">The snapshot metadata. It must cover only applied entries.</param>
    /// <param name="keepFrom">The first index to retain for lagging members, capped at the snapshot index plus one.</param>
    /// <exception cref="ArgumentException">
    /// The snapshot covers unapplied entries or is older than the latest one. The log is unchanged.
    /// </exception>
    public void Compact(SnapshotMetadata snapshot, ulong keepFrom)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        RaftLog log = _machine.Log;
        if (snapshot.Index > log.Applied || snapshot.Index < log.Snapshot.Index)
        {
            throw new ArgumentException(
                $"the snapshot cannot end at entry {snapshot.Index}: it must end between {log.Snapshot.Index}, "
                    + $"the end of the latest snapshot, and {log.Applied}, the last applied entry.",
                nameof(snapshot)
            );
        }

        log.Compact(snapshot, Math.Clamp(keepFrom, 1, snapshot.Index + 1));
        _machine.SnapshotRequired = false;
    }

    /// <summary>Gets whether a committed membership change has yet to be applied, which prevents this member from campaigning.</summary>
    internal bool HasUnappliedConfChange => _machine.HasUnappliedConfChange();

    /// <summary>Gets whether this member has voted in an election whose winner it does not know.</summary>
    internal bool IsAwaitingElection => Leader == 0 && Role != RaftRole.PreCandidate && _machine.Vote != 0;

    /// <inheritdoc cref="RaftMachine.SetRepairId"/>
    internal void SetRepairId(ulong id) => _machine.SetRepairId(id);

    /// <summary>Asks all other voters to flush their disks.</summary>
    internal void ProbeDisks() => _machine.ProbeDisks();

    /// <inheritdoc cref="RaftMachine.FindSuccessorWithFastDisk"/>
    internal ulong FindSuccessorWithFastDisk() => _machine.FindSuccessorWithFastDisk();

    /// <summary>Gets the last index covered by the latest snapshot.</summary>
    internal ulong SnapshotIndex => _machine.Log.Snapshot.Index;

    /// <summary>Returns the first index to retain for lagging members.</summary>
    internal ulong KeepFrom(ulong last, long maxEntries, long maxBytes) => _machine.Log.KeepFrom(last, maxEntries, maxBytes);

    /// <inheritdoc cref="RaftMachine.GetFirstIndexNeededByFollowers"/>
    internal ulong GetFirstIndexNeededByFollowers(ulong last, long maxBytes) => _machine.GetFirstIndexNeededByFollowers(last, maxBytes);

    private MemberStatus[] MemberStatuses()
    {
        var statuses = new MemberStatus[_machine.Tracker.Members.Length];
        for (int i = 0; i < statuses.Length; i++)
        {
            Progress member = _machine.Tracker.Members[i];
            statuses[i] = new MemberStatus
            {
                Id = member.Id,
                Match = member.Match,
                Next = member.Next,
                State = member.State,
                RecentActive = member.RecentActive || member.WasActive,
                IsLearner = Configuration.IsLearner(member.Id),
            };
        }

        return statuses;
    }
}
