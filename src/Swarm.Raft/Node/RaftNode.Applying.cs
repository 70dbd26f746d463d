// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>The apply queue: updates the state of the program, and completes the proposals and reads that depend on it.</summary>
public sealed partial class RaftNode
{
    private readonly List<PendingProposal> _proposed = [];
    private readonly PriorityQueue<List<TaskCompletionSource>, ulong> _waitingReads = new();
    private List<ApplyWork> _toApply = [];
    private List<ApplyWork> _applying = [];
    private bool _applyPosted;
    private bool _applyingStopped;
    private int _firstProposed;

    /// <summary>Number of proposals and reads without a result, in all queues.</summary>
    private int _waiting;
    private ulong _appliedIndex;
    private ulong _appliedTerm;
    private ulong _pendingLeadingTerm;
    private ConfState _members;

    private void PostApply(in ApplyWork work)
    {
        lock (_gate)
        {
            _toApply.Add(work);
            if (_applyPosted)
            {
                return;
            }

            _applyPosted = true;
        }

        _workQueues.Applying.Post(ApplyAll);
    }

    private void ApplyAll()
    {
        lock (_gate)
        {
            (_toApply, _applying) = (_applying, _toApply);
            _applyPosted = false;
        }

        foreach (ref readonly ApplyWork work in System.Runtime.InteropServices.CollectionsMarshal.AsSpan(_applying))
        {
            if (_applyingStopped)
            {
                RejectWork(work);
                continue;
            }

            try
            {
                Execute(work);
            }
#pragma warning disable CA1031 // The program's code threw an exception. Its state no longer matches the log, so this member must stop.
            catch (Exception e)
#pragma warning restore CA1031
            {
                Stop(e);
                StopApplying();
            }
        }

        _applying.Clear();
    }

    private void Execute(in ApplyWork work)
    {
        if (work.Entries.Length > 0)
        {
            Apply(work.Entries);
        }
        else if (work.Restore is { } snapshot)
        {
            Restore(snapshot);
            OnRestored();
        }
        else if (work.Proposed is { } proposed)
        {
            Track(proposed);
        }
        else if (work.Reads is { } reads)
        {
            _waitingReads.Enqueue(reads, work.Index);
            CompleteReads();
        }
        else if (work.Leadership is { } leadership)
        {
            UpdateLeadership(leadership.State, leadership.Term);
        }
        else if (work.SnapshotNow || work.SnapshotDone)
        {
            _snapshotRequired |= work.SnapshotNow;
            _snapshotInProgress &= !work.SnapshotDone;
            SnapshotIfDue();
        }
        else if (work.FailBefore != 0)
        {
            FailProposalsBefore(work.FailBefore);
        }
    }

    private void Apply(ReadOnlyMemory<LogEntry> entries)
    {
        foreach (ref readonly LogEntry entry in entries.Span)
        {
            object? result = _machine.Apply(entry);
            if (entry.Type != EntryType.Normal)
            {
                // The core calls the same function, for the configuration after this entry.
                _ = MembershipChange.TryApply(_members, MembershipChange.Of(entry), out _members);

                // The change must be in effect before it is reported: the caller may propose the next change immediately.
                LogEntry change = entry;
                Call(() =>
                {
                    _node.ApplyConfChange(change);
                    _node.Applied(change.Index);
                });
                _machine.MembersChanged(entry, _members);
            }

            _appliedTerm = entry.Term;
            Volatile.Write(ref _appliedIndex, entry.Index);
            OnApplied(entry);
            CompleteProposals(entry, result);
        }

        CompleteReads();
        ulong last = entries.Span[^1].Index;
        Call(() => _node.Applied(last));
        CountBytes(entries.Span);
        SnapshotIfDue();
    }

    private void OnApplied(in LogEntry entry)
    {
        if (entry.Term == _pendingLeadingTerm && _leadingTerm != _pendingLeadingTerm)
        {
            // The first entry of this term is applied, and so are all entries that were committed before it (paper §8).
            Volatile.Write(ref _leadingTerm, _pendingLeadingTerm);
            _observer?.StartedLeading(entry.Term, entry.Index);
        }
    }

    private void UpdateLeadership(SoftState state, ulong term)
    {
        ulong desired = state.Role == RaftRole.Leader ? term : 0;
        if (_leadingTerm != 0 && _leadingTerm != desired)
        {
            ulong ended = _leadingTerm;
            Volatile.Write(ref _leadingTerm, 0);
            _observer?.StoppedLeading(ended);
        }

        _pendingLeadingTerm = desired;
        RecordElection(state.Leader, term);
        _observer?.LeaderChanged(state.Leader, term);
    }

