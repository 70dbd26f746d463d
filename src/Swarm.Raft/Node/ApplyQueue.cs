// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;

namespace Swarm.Raft;

/// <summary>Updates the state machine, completes the proposals and reads waiting on it, and notifies the observer.</summary>
internal sealed class ApplyQueue(
    RaftNode node,
    RawNode core,
    IRaftStorage storage,
    IRaftStateMachine machine,
    IRaftObserver? observer,
    SnapshotMetadata start
)
{
    private readonly Lock _gate = new();
    private readonly AppendedProposals _proposals = new(node);
    private readonly PriorityQueue<List<TaskCompletionSource>, ulong> _waitingReads = new();
    private List<ApplyWork> _toApply = [];
    private List<ApplyWork> _applying = [];
    private bool _applyPosted;
    private bool _isStopped;
    private ulong _appliedIndex = start.Index;
    private ConfState _members = start.Configuration;
    private ulong _leadingTerm;
    private ulong _pendingLeadingTerm;
    private ulong _observedElection;

    internal ulong AppliedTerm { get; private set; } = start.Term;

    // Any thread can read the following properties.
    internal ulong AppliedIndex => Volatile.Read(ref _appliedIndex);

    internal ConfState Members => Volatile.Read(ref _members);

    internal ulong LeadingTerm => Volatile.Read(ref _leadingTerm);

    internal void Post(in ApplyWork work)
    {
        lock (_gate)
        {
            _toApply.Add(work);

            // New proposals need no attention until their entries commit, so they do not wake the thread.
            bool canWait = work.Proposed is not null && node.Inbox is { AllowsInlining: true, IsClosed: false };
            if (_applyPosted || canWait)
            {
                return;
            }

            _applyPosted = true;
        }

        node.WorkQueues.StateMachine.Post(ApplyAll);
    }

    private void ApplyAll()
    {
        lock (_gate)
        {
            (_toApply, _applying) = (_applying, _toApply);
            _applyPosted = false;
        }

        foreach (ref readonly ApplyWork work in CollectionsMarshal.AsSpan(_applying))
        {
            if (_isStopped)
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
                node.Stop(e);
                Stop();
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
            node.Writing.OnRestored();
        }
        else if (work.Proposed is { } proposed)
        {
            _proposals.Add(proposed);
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
        else if (work.SnapshotNow)
        {
            node.Snapshots.OnRequested();
        }
        else if (work.SnapshotDone)
        {
            node.Snapshots.OnDone();
        }
        else if (work.FailBefore != 0)
        {
            _proposals.FailBeforeTerm(work.FailBefore);
        }
    }

    private void Apply(ReadOnlyMemory<LogEntry> entries)
    {
        foreach (ref readonly LogEntry entry in entries.Span)
        {
            object? result = machine.Apply(entry);
            if (entry.Type != EntryType.Normal)
            {
                // The core uses the same function, so both arrive at the same configuration.
                _ = MembershipChange.TryApply(_members, MembershipChange.Of(entry), out _members);

                // The change must be in effect before it is reported: the caller may propose the next change immediately.
                LogEntry change = entry;
                node.Inbox.Call(() =>
                {
                    core.ApplyConfChange(change);
                    core.Applied(change.Index);
                });
                machine.MembersChanged(entry, _members);
            }

            AppliedTerm = entry.Term;
            Volatile.Write(ref _appliedIndex, entry.Index);
            StartLeadingAt(entry);
            _proposals.Complete(entry, result);
        }

        CompleteReads();
        ulong last = entries.Span[^1].Index;
        node.Inbox.Call(() => core.Applied(last), mayInline: true);
        node.Snapshots.OnApplied(entries.Span);
    }

    private void Restore(SnapshotMetadata snapshot)
    {
        // As with a membership change, publish the members before notifying the state machine.
        _members = snapshot.Configuration;
        using (
            Stream content = storage.OpenSnapshot(snapshot)
                ?? throw new InvalidDataException(
                    $"the snapshot with the last entry {snapshot.Index} of term {snapshot.Term} does not exist."
                )
        )
        {
            using var input = new SnapshotInput(content);
            machine.Restore(snapshot, input);
            node.Snapshots.SetLastSize(input.Extent);
        }

        AppliedTerm = snapshot.Term;
        node.Snapshots.CountFrom(snapshot.Index);
        Volatile.Write(ref _appliedIndex, snapshot.Index);
        _proposals.RejectUpTo(snapshot.Index, RaftErrorCode.OutcomeUnknown);
        CompleteReads();
    }

    private void StartLeadingAt(in LogEntry entry)
    {
        if (entry.Term == _pendingLeadingTerm && _leadingTerm != _pendingLeadingTerm)
        {
            // This term's first entry has been applied, and with it everything committed earlier (paper §8).
            Volatile.Write(ref _leadingTerm, _pendingLeadingTerm);
            observer?.StartedLeading(entry.Term, entry.Index);
        }
    }

    private void UpdateLeadership(SoftState state, ulong term)
    {
        ulong desired = state.Role == RaftRole.Leader ? term : 0;
        if (_leadingTerm != desired)
        {
            StopLeading();
        }

        _pendingLeadingTerm = desired;

        // A term has at most one leader.
        if (state.Leader != 0 && term != _observedElection)
        {
            _observedElection = term;
            node.Record(RaftMeter.Elections.Add, 1L);
        }

        observer?.LeaderChanged(state.Leader, term);
    }

    private void StopLeading()
    {
        if (_leadingTerm is > 0 and var ended)
        {
            Volatile.Write(ref _leadingTerm, 0);
            observer?.StoppedLeading(ended);
        }
    }

    private void CompleteReads()
    {
        while (_waitingReads.TryPeek(out List<TaskCompletionSource>? reads, out ulong index) && index <= _appliedIndex)
        {
            _waitingReads.Dequeue();
            node.Inbox.Completed(reads.Count);
            reads.ForEach(static read => read.TrySetResult());
        }
    }

    private void RejectWork(in ApplyWork work)
    {
        work.Proposed?.ForEach(proposal => node.Inbox.Reject(proposal, RaftErrorCode.Stopped));
        node.Inbox.Reject(work.Reads ?? [], RaftErrorCode.Stopped);
    }

    /// <summary>Rejects work that arrived after the queues were closed.</summary>
    internal void RejectRemaining()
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

    /// <summary>Rejects all pending requests once the member has stopped.</summary>
    internal void Stop()
    {
        if (_isStopped)
        {
            return;
        }

        _isStopped = true;
        RejectRemaining();
        _proposals.RejectUpTo(ulong.MaxValue, RaftErrorCode.Stopped);
        while (_waitingReads.TryDequeue(out List<TaskCompletionSource>? reads, out _))
        {
            node.Inbox.Reject(reads, RaftErrorCode.Stopped);
        }

        StopLeading();
        if (node.Inbox.Failure is { } reason)
        {
            // This member no longer receives messages, so its view of the leader would go stale.
            observer?.LeaderChanged(0, node.Term);
            observer?.Failed(reason);
        }
    }
}

/// <summary>A work item for the apply queue. Each instance describes exactly one operation.</summary>
internal readonly struct ApplyWork
{
    internal ReadOnlyMemory<LogEntry> Entries { get; init; }

    /// <summary>A snapshot to restore the state machine from.</summary>
    internal SnapshotMetadata? Restore { get; init; }

    /// <summary>Proposals that were appended to the log. They complete when their entries are applied.</summary>
    internal List<PendingProposal>? Proposed { get; init; }

    /// <summary>Reads that complete when <see cref="Index"/> is applied.</summary>
    internal List<TaskCompletionSource>? Reads { get; init; }

    internal ulong Index { get; init; }

    /// <summary>The new leader and role, and their term.</summary>
    internal (SoftState State, ulong Term)? Leadership { get; init; }

    /// <summary>Fails pending proposals from before this term, because this member may not learn their outcome soon.</summary>
    internal ulong FailBefore { get; init; }

    /// <summary>Requests a snapshot even if none is due.</summary>
    internal bool SnapshotNow { get; init; }

    /// <summary>Signals that the current snapshot has finished.</summary>
    internal bool SnapshotDone { get; init; }
}
