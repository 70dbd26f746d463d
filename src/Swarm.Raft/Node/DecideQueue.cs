// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Swarm.Raft.Internal;

namespace Swarm.Raft;

/// <summary>
/// Feeds ticks and <see cref="RaftInbox"/> inputs to the core, and dispatches its output to the other queues. This queue owns the core;
/// other threads must go through <see cref="RaftInbox.Call"/>.
/// </summary>
internal sealed class DecideQueue
{
    private readonly RaftNode _node;
    private readonly RawNode _core;
    private readonly RaftOptions _options;
    private readonly TimeProvider _time;
    private readonly PendingReads _reads;
    private readonly SlowDiskRules _slowDisk;
    private RaftInputs _inputs = new();
    private ITimer? _timer;
    private long _tickFrom;
    private ulong _leader;
    private ulong _term;
    private ulong _committed;
    private volatile bool _isRepairing;

    // The term in which the core is leader, or 0 if it is not.
    private ulong _electedTerm;
    private ulong _lastLeadingTerm;
    private int _ticksSinceLeading = int.MaxValue;
    private bool _campaignRequested;
    private int _ticksPerWake = 1;

    internal DecideQueue(RaftNode node, RawNode core)
    {
        _node = node;
        _core = core;
        _options = node.Options.Core;
        _time = node.Time;
        _slowDisk = new SlowDiskRules(node, core);
        _term = core.Term;
        _committed = core.Committed;
        _isRepairing = core.IsRepairing;
        TickInterval = node.Options.TickInterval;

        // Randomize read ids, so that a response to a read from before a restart cannot complete a new one.
        ulong firstRead = new SplitMix(_options.Seed ^ (ulong)_time.GetUtcNow().Ticks ^ (core.Term << 48)).NextUInt64();
        _reads = new PendingReads(2 * _options.HeartbeatTicks, 2 * _options.ElectionTicks, firstRead, node.Inbox.Reject);
        core.SetRepairId(firstRead);
    }

    // Any thread can read these properties.
    internal ulong Leader => Volatile.Read(ref _leader);

    internal ulong Term => Volatile.Read(ref _term);

    internal ulong Committed => Volatile.Read(ref _committed);

    internal bool IsRepairing => _isRepairing;

    internal TimeSpan TickInterval { get; private set; }

    internal bool IsStarted => _timer is not null;

    internal LeaderContact? Contact { get; set; }

    internal void StartTimer()
    {
        _tickFrom = _time.GetTimestamp();
        _timer =
            _time == TimeProvider.System && _node.WorkQueues.Consensus is RaftWorkQueue
                ? new DedicatedTimer($"raft-{_node.Id:x}-tick", _node.Inbox.Wake, TickInterval, TickInterval)
                : _time.CreateTimer(static inbox => ((RaftInbox)inbox!).Wake(), _node.Inbox, TickInterval, TickInterval);
    }

    internal void StopTimer() => _timer?.Dispose();

    internal void SetTickInterval(TimeSpan interval)
    {
        if (interval != TickInterval)
        {
            TickInterval = interval;
            _tickFrom = _time.GetTimestamp();
            SetTimer();
        }
    }

    internal void RequestCampaign() => _campaignRequested = true;

    /// <summary>Processes all inputs that have arrived.</summary>
    internal void Turn()
    {
        if (!_node.Inbox.TryTake(ref _inputs))
        {
            return;
        }

        if (_node.Inbox.IsClosed)
        {
            RejectInputs();
            _reads.RejectAll(RaftErrorCode.Stopped);
            Contact?.ReportChange();
            return;
        }

        try
        {
            Decide(_inputs);
        }
        catch (Exception e)
        {
            _node.Stop(e);

            // Fail the unprocessed requests too.
            RejectInputs();
            if (e is not RaftStateException)
            {
                // Any other exception is a bug, so rethrow to fail the simulation, if any.
                throw;
            }
        }

        _inputs.Clear();
    }

