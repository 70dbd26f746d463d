// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <content>The inbox: receives inputs on any thread, until the decide queue takes them.</content>
public sealed partial class RaftNode
{
    private readonly Lock _gate = new();
    private Inbox _inbox = new();
    private Inbox _taken = new();
    private bool _pumpPosted;

    /// <summary>
    /// Adds a call to the inbox. Returns false if the member has stopped: then neither delegate is called. If the member stops before the
    /// call runs, <paramref name="rejected"/> is called instead.
    /// </summary>
    private bool Call(Action call, Action? rejected = null)
    {
        lock (_gate)
        {
            if (IsStopped)
            {
                return false;
            }

            _inbox.Calls.Add((call, rejected));
        }

        PostPump();
        return true;
    }

    private void Enqueue(in RaftMessage message)
    {
        lock (_gate)
        {
            if (IsStopped || _inbox.Messages.Count >= _options.MaxReceived)
            {
                return;
            }

            _inbox.Messages.Add(message);
        }

        PostPump();
    }

    private void Enqueue(PendingProposal proposal)
    {
        proposal.StartedAt = RaftMeter.CommitDuration.Enabled ? _time.GetTimestamp() : null;
        RaftErrorCode? rejection = null;
        lock (_gate)
        {
            if (IsStopped)
            {
                rejection = RaftErrorCode.Stopped;
            }
            else if (Volatile.Read(ref _waiting) >= _options.MaxWaiting && proposal.OnlyIndex == 0)
            {
                rejection = RaftErrorCode.Busy;
            }
            else
            {
                Interlocked.Increment(ref _waiting);
                _inbox.Proposals.Add(proposal);
            }
        }

        if (rejection is { } why)
        {
            proposal.Rejected(why, Leader);
            return;
        }

        PostPump();
    }

    private void EnqueueRead(TaskCompletionSource read)
    {
        RaftErrorCode? rejection = null;
        lock (_gate)
        {
            rejection = IsStopped ? RaftErrorCode.Stopped : Volatile.Read(ref _waiting) >= _options.MaxWaiting ? RaftErrorCode.Busy : null;
            if (rejection is null)
            {
                Interlocked.Increment(ref _waiting);
                _inbox.Reads.Add(read);
            }
        }

        if (rejection is { } why)
        {
            read.TrySetException(new RaftException(why, Leader));
            return;
        }

        PostPump();
    }

    private void PostPump()
    {
        lock (_gate)
        {
            if (_pumpPosted)
            {
                return;
            }

            _pumpPosted = true;
        }

        _workQueues.Deciding.Post(Pump);
    }

    private void RejectInbox()
    {
        _taken.Calls.ForEach(static call => call.Rejected?.Invoke());
        _taken.Proposals.ForEach(proposal => Reject(proposal, RaftErrorCode.Stopped));
        Reject(_taken.Reads, RaftErrorCode.Stopped);
        _taken.Clear();
    }

    private sealed class Inbox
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
}
