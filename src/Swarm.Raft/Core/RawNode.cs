// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// One member of a Raft group, as a deterministic state machine. Its methods are the inputs. <see cref="TakeReady"/> returns the work to
/// do. The member has no thread, clock, disk or network. The same inputs give the same outputs. Not thread-safe. The interface and the
/// messages are similar to etcd's library. <see cref="Ready"/> describes which data must be durable before which message is sent.
/// </summary>
public sealed class RawNode
{
    private readonly RaftMachine _machine;
    private readonly RaftOptions _options;
    private readonly Outbox _now = new();
    private readonly Outbox _afterPersist = new();
    private HardState _hardState;
    private SoftState _softState;

    /// <summary>Creates a member, new or from the content of its disk.</summary>
    /// <param name="options">The options. Do not change them after this call.</param>
    /// <param name="state">The state to start with.</param>
    /// <exception cref="ArgumentException">An option is out of range, or the state contradicts itself. The message contains the
    /// details.</exception>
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

    /// <summary>Gets whether there is work to do. <see cref="TakeReady"/> returns this work.</summary>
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

    /// <summary>Gets the id of the leader; 0 if no leader is known.</summary>
    public ulong Leader => _machine.Leader;

    /// <summary>Gets the role of this member.</summary>
    public RaftRole Role => _machine.Role;

    /// <summary>Gets the current term.</summary>
    public ulong Term => _machine.Term;

    /// <inheritdoc cref="HardState.IsRepairing"/>
    public bool IsRepairing => _machine.IsRepairing;

    /// <summary>Gets the index of the last log entry. On a leader, this is the entry of the latest proposal.</summary>
    public ulong LastIndex => _machine.Log.LastIndex;

    /// <summary>Gets the index of the last entry that is known to be committed.</summary>
    public ulong Committed => _machine.Log.Committed;

    /// <summary>Gets the members after the last applied change.</summary>
    public ConfState Configuration => _machine.Tracker.Configuration;

    /// <summary>Gets the complete status of the member: a new object for each call.</summary>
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
    /// Gets whether the program should create a new snapshot. True on a leader if a new member needs a snapshot, but the
    /// latest snapshot was created before that member joined. <see cref="Compact"/> resets this property.
    /// </summary>
    public bool SnapshotRequired => _machine.SnapshotRequired && Role == RaftRole.Leader;

    /// <summary>Gets whether this member leads a group without other members. Then a tick changes nothing.</summary>
    internal bool LeadsAlone => Role == RaftRole.Leader && _machine.Tracker.Members is [var only] && only.Id == _machine.Id;

    private bool HasCommitted => _machine.Log.Applying == _machine.Log.Applied && _machine.Log.HasUnapplied;

    private bool HasSnapshot => _machine.Log.Pending is not null && !_machine.Log.IsPendingTaken;

    /// <summary>Advances the time by one tick. The program decides how long a tick is (<see cref="RaftOptions.ElectionTicks"/>).</summary>
    public void Tick() => _machine.Tick();

    /// <summary>Processes a message from another member. Old messages and messages from unknown members have no effect.</summary>
    /// <param name="message">The received message.</param>
    /// <exception cref="ArgumentException">The message is malformed, or not for this member. It had no effect.</exception>
    /// <exception cref="RaftStateException">The message contradicts entries that are committed here. Stop this member.</exception>
    public void Step(in RaftMessage message)
    {
        MessageCheck.ThrowIfMalformed(message, _machine.Id);
        _machine.Step(message);
    }

    /// <summary>Proposes a new entry. A leader appends the entry. A follower may forward it to the leader.</summary>
    /// <param name="data">The content of the entry. It is not copied: do not change it after this call.</param>
    /// <returns>The immediate result. The entry is committed only when <see cref="Ready.Committed"/> contains it.</returns>
    public ProposalResult Propose(ReadOnlyMemory<byte> data) => _machine.Propose(data, EntryType.Normal);

    /// <inheritdoc cref="RaftMachine.MarkLastAsNotUrgent"/>
    internal void MarkLastAsNotUrgent() => _machine.MarkLastAsNotUrgent();

    /// <summary>Proposes a change of one member.</summary>
    /// <returns>The immediate result.</returns>
    public ProposalResult ProposeConfChange(ConfChange change)
    {
        ArgumentNullException.ThrowIfNull(change);
        return _machine.ProposeConfChange(change.Encode(), EntryType.ConfChange);
    }

