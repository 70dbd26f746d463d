// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics.Metrics;
using System.Globalization;

namespace Swarm.Raft;

/// <summary>
/// A running member of a Raft group, which connects a <see cref="RawNode"/> to a clock, storage, transport and state machine. Entries are
/// written, sent and applied concurrently, and those that arrive during a write are batched into the next flush. This class is thread-safe.
/// </summary>
/// <remarks>
/// Inputs arrive in <c>RaftInbox</c>, and <c>DecideQueue</c> feeds them to the core. <c>WriteQueue</c> persists the output,
/// <c>ApplyQueue</c> delivers committed entries to the state machine, and <c>SnapshotSchedule</c> triggers snapshots.
/// </remarks>
public sealed class RaftNode : IAsyncDisposable
{
    private const int StoreChecks = 20;
    private readonly RawNode _core;
    private readonly IRaftStorage _storage;
    private readonly IRaftTransport _transport;
    private readonly SnapshotMetadata _start;
    private readonly CancellationTokenSource _stopping = new();
    private ulong _incomingSnapshotIndex;

    /// <summary>Creates a member. Call <see cref="Start"/> to start it.</summary>
    /// <param name="options">The options. Do not change them after this call.</param>
    /// <param name="initial">The state recovered from storage.</param>
    /// <param name="parts">The storage, state machine, transport and optional dependencies.</param>
    /// <exception cref="ArgumentException">An option is out of range, or the stored state is inconsistent.</exception>
    public RaftNode(RaftNodeOptions options, RaftInitialState initial, RaftNodeDependencies parts)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(initial);
        ArgumentNullException.ThrowIfNull(parts);
        ArgumentNullException.ThrowIfNull(parts.Storage);
        ArgumentNullException.ThrowIfNull(parts.StateMachine);
        ArgumentNullException.ThrowIfNull(parts.Transport);
        options.Validate();
        Options = options;
        Time = parts.Time ?? TimeProvider.System;
        _storage = parts.Storage;
        _transport = parts.Transport;
        _start = initial.Snapshot;
        _core = new RawNode(options.Core, initial);
        Inbox = new RaftInbox(this);
        Deciding = new DecideQueue(this, _core);
        Writing = new WriteQueue(this, _core, _storage);
        Applying = new ApplyQueue(this, _core, _storage, parts.StateMachine, parts.Observer, _start);
        Snapshots = new SnapshotSchedule(this, _core, _storage, parts.StateMachine, _start.Index);
        WorkQueues = parts.WorkQueues ?? RaftWorkQueues.CreateDedicated(options.Core.Id);
        WorkQueues.ReportUnhandledTo(Stop);
    }

    /// <summary>Gets the id of this member.</summary>
    public ulong Id => Options.Core.Id;

    /// <summary>Gets the leader's id, or 0 if no leader is known or this member has stopped.</summary>
    public ulong Leader => Inbox.IsClosed ? 0 : Deciding.Leader;

    /// <summary>Gets the current term.</summary>
    public ulong Term => Deciding.Term;

    /// <inheritdoc cref="HardState.IsRepairing"/>
    public bool IsRepairing => Deciding.IsRepairing;

    /// <summary>Gets whether the state is still behind a snapshot that a leader has started to send.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsInstallingSnapshot => AppliedIndex < Volatile.Read(ref _incomingSnapshotIndex);

    /// <summary>Gets the error that stopped this member, if any. It is set before pending calls fail and the observer is told.</summary>
    public Exception? Failure => Inbox.IsClosed ? Inbox.Failure : null;

    /// <summary>Gets the index of the last entry applied to the state machine.</summary>
    public ulong AppliedIndex => Applying.AppliedIndex;

    /// <summary>Gets the membership as of the last applied entry.</summary>
    public ConfState Members => Applying.Members;

    /// <summary>
    /// Gets the term in which this member is leader, or 0 if it is not the leader or has yet to apply entries from earlier terms.
    /// </summary>
    public ulong LeadingTerm => Applying.LeadingTerm;

    /// <summary>
    /// Gets the minimum time that members wait without hearing from the leader before starting an election. It scales with the tick
    /// interval.
    /// </summary>
    public TimeSpan ElectionTimeout => Options.Core.ElectionTicks * Deciding.TickInterval;

    /// <summary>
    /// Gets the age of the oldest pending log write, or zero if there is none. When this exceeds <see cref="ElectionTimeout"/>, a leader
    /// transfers leadership, provided that a quorum of other members has responsive disks.
    /// </summary>
    public TimeSpan OldestWriteAge => Writing.OldestAge;

    internal RaftNodeOptions Options { get; }

    internal TimeProvider Time { get; }

    internal RaftWorkQueues WorkQueues { get; }

    internal RaftInbox Inbox { get; }

    internal DecideQueue Deciding { get; }

    internal WriteQueue Writing { get; }

    internal ApplyQueue Applying { get; }

    internal SnapshotSchedule Snapshots { get; }

    internal CancellationToken Stopping => _stopping.Token;

    internal long? BytesOnDisk => _storage.BytesOnDisk;

    /// <summary>The tags attached to this member's metrics.</summary>
    internal KeyValuePair<string, object?>[] Labels =>
        field ??= [new("swarm.raft.group", Options.Group ?? ""), new("swarm.raft.member", Id.ToString(CultureInfo.InvariantCulture))];

    /// <summary>Starts the member.</summary>
    /// <exception cref="InvalidOperationException">The member was already started.</exception>
    public void Start()
    {
        if (Deciding.IsStarted)
        {
            throw new InvalidOperationException("The member has already been started. Create a new instance to restart it.");
        }

        if (_start.Index > 0)
        {
            Writing.OnRestoring();
            Applying.Post(new ApplyWork { Restore = _start });
        }

        RaftMeter.Add(this);
        Deciding.StartTimer();
        Inbox.Open();
    }

    /// <summary>Proposes a new entry. Only the leader accepts proposals.</summary>
    /// <param name="data">The entry's payload. It is not copied, so do not modify it after this call.</param>
    /// <param name="cancellationToken">Cancels the wait. The entry may still be committed.</param>
    /// <returns>The result of <see cref="IRaftStateMachine.Apply"/> for this entry on this member.</returns>
    /// <exception cref="RaftException">The entry was not committed, or the outcome is unknown. See
    /// <see cref="RaftException.Code"/>.</exception>
    public Task<object?> ProposeAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken = default) =>
        Await(new AwaitedProposal(this, data, EntryType.Normal), cancellationToken);

    /// <summary>Proposes a single-member configuration change. Only the leader accepts proposals.</summary>
    /// <param name="cancellationToken">Cancels the wait. The change may still be committed.</param>
    /// <returns>The local result of <see cref="IRaftStateMachine.Apply"/>, once the change has taken effect.</returns>
    /// <exception cref="RaftException">The change was not committed, or the outcome is unknown. See
    /// <see cref="RaftException.Code"/>.</exception>
    public Task<object?> ChangeMembersAsync(ConfChange change, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(change);
        return Await(new AwaitedProposal(this, change.Encode(), EntryType.ConfChange), cancellationToken);
    }

    /// <summary>Proposes a configuration change that affects several members atomically. Only the leader accepts proposals.</summary>
    /// <param name="change">The change, which uses a joint configuration if necessary (paper §6).</param>
    /// <param name="cancellationToken">Cancels the wait. The change may still be committed.</param>
    /// <returns>
    /// The local result of <see cref="IRaftStateMachine.Apply"/>, once the change or its joint configuration has taken effect.
    /// </returns>
    /// <exception cref="RaftException">The change was not committed, or the outcome is unknown. See
    /// <see cref="RaftException.Code"/>.</exception>
    public Task<object?> ChangeMembersAsync(ConfChangeV2 change, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(change);
        return Await(new AwaitedProposal(this, change.Encode(), EntryType.ConfChangeV2), cancellationToken);
    }

    /// <summary>
    /// Proposes an entry at a specific log index, for applications that number their writes by index. Propose entries in index order. If
    /// one cannot be appended at its index, it is rejected along with those proposed for subsequent indexes.
    /// </summary>
    /// <param name="term">The term in which this member must be the leader.</param>
    /// <param name="index">The required index.</param>
    /// <param name="data">The entry's payload. It is not copied, so do not modify it after this call.</param>
    /// <param name="type">The type of the entry.</param>
    /// <param name="rejected">
    /// Called once if the entry will not be applied or its outcome is unknown. It may run on any work queue and must return quickly.
    /// </param>
    /// <param name="isUrgent">
    /// If false, other members learn of the commit with the next entry, heartbeat or read, which halves the messages needed for a single
    /// entry. Membership changes are always urgent.
    /// </param>
    /// <exception cref="ArgumentException">
    /// The type denotes a membership change, but the data is not a valid one. Nothing was proposed.
    /// </exception>
    public void ProposeAt(
        ulong term,
        ulong index,
        ReadOnlyMemory<byte> data,
        EntryType type,
        Action<RaftErrorCode> rejected,
        bool isUrgent = true
    )
    {
        ArgumentNullException.ThrowIfNull(rejected);
        if (type != EntryType.Normal)
        {
            _ = MembershipChange.Of(new LogEntry(term, index, data, type));
        }

        Inbox.Add(
            new ReportedProposal(data, type, rejected)
            {
                RequiredTerm = term,
                RequiredIndex = index,
                IsUrgent = isUrgent || type != EntryType.Normal,
            }
        );
    }

    /// <summary>
    /// Waits until this member has applied every entry committed before this call (thesis §6.4). You can call this on any member.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A task that completes when the local state is ready for a linearizable read.</returns>
    /// <exception cref="RaftException">
    /// NotLeader: no leader responded within two election timeouts. Busy: too many requests are pending, or this member did not catch up in
    /// that time. Stopped: the member has stopped.
    /// </exception>
    public Task ReadBarrierAsync(CancellationToken cancellationToken = default)
    {
        var read = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Inbox.AddRead(read);
        return cancellationToken.CanBeCanceled ? read.Task.WaitAsync(cancellationToken) : read.Task;
    }

    /// <summary>
    /// Waits for a quorum to confirm that this member is still the leader. Unlike <see cref="ReadBarrierAsync"/>, this does not wait for
    /// disk writes, so the local state may lack committed entries from the current term.
    /// </summary>
    /// <param name="term">A value previously read from <see cref="LeadingTerm"/>.</param>
    /// <param name="maxDelay">
    /// How long the check may be deferred. If this is at least the heartbeat interval, the check piggybacks on the next heartbeat. The
    /// default is zero, which starts it immediately.
    /// </param>
    /// <returns>A task that succeeds only if no other leader was elected before this call.</returns>
    /// <exception cref="RaftException">
    /// NotLeader: the term is over, or no quorum responded within two election timeouts. Busy: too many requests are pending. Stopped: the
    /// member has stopped.
    /// </exception>
    public Task ConfirmLeadershipAsync(ulong term, TimeSpan maxDelay = default)
    {
        var check = new LeadershipCheck(term, maxDelay);
        Inbox.AddRead(check);
        return check.Task;
    }

    /// <summary>Delivers a message from another member. It is dropped if it is malformed or too many messages are queued.</summary>
    /// <param name="message">A message of any type except MsgSnap. For MsgSnap, use <see cref="BeginSnapshot"/>.</param>
    public void Receive(in RaftMessage message) => Inbox.Add(message);

    /// <summary>Reports that the transport could not send a message to a member.</summary>
    /// <param name="id">The id of the unreachable member.</param>
    public void ReportUnreachable(ulong id) => Inbox.Call(() => _core.ReportUnreachable(id));

    /// <summary>Reports the outcome of a snapshot transfer. The transport must call this once per snapshot.</summary>
    /// <param name="id">The recipient's id.</param>
    /// <param name="arrived">True if the member has received the complete snapshot.</param>
    public void ReportSnapshot(ulong id, bool arrived) => Inbox.Call(() => _core.ReportSnapshot(id, arrived));

    /// <summary>
    /// Reports whether a member's process is healthy, for use by <see cref="RaftOptions.MaxPreVoteRounds"/>. Call this only for members
    /// that may not support pre-votes. Other members deliberately ignore pre-votes while they have a leader, and falling back to a regular
    /// election would disrupt that leader.
    /// </summary>
    /// <param name="id">The id of the member.</param>
    /// <param name="healthy">True if the process is healthy.</param>
    public void ReportHealthy(ulong id, bool healthy) => Inbox.Call(() => _core.ReportHealthy(id, healthy));

    /// <summary>Reports that the connection to the leader was reset and its process is not responding.</summary>
    /// <param name="leader">The id of the lost leader.</param>
    public void ReportLeaderLost(ulong leader) => Inbox.Call(() => _core.ReportLeaderLost(leader));

    /// <summary>Steps down without choosing a successor. Has no effect unless this member is the leader in the given term.</summary>
    public void StepDown(ulong term) => Inbox.Call(() => _core.StepDown(term));

    /// <summary>Requests a leadership transfer to another voter.</summary>
    /// <param name="id">The id of the voter.</param>
    public void TransferLeadership(ulong id) => Inbox.Call(() => _core.TransferLeadership(id));

    /// <summary>
    /// Starts an election without waiting for the election timeout. After a restart, committed membership changes are applied first. With
    /// lease reads, this has no effect while a leader's lease may depend on this member. See <see cref="RawNode.Campaign"/>.
    /// </summary>
    public void Campaign() => Inbox.Call(Deciding.RequestCampaign);

    /// <summary>
    /// Changes the tick interval. Not supported with <see cref="ReadMode.Lease"/>, because each member measures the lease in local ticks.
    /// </summary>
    /// <param name="interval">
    /// The new interval, from 1 ms to 1 minute. With lease reads, it must equal <see cref="RaftNodeOptions.TickInterval"/>.
    /// </param>
    /// <exception cref="InvalidOperationException">The member uses lease reads, and the interval is different.</exception>
    public void SetTickInterval(TimeSpan interval)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(interval, TimeSpan.FromMilliseconds(1));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(interval, TimeSpan.FromMinutes(1));
        if (Options.Core.ReadMode == ReadMode.Lease && interval != Options.TickInterval)
        {
            throw new InvalidOperationException(
                $"With lease reads, all members must always use the same tick interval. It is {Options.TickInterval} and cannot be "
                    + $"changed to {interval}."
            );
        }

        Inbox.Call(() => Deciding.SetTickInterval(interval));
    }

    /// <summary>Begins receiving a snapshot from the leader. The content is written to a separate file.</summary>
    /// <param name="message">The MsgSnap message.</param>
    /// <returns>A writer for the content. Several snapshots can be received concurrently.</returns>
    /// <exception cref="ArgumentException">The message is not a MsgSnap with snapshot metadata.</exception>
    /// <exception cref="RaftException">The member has stopped.</exception>
    /// <exception cref="IOException">The disk failed.</exception>
    public RaftIncomingSnapshot BeginSnapshot(in RaftMessage message)
    {
        if (message.Type != MessageType.MsgSnap || message.Snapshot is not { } snapshot)
        {
            throw new ArgumentException("the message contains no snapshot.", nameof(message));
        }

        // Even an obsolete snapshot gets a response, which tells the leader what entries this member has.
        if (Inbox.IsClosed)
        {
            throw CreateError(RaftErrorCode.Stopped);
        }

        Volatile.Write(ref _incomingSnapshotIndex, snapshot.Index);
        try
        {
            return new RaftIncomingSnapshot(this, message, snapshot.Index > Deciding.Committed ? _storage.CreateSnapshot(snapshot) : null);
        }
        catch (IOException e)
        {
            // Stop now, because a member that only receives snapshots, such as a lagging learner, would not otherwise notice the disk
            // failure.
            Stop(e);
            throw;
        }
    }

    /// <summary>
    /// Requests a snapshot even if none is due, for example for key rotation or before shutdown. This method is thread-safe and returns
    /// immediately.
    /// </summary>
    public void TakeSnapshot()
    {
        if (!Inbox.IsClosed)
        {
            Snapshots.Request();
        }
    }

    /// <summary>
    /// Changes the entry counts for snapshot frequency and log retention, starting with the next applied entry.
    /// <see cref="RaftNodeOptions.SnapshotBytes"/> and <see cref="RaftNodeOptions.KeepBytes"/> are unaffected. This method is thread-safe.
    /// </summary>
    /// <param name="entries">The new <see cref="RaftNodeOptions.SnapshotEntries"/> value. Must be at least 1.</param>
    /// <param name="keepEntries">The new <see cref="RaftNodeOptions.KeepEntries"/> value. Must not be negative.</param>
    public void SetSnapshotLimits(long entries, long keepEntries)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(entries, 1);
        ArgumentOutOfRangeException.ThrowIfNegative(keepEntries);
        Snapshots.SetLimits(entries, keepEntries);
    }

    /// <summary>Gets the member's current status.</summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A point-in-time copy of the status.</returns>
    /// <exception cref="RaftException">The member has stopped.</exception>
    public Task<RaftStatus> GetStatusAsync(CancellationToken cancellationToken = default)
    {
        var done = new TaskCompletionSource<RaftStatus>(TaskCreationOptions.RunContinuationsAsynchronously);
        void Reject() => done.TrySetException(CreateError(RaftErrorCode.Stopped));
        if (!Inbox.Call(() => done.TrySetResult(_core.Status), Reject))
        {
            Reject();
        }

        return done.Task.WaitAsync(cancellationToken);
    }

    /// <summary>
    /// Checks, on the leader, whether a majority of the given members has stored an entry. Before a membership change, append an entry and
    /// call this with the resulting voters. <see cref="MemberStatus.RecentActive"/> is not enough, because it remains true briefly after a
    /// member fails.
    /// </summary>
    /// <param name="voters">The member ids. Must not be empty.</param>
    /// <param name="index">The index of the entry.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>
    /// True if a majority stores the entry within one election timeout; false otherwise, or if this member is not the leader.
    /// </returns>
    /// <exception cref="RaftException">The member has stopped.</exception>
    public async Task<bool> IsStoredByQuorumAsync(
        IReadOnlyCollection<ulong> voters,
        ulong index,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(voters);
        var members = new ConfState(voters);
        for (int i = 0; i < StoreChecks; i++)
        {
            RaftStatus status = await GetStatusAsync(cancellationToken);
            if (Majority.Reached(members, id => status.Members.FirstOrDefault(m => m.Id == id).Match) >= index)
            {
                return true;
            }

            await Task.Delay(ElectionTimeout / StoreChecks, Time, cancellationToken);
        }

        return false;
    }

    /// <summary>
    /// Stops the member without transferring leadership, and fails all pending requests. Nothing more is sent, written or applied.
    /// </summary>
    /// <returns>A task that completes when all work queues are idle.</returns>
    public async ValueTask DisposeAsync()
    {
        Stop(null);
        if (Inbox.Failure is not null)
        {
            // The failing thread may not have posted these yet, and a closed queue would drop them.
            Inbox.Wake();
            WorkQueues.StateMachine.Post(Applying.Stop);
        }

        await WorkQueues.DisposeAsync();
        Applying.RejectRemaining();
        _stopping.Dispose();
    }

    /// <summary>Stops the member. <paramref name="failure"/> is null for a normal shutdown.</summary>
    internal void Stop(Exception? failure)
    {
        if (Inbox.TryClose(failure))
        {
            RaftMeter.Remove(this);
            Deciding.StopTimer();
            _stopping.Cancel();
            Inbox.Wake();
            WorkQueues.StateMachine.Post(Applying.Stop);
        }
    }

    /// <summary>Creates the error for a rejected request, with the cause if retrying alone will not help.</summary>
    internal RaftException CreateError(RaftErrorCode code, ulong leader = 0)
    {
        if (code == RaftErrorCode.Stopped && Failure is { } failure)
        {
            string message = $"The member has stopped, and in-flight requests may have been executed. The cause: {failure.Message}";
            return new RaftException(message, code, innerException: failure);
        }

        if (code == RaftErrorCode.NotLeader && leader == 0 && Members.Voters.Count == 0)
        {
            return new RaftException(
                "This member knows of no voters yet. If this persists, bootstrap the group, or add this member on the leader.",
                code
            );
        }

        return new RaftException(code, leader);
    }

    internal void RecordTime(Histogram<double> histogram, long started)
    {
        if (histogram.Enabled)
        {
            Record(histogram.Record, Time.GetElapsedTime(started).TotalSeconds);
        }
    }

    internal void Record<T>(Action<T, KeyValuePair<string, object?>[]> record, T value) =>
        WorkQueues.DispatchListeners(() => record(value, Labels));

    /// <summary>Passes messages to the transport. Called on the decide and write queues.</summary>
    internal void Send(ReadOnlySpan<RaftMessage> messages)
    {
        int from = 0;
        for (int i = 0; i < messages.Length; i++)
        {
            if (messages[i].Type == MessageType.MsgSnap)
            {
                SendRun(messages[from..i]);
                from = i + 1;
                SnapshotMetadata snapshot = messages[i].Snapshot!;
                _transport.SendSnapshot(messages[i], () => Snapshots.OpenForFollower(snapshot));
            }
        }

        SendRun(messages[from..]);
    }

    internal void TickTransport() => _transport.OnTick();

    private void SendRun(ReadOnlySpan<RaftMessage> messages)
    {
        if (!messages.IsEmpty)
        {
            _transport.Send(messages);
        }
    }

    private Task<object?> Await(AwaitedProposal proposal, CancellationToken cancellationToken)
    {
        // This is NotLeader because a transport, which starts first, may already forward proposals from other members.
        if (!Deciding.IsStarted && !Inbox.IsClosed)
        {
            return Task.FromException<object?>(new RaftException("This member has not been started. Call Start.", RaftErrorCode.NotLeader));
        }

        Inbox.Add(proposal);
        return cancellationToken.CanBeCanceled ? proposal.Done.WaitAsync(cancellationToken) : proposal.Done;
    }
}