    private void Track(List<PendingProposal> proposed)
    {
        // Another leader truncated the old entries at these positions. A member that still has them can win an election and commit them. An
        // old entry is lost for certain only when another entry is committed at its position (paper §5.4.2, figure 8).
        int end = _proposed.Count;
        while (end > _firstProposed && _proposed[end - 1].Index >= proposed[0].Index)
        {
            Reject(_proposed[--end], RaftErrorCode.OutcomeUnknown);
        }

        _proposed.RemoveRange(end, _proposed.Count - end);
        _proposed.AddRange(proposed);
    }

    private void CompleteProposals(in LogEntry entry, object? result)
    {
        while (_firstProposed < _proposed.Count && _proposed[_firstProposed].Index <= entry.Index)
        {
            PendingProposal proposal = _proposed[_firstProposed];
            _proposed[_firstProposed++] = null!;
            if (proposal.Index == entry.Index && proposal.Term == entry.Term)
            {
                Interlocked.Decrement(ref _waiting);
                if (proposal.StartedAt is { } started)
                {
                    RecordTime(RaftMeter.CommitDuration, started);
                }

                proposal.Applied(result);
            }
            else
            {
                // The entry of another leader has this position.
                Reject(proposal, RaftErrorCode.NotLeader);
            }
        }

        if (_firstProposed == _proposed.Count || _firstProposed > 1024)
        {
            _proposed.RemoveRange(0, _firstProposed);
            _firstProposed = 0;
        }
    }

    private void FailProposalsBefore(ulong term)
    {
        int kept = _firstProposed;
        for (int i = _firstProposed; i < _proposed.Count; i++)
        {
            if (_proposed[i].Term < term)
            {
                Reject(_proposed[i], RaftErrorCode.OutcomeUnknown);
            }
            else
            {
                _proposed[kept++] = _proposed[i];
            }
        }

        _proposed.RemoveRange(kept, _proposed.Count - kept);
    }

    private void CompleteReads()
    {
        while (_waitingReads.TryPeek(out List<TaskCompletionSource>? reads, out ulong index) && index <= _appliedIndex)
        {
            _waitingReads.Dequeue();
            Interlocked.Add(ref _waiting, -reads.Count);
            reads.ForEach(static read => read.TrySetResult());
        }
    }

    private void Reject(PendingProposal proposal, RaftErrorCode code)
    {
        Interlocked.Decrement(ref _waiting);
        proposal.Rejected(code, Leader);
    }

    private void Reject(List<TaskCompletionSource> reads, RaftErrorCode code)
    {
        Interlocked.Add(ref _waiting, -reads.Count);
        reads.ForEach(read => read.TrySetException(new RaftException(code, Leader)));
    }

    private void RejectWork(in ApplyWork work)
    {
        work.Proposed?.ForEach(proposal => Reject(proposal, RaftErrorCode.Stopped));
        Reject(work.Reads ?? [], RaftErrorCode.Stopped);
    }

    /// <summary>Completes the work that arrived after the queues were closed.</summary>
    private void RejectRemaining()
    {
        ApplyWork[] left;
        lock (_gate)
        {
            left = [.. _toApply];
            _toApply.Clear();
        }

        foreach (ref readonly ApplyWork work in left.AsSpan())
        {
            RejectWork(work);
        }
    }

    private void StopApplying()
    {
        if (_applyingStopped)
        {
            return;
        }

        _applyingStopped = true;
        for (int i = _firstProposed; i < _proposed.Count; i++)
        {
            Reject(_proposed[i], RaftErrorCode.Stopped);
        }

        _proposed.Clear();
        _firstProposed = 0;
        while (_waitingReads.TryDequeue(out List<TaskCompletionSource>? reads, out _))
        {
            Reject(reads, RaftErrorCode.Stopped);
        }

        if (_leadingTerm != 0)
        {
            ulong ended = _leadingTerm;
            Volatile.Write(ref _leadingTerm, 0);
            _observer?.StoppedLeading(ended);
        }

        if (_failure is { } reason)
        {
            // This member receives no more messages, so its information about the leader will soon be wrong.
            _observer?.LeaderChanged(0, Term);
            _observer?.Failed(reason);
        }
    }
}