    /// <summary>Proposes a change of several members in one step.</summary>
    /// <returns>The immediate result.</returns>
    public ProposalResult ProposeConfChange(ConfChangeV2 change)
    {
        ArgumentNullException.ThrowIfNull(change);
        return _machine.ProposeConfChange(change.Encode(), EntryType.ConfChangeV2);
    }

    /// <summary>
    /// Applies a committed membership change. Call this method for each such entry, in the order of the applied entries. A change has no
    /// effect if a newer snapshot from the leader already contains it. An impossible change has no effect either, for example the removal
    /// of the last voter.
    /// </summary>
    /// <param name="entry">The entry, of type ConfChange or ConfChangeV2.</param>
    /// <returns>The new members.</returns>
    /// <exception cref="ArgumentException">The entry is not a membership change, or its data is not valid. Nothing changed.</exception>
    public ConfState ApplyConfChange(in LogEntry entry)
    {
        ConfChangeV2 change = MembershipChange.Of(entry);
        return entry.Index > _machine.Log.RestoredTo && MembershipChange.TryApply(Configuration, change, out _)
            ? _machine.ApplyConfChange(change)
            : Configuration;
    }

    /// <summary>
    /// Starts an election now, with a pre-vote if that is enabled. Has no effect on a leader or on a member that cannot vote. With lease
    /// reads, it also has no effect within <see cref="RaftOptions.ElectionTicks"/> after the start or the last message of a leader.
    /// </summary>
    public void Campaign() => _machine.Campaign(_options.PreVote ? CampaignKind.PreVote : CampaignKind.Vote);

    /// <summary>
    /// Ends the leadership of this member without a chosen successor. An election follows. Has no effect if this member does not lead in
    /// the given term.
    /// </summary>
    public void StepDown(ulong term) => _machine.StepDown(term);

    /// <summary>
    /// Requests a leadership transfer to another voter. The leader sends the missing entries to this voter, which then starts an election.
    /// During this time, proposals are rejected, for one election timeout at most.
    /// </summary>
    /// <param name="id">The id of the voter.</param>
    public void TransferLeadership(ulong id) => _machine.TransferTo(id);

    /// <summary>
    /// Requests an index at which a read is linearizable. <see cref="Ready.ReadStates"/> returns it later. It may never arrive, for example
    /// if a message is lost.
    /// </summary>
    /// <param name="context">Data that identifies the read. It is not copied.</param>
    /// <returns>False if no leader is known, or if too many reads are waiting. Then nothing was requested.</returns>
    public bool ReadIndex(ReadOnlyMemory<byte> context) => _machine.ReadIndex(context, _machine.Id);

    internal bool RequestRead(ReadOnlyMemory<byte> context, bool canWait) => _machine.ReadIndex(context, _machine.Id, canWait);

    /// <summary>Reports that the transport could not send a message to a member.</summary>
    /// <param name="id">The id of that member.</param>
    public void ReportUnreachable(ulong id) => _machine.OnUnreachable(id);

    /// <summary>
    /// Reports that the transfer of a MsgSnap ended. Call this once for each MsgSnap. Otherwise the member receives no more entries.
    /// </summary>
    /// <param name="id">The id of the member.</param>
    /// <param name="arrived">True if the member has received the complete snapshot.</param>
    public void ReportSnapshot(ulong id, bool arrived) => _machine.SnapshotSent(id, arrived);

    /// <summary>
    /// Reports whether the process of a member is healthy. <see cref="RaftOptions.MaxPreVoteRounds"/> uses this information. Call it only
    /// for members that may not support pre-votes. A member that supports them is silent while it receives messages from its leader, and a
    /// normal election would disturb this leader.
    /// </summary>
    /// <param name="id">The id of the member.</param>
    /// <param name="healthy">True if the process is healthy.</param>
    public void ReportHealthy(ulong id, bool healthy) => _machine.SetHealthy(id, healthy);

    /// <summary>
    /// Reports that the connection to the leader was reset, and that the process of the leader does not respond. A follower then starts an
    /// election within a few ticks, and can vote for others immediately. Has no effect with lease reads, or if another member is the
    /// leader.
    /// </summary>
    /// <param name="leader">The id of that leader.</param>
    public void ReportLeaderLost(ulong leader) => _machine.OnLeaderLost(leader);

