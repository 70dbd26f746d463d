// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Swarm.Raft.Internal;

namespace Swarm.Raft;

/// <summary>
/// Passes the inputs of the <see cref="RaftInbox"/> and the time to the core, and passes the outputs of the core to the other queues. Only this
/// queue uses the core. Other threads reach the core with <see cref="RaftInbox.Call"/>.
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

    // The term in which the core leads; 0 if it does not lead.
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

        // After a restart, this member can still receive responses to earlier reads. New ids prevent that such a response completes a new
        // read.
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
            _time == TimeProvider.System && _node.WorkQueues.Deciding is RaftWorkQueue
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

            // Requests that were not processed yet also need a result.
            RejectInputs();
            if (e is not RaftStateException)
            {
                // This is a bug, so a simulation must end.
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

        // A leader must check its clock before it responds: after a pause of the process, its lease has expired. A follower processes the
        // messages of its leader first: they prove that the leader is alive.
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

    // 0 means never. A leader without other members needs the time only for the timeouts of reads that wait for the apply queue.
    private int GetTicksPerWake()
    {
        if (!_core.LeadsAlone || _reads.HasRequested || _ticksSinceLeading < 2 * _options.ElectionTicks)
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
            _core.Step(_slowDisk.WithoutUselessProbe(message));
            Contact?.Observe(message);
        }
        catch (ArgumentException)
        {
            // The message is from a member of another group, or from a faulty member. Treat it as lost.
        }
    }

    /// <summary>
    /// Passes the elapsed time to the core as ticks. A leader processes all missed ticks, because they limit its lease. Other members
    /// process at most two: a long pause of this process says nothing about the leader.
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
            proposal.OnlyIndex != 0
            && (_core.Role != RaftRole.Leader || _core.Term != proposal.OnlyTerm || _core.LastIndex + 1 != proposal.OnlyIndex);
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
                ProposalResult.TooMuchUncommitted or ProposalResult.LeaderTransferring => RaftErrorCode.Busy,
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

    // A member that has lost its leadership gets the read index from its successor.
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
