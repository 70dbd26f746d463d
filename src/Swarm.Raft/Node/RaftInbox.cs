// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// Buffers a member's inputs for the <see cref="DecideQueue"/>, and counts pending proposals and reads across all queues. Thread-safe.
/// </summary>
internal sealed class RaftInbox(RaftNode node)
{
    private const int MaxQueuedMessages = 16_384;
    private readonly Lock _gate = new();
    private RaftInputs _received = new();
    private volatile State _state;
    private bool _isPosted;
    private int _waiting;

    private enum State
    {
        /// <summary>Messages that arrive before the member starts are buffered.</summary>
        NotStarted,
        Open,
        Closed,
    }

    /// <summary>Gets whether the member has stopped.</summary>
    internal bool IsClosed => _state == State.Closed;

    /// <summary>Gets the error that stopped the member, if any.</summary>
    internal Exception? Failure { get; private set; }

    internal int PendingCount => Volatile.Read(ref _waiting);

    /// <summary>
    /// Gets or sets whether an idle member decides on the thread that delivers an input, which saves a context switch. Only the built-in
    /// transport turns this on, because a custom one may hold a lock while it delivers a message.
    /// </summary>
    internal bool AllowsInlining { get; set; }

    private bool IsFull => PendingCount >= node.Options.MaxPendingRequests;

    internal void Open()
    {
        lock (_gate)
        {
            _state = IsClosed ? State.Closed : State.Open;
        }

        Wake();
    }

    /// <summary>Closes the inbox to further input. Returns false if it was already closed.</summary>
    internal bool TryClose(Exception? failure)
    {
        lock (_gate)
        {
            if (IsClosed)
            {
                return false;
            }

            Failure = failure;
            _state = State.Closed;
            return true;
        }
    }

    /// <summary>
    /// Runs a call in the decide queue. Returns false if the member has stopped: then neither delegate is called. If the member stops before
    /// the call runs, <paramref name="rejected"/> is called instead.
    /// </summary>
    internal bool Call(Action call, Action? rejected = null, bool mayInline = false)
    {
        lock (_gate)
        {
            if (IsClosed)
            {
                return false;
            }

            _received.Calls.Add((call, rejected));
        }

        Schedule(mayInline && AllowsInlining);
        return true;
    }

    internal void Add(in RaftMessage message)
    {
        lock (_gate)
        {
            if (IsClosed || _received.Messages.Count >= MaxQueuedMessages)
            {
                return;
            }

            _received.Messages.Add(message);
        }

        Schedule(AllowsInlining);
    }

    internal void Add(PendingProposal proposal)
    {
        proposal.StartedAt = RaftMeter.CommitDuration.Enabled ? node.Time.GetTimestamp() : null;
        RaftErrorCode? rejection;
        lock (_gate)
        {
            rejection = Accept(_received.Proposals, proposal, isLimited: proposal.RequiredIndex == 0);
        }

        if (rejection is { } code)
        {
            proposal.Rejected(code, node.Leader);
            return;
        }

        Schedule(proposal.RequiredIndex == 0 && CanRunInline());
    }

    internal void AddRead(TaskCompletionSource read)
    {
        RaftErrorCode? rejection;
        lock (_gate)
        {
            rejection = Accept(_received.Reads, read, isLimited: true);
        }

        if (rejection is { } code)
        {
            read.TrySetException(node.CreateError(code, node.Leader));
            return;
        }

        Schedule(CanRunInline());
    }

    /// <summary>Schedules a decide queue turn, unless one is already pending.</summary>
    internal void Wake() => Schedule(inline: false);

    // Inline only a lone request, since concurrent ones gain more from batching, and only if async work started by the turn cannot capture
    // the caller's scheduler.
    private bool CanRunInline() =>
        AllowsInlining && PendingCount == 1 && SynchronizationContext.Current is null && TaskScheduler.Current == TaskScheduler.Default;

    private void Schedule(bool inline)
    {
        lock (_gate)
        {
            if (_isPosted)
            {
                return;
            }

            _isPosted = true;
        }

        if (!inline || node.WorkQueues.Consensus is not RaftWorkQueue queue || !queue.TryRunInline(node.Deciding.Turn))
        {
            node.WorkQueues.Consensus.Post(node.Deciding.Turn);
        }
    }

    /// <summary>Swaps the caller's empty lists for the buffered inputs. Returns false if the member has not started.</summary>
    internal bool TryTake(ref RaftInputs inputs)
    {
        lock (_gate)
        {
            _isPosted = false;
            if (_state == State.NotStarted)
            {
                return false;
            }

            (_received, inputs) = (inputs, _received);
            return true;
        }
    }

    /// <summary>Subtracts completed proposals or reads from the pending count.</summary>
    internal void Completed(int count) => Interlocked.Add(ref _waiting, -count);

    internal void Reject(PendingProposal proposal, RaftErrorCode code)
    {
        Completed(1);
        proposal.Rejected(code, node.Leader);
    }

    internal void Reject(List<TaskCompletionSource> reads, RaftErrorCode code)
    {
        Completed(reads.Count);
        reads.ForEach(read => read.TrySetException(node.CreateError(code, node.Leader)));
    }

    // Must be called under the lock. Returns an error code if the request is rejected.
    private RaftErrorCode? Accept<T>(List<T> requests, T request, bool isLimited)
    {
        if (IsClosed || (isLimited && IsFull))
        {
            return IsClosed ? RaftErrorCode.Stopped : RaftErrorCode.Busy;
        }

        Interlocked.Increment(ref _waiting);
        requests.Add(request);
        return null;
    }
}

/// <summary>The inputs for one turn of the decide queue.</summary>
internal sealed class RaftInputs
{
    internal List<(Action Call, Action? Rejected)> Calls { get; } = [];

    internal List<RaftMessage> Messages { get; } = [];

    internal List<PendingProposal> Proposals { get; } = [];

    internal List<TaskCompletionSource> Reads { get; } = [];

    internal void Clear()
    {
        Calls.Clear();
        Messages.Clear();
        Proposals.Clear();
        Reads.Clear();
    }
}