    private void RejectInputs()
    {
        _inputs.Calls.ForEach(static call => call.Rejected?.Invoke());
        _inputs.Proposals.ForEach(proposal => _node.Inbox.Reject(proposal, RaftErrorCode.Stopped));
        _node.Inbox.Reject(_inputs.Reads, RaftErrorCode.Stopped);
        _inputs.Clear();
    }

    private void Decide(RaftInputs inputs)
    {
        Contact?.BeginTurn(_core);

        // A leader ticks first, because its lease may have expired during a process pause. A follower handles messages first, because they
        // may prove that the leader is alive.
        bool led = _core.Role == RaftRole.Leader;
        if (led)
        {
            Tick();
        }

        foreach ((Action call, _) in inputs.Calls)
        {
            call();
        }

        foreach (ref readonly RaftMessage message in CollectionsMarshal.AsSpan(inputs.Messages))
        {
            Step(message);
        }

        if (!led)
        {
            Tick();
        }

        if (_campaignRequested && !_core.HasUnappliedConfChange)
        {
            _campaignRequested = false;
            _core.Campaign();
        }

        List<PendingProposal>? proposed = null;
        foreach (PendingProposal proposal in inputs.Proposals)
        {
            if (Propose(proposal))
            {
                (proposed ??= []).Add(proposal);
            }
        }

        inputs.Proposals.Clear();
        if (proposed is not null)
        {
            _node.Applying.Post(new ApplyWork { Proposed = proposed });
        }

        if (inputs.Reads.Count > 0)
        {
            _reads.Request(_core, [.. inputs.Reads], _options.HeartbeatTicks * TickInterval);
            inputs.Reads.Clear();
        }

        _slowDisk.CheckLeader();
        Contact?.Update(_core);
        while (_core.HasReady)
        {
            ProcessReady(_core.TakeReady());
        }

        Contact?.ReportChange();
        _node.Snapshots.TakeIfFollowerNeedsOne();
        int ticks = GetTicksPerWake();
        if (ticks != _ticksPerWake)
        {
            _ticksPerWake = ticks;
            SetTimer();
        }
    }

    // Returns 0 to stop the timer. A single-member leader needs ticks only to time out reads that are waiting on the apply queue.
    private int GetTicksPerWake()
    {
        if (!_core.IsSingleMemberLeader || _reads.HasRequested || _ticksSinceLeading < 2 * _options.ElectionTicks)
        {
            return 1;
        }

        return _reads.HasConfirmed ? _options.ElectionTicks : 0;
    }

    private void SetTimer()
    {
        TimeSpan interval = _ticksPerWake > 0 ? _ticksPerWake * TickInterval : Timeout.InfiniteTimeSpan;
        _timer!.Change(interval, interval);
    }

    private void Step(in RaftMessage message)
    {
        try
        {
            _core.Step(_slowDisk.StripProbeIfDiskSlow(message));
            Contact?.Observe(message);
        }
        catch (ArgumentException)
        {
            // Drop messages from another group or a faulty member.
        }
    }

    /// <summary>
    /// Converts elapsed time into ticks. A leader catches up on missed ticks so that its lease expires on time. Other members process at
    /// most two, because a local pause says nothing about the leader's health.
    /// </summary>
    private void Tick()
    {
        long now = _time.GetTimestamp();
        long due = _time.GetElapsedTime(_tickFrom, now).Ticks / TickInterval.Ticks;
        if (due <= 0)
        {
            return;
        }

        _tickFrom += (long)(due * TickInterval.TotalSeconds * _time.TimestampFrequency);
        int max = _core.Role == RaftRole.Leader ? 2 * _options.ElectionTicks : 2;
        for (long i = Math.Min(due, max); i > 0; i--)
        {
            if (!_slowDisk.DelaysElection())
            {
                _core.Tick();
            }

            _reads.Tick(_core);
        }

        _node.TickTransport();
        if (_ticksSinceLeading < 2 * _options.ElectionTicks && ++_ticksSinceLeading == 2 * _options.ElectionTicks)
        {
            _node.Applying.Post(new ApplyWork { FailBefore = _lastLeadingTerm + 1 });
        }
    }

