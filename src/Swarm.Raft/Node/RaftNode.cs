// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics.Metrics;
using System.Globalization;
using Swarm.Raft.Internal;

namespace Swarm.Raft;

/// <summary>
/// A running member of a Raft group. It connects a <see cref="RawNode"/> with the clock, the disk, the network and the state of the
/// program. It writes, sends and applies at the same time. Everything that arrives during a write is combined into the next write, with one
/// flush. Thread-safe.
/// </summary>
/// <remarks>
/// All inputs go to the <c>RaftInbox</c>. The <c>DecideQueue</c> passes them to the core. The <c>WriteQueue</c> makes the results durable, and
/// the <c>ApplyQueue</c> passes committed entries to the program. The <c>SnapshotSchedule</c> decides when a snapshot is taken.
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
    /// <param name="initial">The state that was read from the storage.</param>
    /// <param name="parts">The storage, the state machine, the transport, and the optional parts.</param>
    /// <exception cref="ArgumentException">An option is out of range, or the stored state contradicts itself.</exception>
    public RaftNode(RaftNodeOptions options, RaftInitialState initial, RaftNodeParts parts)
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
        WorkQueues = parts.WorkQueues ?? RaftWorkQueues.OfThreads(options.Core.Id);
        WorkQueues.ReportUnhandledTo(Stop);
    }

    /// <summary>Gets the id of this member.</summary>
    public ulong Id => Options.Core.Id;

    /// <summary>
    /// Gets the id of the leader; 0 if no leader is known. Also 0 after the member has stopped, because its information may be old.
    /// </summary>
    public ulong Leader => Inbox.IsClosed ? 0 : Deciding.Leader;

    /// <summary>Gets the current term.</summary>
    public ulong Term => Deciding.Term;

    /// <inheritdoc cref="HardState.IsRepairing"/>
    public bool IsRepairing => Deciding.IsRepairing;

    /// <summary>Gets whether the state is still behind a snapshot that a leader has started to send.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsInstallingSnapshot => AppliedIndex < Volatile.Read(ref _incomingSnapshotIndex);

    /// <summary>Gets the index of the last entry that was applied to the state.</summary>
    public ulong AppliedIndex => Applying.AppliedIndex;

    /// <summary>Gets the members after the last applied entry.</summary>
    public ConfState Members => Applying.Members;

    /// <summary>Gets the term in which this member leads with complete state; 0 if it does not lead.</summary>
    public ulong LeadingTerm => Applying.LeadingTerm;

    /// <summary>
    /// Gets the minimum time without a message from the leader after which other members start an election. It changes with the tick
    /// interval.
    /// </summary>
    public TimeSpan ElectionTimeout => Options.Core.ElectionTicks * Deciding.TickInterval;

    /// <summary>
    /// Gets the time since which the oldest unfinished write to the log has waited. Zero if there is none. If it exceeds
    /// <see cref="ElectionTimeout"/> on a leader, the leader transfers its leadership, but only if a quorum of the others has fast disks.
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

    /// <summary>The labels of all metrics of this member.</summary>
    internal KeyValuePair<string, object?>[] Labels =>
        field ??= [new("swarm.raft.group", Options.Group ?? ""), new("swarm.raft.member", Id.ToString(CultureInfo.InvariantCulture))];

    /// <summary>Starts the member.</summary>
    /// <exception cref="InvalidOperationException">The member was already started.</exception>
    public void Start()
    {
        if (Deciding.IsStarted)
        {
            throw new InvalidOperationException("The member was already started. Create a new member for each start.");
        }

        if (_start.Index > 0)
        {
            Applying.Post(new ApplyWork { Restore = _start });
        }

        RaftMeter.Add(this);
        Deciding.StartTimer();
        Inbox.Open();
    }

    /// <summary>Proposes a new entry. Only the leader accepts proposals.</summary>
    /// <param name="data">The content of the entry. It is not copied: do not change it after this call.</param>
    /// <param name="cancellationToken">Ends the wait. The entry can still be committed.</param>
    /// <returns>The result of <see cref="IRaftStateMachine.Apply"/> for this entry on this member.</returns>
    /// <exception cref="RaftException">The entry was not committed, or the outcome is unknown. See
    /// <see cref="RaftException.Code"/>.</exception>
    public Task<object?> ProposeAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken = default) =>
        Await(new AwaitedProposal(data, EntryType.Normal), cancellationToken);

    /// <summary>Proposes a change of one member. Only the leader accepts proposals.</summary>
    /// <param name="cancellationToken">Ends the wait. The change can still be committed.</param>
    /// <returns>The result of <see cref="IRaftStateMachine.Apply"/> for this entry on this member. The change is in effect then.</returns>
    /// <exception cref="RaftException">The change was not committed, or the outcome is unknown. See
    /// <see cref="RaftException.Code"/>.</exception>
    public Task<object?> ChangeMembersAsync(ConfChange change, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(change);
        return Await(new AwaitedProposal(change.Encode(), EntryType.ConfChange), cancellationToken);
    }

    /// <summary>Proposes a change of several members in one step. Only the leader accepts proposals.</summary>
    /// <param name="change">The change. If necessary, it uses a joint configuration (paper §6).</param>
    /// <param name="cancellationToken">Ends the wait. The change can still be committed.</param>
    /// <returns>
    /// The result of <see cref="IRaftStateMachine.Apply"/> for this entry on this member. The change, or its joint configuration, is in
    /// effect then.
    /// </returns>
    /// <exception cref="RaftException">The change was not committed, or the outcome is unknown. See
    /// <see cref="RaftException.Code"/>.</exception>
    public Task<object?> ChangeMembersAsync(ConfChangeV2 change, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(change);
        return Await(new AwaitedProposal(change.Encode(), EntryType.ConfChangeV2), cancellationToken);
    }

    /// <summary>
    /// Proposes an entry for exactly one index of the log. This is for programs that number their writes by index. Propose such entries in
    /// order. If an entry cannot have its index, it is not appended. Then the entries that were proposed for the following indexes are not
    /// appended either.
    /// </summary>
    /// <param name="term">The term in which this member must lead.</param>
    /// <param name="index">The required index.</param>
    /// <param name="data">The content of the entry. It is not copied: do not change it after this call.</param>
    /// <param name="type">The type of the entry.</param>
    /// <param name="rejected">
    /// Called once if the entry will not be applied, or if the outcome cannot be known. It can be called from any work queue and must
    /// return quickly.
    /// </param>
    /// <param name="isUrgent">
    /// False: the other members learn of the commit only with the next entry, heartbeat or read. This saves half of the messages for a single
    /// entry. A membership change is always urgent.
    /// </param>
    /// <exception cref="ArgumentException">The type is a membership change, but the data is not. Nothing was proposed.</exception>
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
                OnlyTerm = term,
                OnlyIndex = index,
                IsUrgent = isUrgent || type != EntryType.Normal,
            }
        );
    }

    /// <summary>
    /// Waits until the state of this member contains all entries that were committed in the group before this call (thesis §6.4). Works on
    /// every member.
    /// </summary>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>A task that ends when a read of this member's state is linearizable.</returns>
    /// <exception cref="RaftException">
    /// NotLeader: no leader responded within two election timeouts. Busy: too many requests are waiting, or the state of this member was
    /// too far behind for the same time. Stopped: the member has stopped.
    /// </exception>
    public Task ReadBarrierAsync(CancellationToken cancellationToken = default)
    {
        var read = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Inbox.AddRead(read);
        return cancellationToken.CanBeCanceled ? read.Task.WaitAsync(cancellationToken) : read.Task;
    }

    /// <summary>
    /// Waits until a quorum has confirmed that this member still leads. Unlike <see cref="ReadBarrierAsync"/>, it waits for no disk. So the state of
    /// this member can lack committed entries of its own term.
    /// </summary>
    /// <param name="term">A term that <see cref="LeadingTerm"/> had before this call.</param>
    /// <param name="maxDelay">
    /// If the interval of heartbeats is not longer than this, the check travels with the next one, and needs no messages. Default: zero, so the check
    /// starts at once.
    /// </param>
    /// <returns>Completes if no other member was elected before this call.</returns>
    /// <exception cref="RaftException">
    /// NotLeader: the term has ended, or no quorum responded within two election timeouts. Busy: too many requests are waiting. Stopped: the member
    /// has stopped.
    /// </exception>
    public Task ConfirmLeadershipAsync(ulong term, TimeSpan maxDelay = default)
    {
        var check = new LeadershipCheck(term, maxDelay);
        Inbox.AddRead(check);
        return check.Task;
    }

    /// <summary>
    /// Receives a message from another member. Malformed messages are dropped, and so are messages above the limit
    /// <see cref="RaftNodeOptions.MaxReceived"/>.
    /// </summary>
    /// <param name="message">A message of any type except MsgSnap. For MsgSnap, use <see cref="BeginSnapshot"/>.</param>
    public void Receive(in RaftMessage message) => Inbox.Add(message);

    /// <summary>Reports that the transport could not send a message to a member.</summary>
    /// <param name="id">The id of that member.</param>
    public void ReportUnreachable(ulong id) => Inbox.Call(() => _core.ReportUnreachable(id));

    /// <summary>Reports that the transfer of a snapshot ended. The transport must call this once for each snapshot.</summary>
    /// <param name="id">The id of the member that should receive the snapshot.</param>
    /// <param name="arrived">True if the member has received the complete snapshot.</param>
    public void ReportSnapshot(ulong id, bool arrived) => Inbox.Call(() => _core.ReportSnapshot(id, arrived));

    /// <summary>
    /// Reports whether the process of a member is healthy. <see cref="RaftOptions.MaxPreVoteRounds"/> uses this information. Call it only
    /// for members that may not support pre-votes. A member that supports them is silent while it receives messages from its leader, and a
    /// normal election would disturb this leader.
    /// </summary>
    /// <param name="id">The id of the member.</param>
    /// <param name="healthy">True if the process is healthy.</param>
    public void ReportHealthy(ulong id, bool healthy) => Inbox.Call(() => _core.ReportHealthy(id, healthy));

    /// <summary>Reports that the connection to the leader was reset, and that the process of the leader does not respond.</summary>
    /// <param name="leader">The id of that leader.</param>
    public void ReportLeaderLost(ulong leader) => Inbox.Call(() => _core.ReportLeaderLost(leader));

    /// <summary>
    /// Ends the leadership of this member without a chosen successor. Has no effect if this member does not lead in the given term.
    /// </summary>
    public void StepDown(ulong term) => Inbox.Call(() => _core.StepDown(term));

    /// <summary>Requests a leadership transfer to another voter.</summary>
    /// <param name="id">The id of the voter.</param>
    public void TransferLeadership(ulong id) => Inbox.Call(() => _core.TransferLeadership(id));

    /// <summary>
    /// Starts an election now, without waiting for the election timeout. After a restart, the member first applies the membership changes
    /// that it knows to be committed. With lease reads, this has no effect while a leader can depend on this member's vote. See
    /// <see cref="RawNode.Campaign"/>.
    /// </summary>
    public void Campaign() => Inbox.Call(Deciding.RequestCampaign);

    /// <summary>
    /// Changes the tick interval. This is not possible with <see cref="ReadMode.Lease"/>: the leader measures its lease in its own ticks,
    /// and the voters measure their promises in their ticks.
    /// </summary>
    /// <param name="interval">1 ms to 1 min. With lease reads, only the current <see cref="RaftNodeOptions.TickInterval"/> is allowed,
    /// which changes nothing.</param>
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

    /// <summary>Starts to receive a snapshot from the leader. The content is written to a separate file.</summary>
    /// <param name="message">The message, of type MsgSnap.</param>
    /// <returns>The object that receives the content. Several snapshots can be received at the same time.</returns>
    /// <exception cref="ArgumentException">The message has another type.</exception>
    /// <exception cref="RaftException">The member has stopped.</exception>
    /// <exception cref="IOException">The disk failed.</exception>
    public RaftIncomingSnapshot BeginSnapshot(in RaftMessage message)
    {
        if (message is not { Type: MessageType.MsgSnap, Snapshot: { } snapshot })
        {
            throw new ArgumentException("the message contains no snapshot.", nameof(message));
        }

        // A snapshot that this member no longer needs also gets a response. So the leader learns which entries this member has.
        if (Inbox.IsClosed)
        {
            throw new RaftException(RaftErrorCode.Stopped);
        }

        Volatile.Write(ref _incomingSnapshotIndex, snapshot.Index);
        try
        {
            return new RaftIncomingSnapshot(this, message, snapshot.Index > Deciding.Committed ? _storage.CreateSnapshot(snapshot) : null);
        }
        catch (IOException e)
        {
            // Stop here: a member that only receives snapshots, such as a learner far behind, does not use its disk elsewhere.
            Stop(e);
            throw;
        }
    }

    /// <summary>
    /// Requests a snapshot of this member's state, even if none is due. Use it for a key rotation, or before a stop. Returns immediately.
    /// Thread-safe.
    /// </summary>
    public void TakeSnapshot()
    {
        if (!Inbox.IsClosed)
        {
            Snapshots.Request();
        }
    }

    /// <summary>
    /// Changes when a snapshot is due, and how many entries before it are kept. The limits in bytes do not change
    /// (<see cref="RaftNodeOptions.SnapshotBytes"/>, <see cref="RaftNodeOptions.KeepBytes"/>). The new values are used from the next
    /// applied entry on. Thread-safe.
    /// </summary>
    /// <param name="entries">Replaces <see cref="RaftNodeOptions.SnapshotEntries"/>: at least 1.</param>
    /// <param name="keepEntries">Replaces <see cref="RaftNodeOptions.KeepEntries"/>: 0 or more.</param>
    public void SetSnapshots(long entries, long keepEntries)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(entries, 1);
        ArgumentOutOfRangeException.ThrowIfNegative(keepEntries);
        Snapshots.SetLimits(entries, keepEntries);
    }

    /// <summary>Gets the complete status of the member at one moment.</summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A new object for each call.</returns>
    /// <exception cref="RaftException">The member has stopped.</exception>
    public Task<RaftStatus> GetStatusAsync(CancellationToken cancellationToken = default)
    {
        var done = new TaskCompletionSource<RaftStatus>(TaskCreationOptions.RunContinuationsAsynchronously);
        void Reject() => done.TrySetException(new RaftException(RaftErrorCode.Stopped));
        if (!Inbox.Call(() => done.TrySetResult(_core.Status), Reject))
        {
            Reject();
        }

        return done.Task.WaitAsync(cancellationToken);
    }

    /// <summary>
    /// Checks on the leader whether a majority of some members stores new entries. Before a membership change, append an entry, and check
    /// the voters after the change. <see cref="MemberStatus.RecentActive"/> is not enough: it is still true for a member that just failed.
    /// </summary>
    /// <param name="voters">The ids of the members. At least one.</param>
    /// <param name="index">The index of the entry.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>False if they do not store the entry within one election timeout, or if this member is not the leader.</returns>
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
    /// Stops the member and completes all waiting requests. Nothing more is sent, written or applied. Does not transfer the leadership.
    /// </summary>
    /// <returns>A task that ends when all work queues are idle.</returns>
    public async ValueTask DisposeAsync()
    {
        Stop(null);
        await WorkQueues.DisposeAsync();
        Applying.RejectRemaining();
        _stopping.Dispose();
    }

    /// <summary>Stops the member. <paramref name="failure"/> is null if the owner of the member stopped it.</summary>
    internal void Stop(Exception? failure)
    {
        if (Inbox.TryClose(failure))
        {
            RaftMeter.Remove(this);
            Deciding.StopTimer();
            _stopping.Cancel();
            Inbox.Wake();
            WorkQueues.Applying.Post(Applying.Stop);
        }
    }

    internal void RecordTime(Histogram<double> histogram, long started)
    {
        if (histogram.Enabled)
        {
            Record(histogram.Record, Time.GetElapsedTime(started).TotalSeconds);
        }
    }

    internal void Record<T>(Action<T, KeyValuePair<string, object?>[]> record, T value) =>
        WorkQueues.RunListeners(() => record(value, Labels));

    /// <summary>Passes messages to the transport. The decide queue and the write queue call this method.</summary>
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
        Inbox.Add(proposal);
        return cancellationToken.CanBeCanceled ? proposal.Done.WaitAsync(cancellationToken) : proposal.Done;
    }
}