    /// <summary>Takes the work to do now. The result is empty if <see cref="HasReady"/> is false.</summary>
    /// <returns>The work. See <see cref="Ready"/>.</returns>
    public Ready TakeReady()
    {
        // Reads first: their heartbeat is small, so it should not wait behind entries.
        _machine.FlushReads();
        _machine.FlushAppends();
        RaftLog log = _machine.Log;
        HardState hard = _machine.HardState;
        SoftState soft = _machine.SoftState;
        ReadOnlyMemory<LogEntry> entries = log.Unwritten();
        ReadOnlyMemory<LogEntry> committed = HasCommitted ? log.Unapplied(_options.MaxApplyBytes) : default;

        // After a restart, a member uses only the membership changes that it knows to be committed. If all members forget such a change, they
        // need votes of the old members, which may be off.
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
    /// Reports that the data of a <see cref="Ready"/> is durable and its messages are sent. Call this in the order in which the
    /// <see cref="Ready"/>s were taken.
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

    /// <summary>Reports that the entries up to an index are applied.</summary>
    /// <param name="index">The last applied entry.</param>
    /// <exception cref="RaftStateException">The program did not get this entry, or it reported a later one before.</exception>
    public void Applied(ulong index)
    {
        _machine.Log.AppliedTo(index);
        _machine.OnApplied();
    }

    /// <summary>
    /// Reports that all work of a <see cref="Ready"/> is done. It combines <see cref="Persisted"/> and <see cref="Applied"/>, for programs
    /// that do one step after the other.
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
    /// Reports that the program has a new durable snapshot of its state. Entries that are no longer needed are removed from memory.
    /// </summary>
    /// <param name="snapshot">The description of the snapshot. It must not contain entries that are not applied.</param>
    /// <param name="keepFrom">The first entry to keep for members that are slightly behind; at most the entry after the snapshot.</param>
    /// <exception cref="ArgumentException">The snapshot contains entries that are not applied, or it is older than the latest one. Nothing
    /// changed.</exception>
    public void Compact(SnapshotMetadata snapshot, ulong keepFrom)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        RaftLog log = _machine.Log;
        if (snapshot.Index > log.Applied || snapshot.Index < log.Snapshot.Index)
        {
            throw new ArgumentException(
                $"the snapshot cannot end at entry {snapshot.Index}: it must end between {log.Snapshot.Index}, the end of the latest "
                    + $"snapshot, and {log.Applied}, the last applied entry.",
                nameof(snapshot)
            );
        }

        log.Compact(snapshot, Math.Clamp(keepFrom, 1, snapshot.Index + 1));
        _machine.SnapshotRequired = false;
    }

    /// <summary>Returns whether a committed membership change is not applied yet. Until then, this member cannot start an election.</summary>
    internal bool HasUnappliedConfChange => _machine.HasUnappliedConfChange();

    /// <summary>Gets whether this member has voted in an election whose winner it does not know.</summary>
    internal bool AwaitsElection => Leader == 0 && Role != RaftRole.PreCandidate && _machine.Vote != 0;

    /// <inheritdoc cref="RaftMachine.SetRepairId"/>
    internal void SetRepairId(ulong id) => _machine.SetRepairId(id);

    /// <summary>Requests all other voters to flush their disks.</summary>
    internal void ProbeDisks() => _machine.ProbeDisks();

    /// <inheritdoc cref="RaftMachine.FindSuccessorWithFastDisk"/>
    internal ulong FindSuccessorWithFastDisk() => _machine.FindSuccessorWithFastDisk();

    /// <summary>Gets the last entry of the latest snapshot.</summary>
    internal ulong SnapshotIndex => _machine.Log.Snapshot.Index;

    /// <summary>Gets the first entry to keep, for members that are slightly behind.</summary>
    internal ulong KeepFrom(ulong last, long maxEntries, long maxBytes) => _machine.Log.KeepFrom(last, maxEntries, maxBytes);

    /// <inheritdoc cref="RaftMachine.KeepForFollowers"/>
    internal ulong KeepForFollowers(ulong last, long maxBytes) => _machine.KeepForFollowers(last, maxBytes);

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