    private bool Propose(PendingProposal proposal)
    {
        bool misplaced =
            proposal.RequiredIndex != 0
            && (_core.Role != RaftRole.Leader || _core.Term != proposal.RequiredTerm || _core.LastIndex + 1 != proposal.RequiredIndex);
        ProposalResult result = misplaced || _core.Role != RaftRole.Leader ? ProposalResult.NoLeader : Append(proposal);
        if (result == ProposalResult.Accepted)
        {
            proposal.Term = _core.Term;
            proposal.Index = _core.LastIndex;
            if (!proposal.IsUrgent)
            {
                _core.MarkLastAsNotUrgent();
            }

            return true;
        }

        _node.Inbox.Completed(1);
        proposal.Rejected(
            result switch
            {
                ProposalResult.UncommittedLimitExceeded or ProposalResult.LeaderTransferring => RaftErrorCode.Busy,
                ProposalResult.ChangeNotAllowed => RaftErrorCode.ChangeNotAllowed,
                _ => RaftErrorCode.NotLeader,
            },
            _core.Leader
        );
        return false;
    }

    private ProposalResult Append(PendingProposal proposal) =>
        proposal.Type switch
        {
            EntryType.ConfChange => _core.ProposeConfChange(ConfChange.Decode(proposal.Data.Span)),
            EntryType.ConfChangeV2 => _core.ProposeConfChange(ConfChangeV2.Decode(proposal.Data.Span)),
            _ => _core.Propose(proposal.Data),
        };

    private void ProcessReady(in Ready ready)
    {
        if (ready.SoftState is { } soft)
        {
            UpdateSoftState(soft);
        }

        Volatile.Write(ref _term, _core.Term);
        Volatile.Write(ref _committed, _core.Committed);
        _isRepairing = _core.IsRepairing;
        if (ready.Messages.Length > 0)
        {
            _node.Send(ready.Messages.Span);
        }

        foreach (ReadState state in ready.ReadStates)
        {
            if (_reads.Take(state.Context, TryCompleteLeadershipCheck) is { } reads)
            {
                CompleteWhenApplied(reads, state.Index);
            }
        }

        // Committed entries are already durable here, so they can be applied before the new data is written.
        if (ready.Committed.Length > 0)
        {
            _node.Applying.Post(new ApplyWork { Entries = ready.Committed });
        }

        bool nothingToWrite =
            ready.Entries.Length == 0
            && ready.HardState is null
            && ready.Snapshot is null
            && ready.MessagesAfterPersist.Length == 0
            && ready.VoteForSelf == 0;
        if (nothingToWrite)
        {
            _core.Persisted(ready);
        }
        else
        {
            _node.Writing.Post(ready);
        }
    }

    private void CompleteWhenApplied(List<TaskCompletionSource> reads, ulong index)
    {
        // The applied index alone is not enough: at startup, it is set before the snapshot has been restored.
        if (_node.Inbox.AllowsInlining && _node.LeadingTerm != 0 && _node.AppliedIndex >= index)
        {
            _node.Inbox.Completed(reads.Count);
            reads.ForEach(static read => read.TrySetResult());
            return;
        }

        _node.Applying.Post(new ApplyWork { Reads = reads, Index = index });
    }

    // Check the role and term too, because a deposed leader can still get a read index from its successor.
    private bool TryCompleteLeadershipCheck(TaskCompletionSource read)
    {
        if (read is not LeadershipCheck check)
        {
            return false;
        }

        _node.Inbox.Completed(1);
        if (_core.Role == RaftRole.Leader && _core.Term == check.Term)
        {
            check.TrySetResult();
        }
        else
        {
            check.TrySetException(new RaftException(RaftErrorCode.NotLeader, _core.Leader));
        }

        return true;
    }

    private void UpdateSoftState(SoftState soft)
    {
        Volatile.Write(ref _leader, soft.Leader);
        if (_electedTerm != 0 && soft.Role != RaftRole.Leader)
        {
            _ticksSinceLeading = 0;
            _lastLeadingTerm = _electedTerm;
        }

        _electedTerm = soft.Role == RaftRole.Leader ? _core.Term : 0;
        _node.Applying.Post(new ApplyWork { Leadership = (soft, _core.Term) });
    }
}
