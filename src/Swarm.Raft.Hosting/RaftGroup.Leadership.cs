// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Raft.Internal;

namespace Swarm.Raft.Hosting;

/// <summary>Observes and transfers the leadership.</summary>
public partial class RaftGroup
{
    private readonly LeadershipSignals? _signals;
    private volatile LeaderContact? _contact;

    /// <summary>
    /// Occurs when <see cref="Leader"/> or <see cref="Leadership"/> changes. Handlers run one at a time on a dedicated thread, and their
    /// exceptions are logged. Rapid changes are coalesced, so read the current values in the handler.
    /// </summary>
    public virtual event EventHandler? LeaderChanged
    {
        add => LeaderChangedHandlers += value;
        remove => LeaderChangedHandlers -= value;
    }

    private event EventHandler? LeaderChangedHandlers;

    /// <summary>Gets the leader's id, or 0 if this member has not heard from a leader within the election timeout.</summary>
    public virtual ulong Leader => _contact?.Current.Leader ?? 0;

    /// <summary>Gets the latest Raft term that this member has seen. For fencing, use <see cref="RaftLeadership.Term"/>.</summary>
    public virtual ulong Term => _node?.Term ?? 0;

    /// <summary>Gets whether this member holds the <see cref="Leadership"/>. It can be lost at any moment.</summary>
    public virtual bool IsLeader => Leadership is not null;

    /// <summary>
    /// Gets this member's leadership, or null if it is not the leader. A leadership begins once the state machine has applied all commands
    /// that were committed in earlier terms.
    /// </summary>
    public virtual RaftLeadership? Leadership => _signals?.Refresh();

    private LeadershipSignals Signals => _signals ?? throw NotOverridden();

    /// <summary>Waits until this member is the leader. There is no timeout, because another member may lead indefinitely.</summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The current leadership.</returns>
    /// <exception cref="RaftException"><see cref="RaftErrorCode.Stopped"/>: this member has stopped or was removed.</exception>
    public virtual async Task<RaftLeadership> WaitForLeadershipAsync(CancellationToken cancellationToken = default)
    {
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            Task changed = Signals.Changed;
            ThrowIfNotMember();
            if (Leadership is { } leadership)
            {
                return leadership;
            }

            await changed.WaitAsync(cancellationToken);
        }
    }

    /// <summary>
    /// Moves the leadership to another member, for example before maintenance. You can call this on any member. Commands wait during
    /// the transfer: usually a few milliseconds, or up to an election timeout per attempt if the target is down or lagging.
    /// </summary>
    /// <param name="memberId">The id of a voting member, or 0 for any member but this one. Nothing happens if it already leads.</param>
    /// <param name="cancellationToken">Cancels the wait. The transfer may still complete.</param>
    /// <returns>A task that completes when this member sees the requested leader.</returns>
    /// <exception cref="ArgumentException">The group has no such voting member.</exception>
    /// <exception cref="RaftException">
    /// <see cref="RaftErrorCode.OutcomeUnknown"/>: the target did not take over within <see cref="RaftGroupOptions.RequestTimeout"/>.
    /// <see cref="RaftErrorCode.InvalidChange"/>: this is the only voter. Other codes: there is no leader, or this member has stopped.
    /// </exception>
    public virtual async Task TransferLeadershipAsync(ulong memberId = 0, CancellationToken cancellationToken = default)
    {
        using var timer = new CancellationTokenSource(Options.RequestTimeout, Time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timer.Token);
        await ReadBarrierAsync(cancellationToken);
        RaftNode node = _node!;
        if (memberId != 0 && !node.Members.IsVoter(memberId))
        {
            throw new ArgumentException($"Member {memberId} is not a voting member of the Raft group '{Name}'.", nameof(memberId));
        }

        if (memberId == 0 && node.Members.Voters is [var only] && only == Id)
        {
            throw new RaftException($"The Raft group '{Name}' has no other voting member. Add one first.", RaftErrorCode.InvalidChange);
        }

        try
        {
            await RetryTransferAsync(node, memberId, limit.Token);
        }
        catch (RaftException) when (Failure is { } failure)
        {
            throw new RaftException(DescribeFailure(failure), RaftErrorCode.Stopped, 0, failure);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new RaftException(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"The leadership transfer in the Raft group '{Name}' timed out after {Options.RequestTimeout.TotalSeconds} s. "
                        + $"Check that the target member is running and healthy."
                ),
                RaftErrorCode.OutcomeUnknown,
                Leader
            );
        }
    }

    private async Task RetryTransferAsync(RaftNode node, ulong target, CancellationToken stop)
    {
        while (true)
        {
            Task changed = Signals.Changed;
            ThrowIfNotMember();
            ulong leader = Leader;
            bool isRequested = target == 0 ? leader != 0 && leader != Id : leader == target;
            if (isRequested && (leader != Id || IsLeader))
            {
                return;
            }

            if (target == 0)
            {
                StartTransfer(node, await node.GetStatusAsync(stop));
            }
            else
            {
                node.TransferLeadership(target);
            }

            try
            {
                // A failed attempt blocks commands for one election timeout, so let them through before the next.
                await changed.WaitAsync(3 * node.ElectionTimeout, Time, stop);
            }
            catch (TimeoutException)
            {
                // The request was lost, or the target is not ready yet.
            }
        }
    }

    private void ThrowIfNotMember()
    {
        if (Failure is { } failure)
        {
            throw new RaftException(DescribeFailure(failure), RaftErrorCode.Stopped, 0, failure);
        }

        if (Machine.Addresses.IsRemoved(Id))
        {
            throw new RaftException($"This member was removed from the Raft group '{Name}'.", RaftErrorCode.Stopped);
        }

        if (Volatile.Read(ref _stopped) != 0)
        {
            throw new RaftException(RaftErrorCode.Stopped);
        }
    }

    private void WatchLeadership(RaftNode node)
    {
        _contact = new LeaderContact(node, OnContactChanged);
        ResetCutOff();
    }

    private void OnContactChanged()
    {
        ResetCutOff();
        Signals.Refresh();
        RefreshRoute();
    }

    private (ulong Leader, ulong Term, bool IsLeading) ReadLeadership()
    {
        if (_contact is not { } contact || Volatile.Read(ref _stopped) != 0)
        {
            return default;
        }

        (ulong leader, ulong term) = contact.Current;
        return (leader, term, leader == _node!.Id && term == _node.LeadingTerm);
    }

    private void RaiseLeaderChanged()
    {
        foreach (EventHandler handler in Delegate.EnumerateInvocationList(LeaderChangedHandlers))
        {
            try
            {
                handler(this, EventArgs.Empty);
            }
            catch (Exception e)
            {
                GroupLog.CallbackFailed(_logger, Name, e);
            }
        }
    }
}
