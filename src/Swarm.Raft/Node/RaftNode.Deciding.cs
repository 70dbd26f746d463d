// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>The decide queue: passes all received inputs to the core, and passes the outputs of the core to the other queues.</summary>
public sealed partial class RaftNode
{
    private readonly PendingReads _reads;
    private TimeSpan _tickInterval;
    private long _tickFrom;
    private SoftState _softState;
    private int _ticksSinceLeading = int.MaxValue;
    private ulong _lastLeadingTerm;
    private bool _campaignRequested;

    private bool IsStopped => Volatile.Read(ref _stopped) != 0;

    private void Pump()
    {
        lock (_gate)
        {
            if (_timer is null && !IsStopped)
            {
                // Other members can send messages before this member starts. Their messages wait.
                _pumpPosted = false;
                return;
            }

            (_inbox, _taken) = (_taken, _inbox);
            _pumpPosted = false;
        }

        if (IsStopped)
        {
            RejectInbox();
            _reads.RejectAll(RaftErrorCode.Stopped);
            return;
        }

        try
        {
            Decide(_taken);
        }
        catch (RaftStateException e)
        {
            Stop(e);

            // Requests that were not processed yet also need a result.
            RejectInbox();
        }

        _taken.Clear();
    }

    private void Decide(Inbox inbox)
    {
        // A leader must check its clock before it responds: after a pause of the process, its lease has expired. A follower processes the
        // messages of its leader first: they prove that the leader is alive.
        bool led = _node.Role == RaftRole.Leader;
        if (led)
        {
            Tick();
        }

        foreach ((Action call, _) in inbox.Calls)
        {
            call();
        }

        foreach (ref readonly RaftMessage message in System.Runtime.InteropServices.CollectionsMarshal.AsSpan(inbox.Messages))
        {
            Step(message);
        }

        if (!led)
        {
            Tick();
        }

        if (_campaignRequested && !_node.HasUnappliedConfChange)
        {
            _campaignRequested = false;
            _node.Campaign();
        }

        List<PendingProposal>? proposed = null;
        foreach (PendingProposal proposal in inbox.Proposals)
        {
            if (Propose(proposal))
            {
                (proposed ??= []).Add(proposal);
            }
        }

        inbox.Proposals.Clear();
        if (proposed is not null)
        {
            PostApply(new ApplyWork { Proposed = proposed });
        }

        if (inbox.Reads.Count > 0)
        {
            _reads.Request(_node, [.. inbox.Reads]);
            inbox.Reads.Clear();
        }

        while (_node.HasReady)
        {
            ProcessReady(_node.TakeReady());
        }

        if (_node.SnapshotRequired && !_snapshotRequested)
        {
            _snapshotRequested = true;
            PostApply(new ApplyWork { SnapshotNow = true });
        }
    }

    private void Step(in RaftMessage message)
    {
        try
        {
            _node.Step(message);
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
        long due = _time.GetElapsedTime(_tickFrom, now).Ticks / _tickInterval.Ticks;
        if (due <= 0)
        {
            return;
        }

        _tickFrom += (long)(due * _tickInterval.TotalSeconds * _time.TimestampFrequency);
        int max = _node.Role == RaftRole.Leader ? 2 * _options.Core.ElectionTicks : 2;
        for (long i = Math.Min(due, max); i > 0; i--)
        {
            _node.Tick();
            _reads.Tick(_node);
        }

        if (_ticksSinceLeading < 2 * _options.Core.ElectionTicks && ++_ticksSinceLeading == 2 * _options.Core.ElectionTicks)
        {
            PostApply(new ApplyWork { FailBefore = _lastLeadingTerm + 1 });
        }
    }

    private bool Propose(PendingProposal proposal)
    {
        bool misplaced = proposal.OnlyIndex != 0
            && (_node.Role != RaftRole.Leader || _node.Term != proposal.OnlyTerm || _node.LastIndex + 1 != proposal.OnlyIndex);
        ProposalResult result = misplaced || _node.Role != RaftRole.Leader ? ProposalResult.NoLeader : Append(proposal);
        if (result == ProposalResult.Accepted)
        {
            (proposal.Term, proposal.Index) = (_node.Term, _node.LastIndex);
            return true;
        }

        Interlocked.Decrement(ref _waiting);
        proposal.Rejected(
            result switch
            {
                ProposalResult.TooMuchUncommitted or ProposalResult.LeaderTransferring => RaftErrorCode.Busy,
                ProposalResult.ChangeNotAllowed => RaftErrorCode.ChangeNotAllowed,
                _ => RaftErrorCode.NotLeader,
            },
            _node.Leader);
        return false;
    }

    private ProposalResult Append(PendingProposal proposal) => proposal.Type switch
    {
        EntryType.ConfChange => _node.ProposeConfChange(ConfChange.Decode(proposal.Data.Span)),
        EntryType.ConfChangeV2 => _node.ProposeConfChange(ConfChangeV2.Decode(proposal.Data.Span)),
        _ => _node.Propose(proposal.Data),
    };

    private void ProcessReady(in Ready ready)
    {
        if (ready.SoftState is { } soft)
        {
            UpdateSoftState(soft);
        }

        Volatile.Write(ref _term, _node.Term);
        Volatile.Write(ref _committed, _node.Committed);
        if (ready.Messages.Length > 0)
        {
            Send(ready.Messages.Span);
        }

        foreach (ReadState state in ready.ReadStates)
        {
            if (_reads.Take(state.Context) is { } reads)
            {
                PostApply(new ApplyWork { Reads = reads, Index = state.Index });
            }
        }

        // Committed entries are already durable here, so they can be applied before the new data is written.
        if (ready.Committed.Length > 0)
        {
            PostApply(new ApplyWork { Entries = ready.Committed });
        }

        bool nothingToWrite = ready.Entries.Length == 0 && ready.HardState is null && ready.Snapshot is null
            && ready.MessagesAfterPersist.Length == 0 && ready.VoteForSelf == 0;
        if (nothingToWrite)
        {
            _node.Persisted(ready);
        }
        else
        {
            PostWrite(ready);
        }
    }

    private void UpdateSoftState(SoftState soft)
    {
        Volatile.Write(ref _leader, soft.Leader);
        if (_softState.Role == RaftRole.Leader && soft.Role != RaftRole.Leader)
        {
            (_ticksSinceLeading, _lastLeadingTerm) = (0, _electedTerm);
        }

        _electedTerm = soft.Role == RaftRole.Leader ? _node.Term : 0;
        _softState = soft;
        PostApply(new ApplyWork { Leadership = (soft, _node.Term) });
    }

    private void Send(ReadOnlySpan<RaftMessage> messages)
    {
        int from = 0;
        for (int i = 0; i < messages.Length; i++)
        {
            if (messages[i].Type == MessageType.MsgSnap)
            {
                SendRun(messages[from..i]);
                from = i + 1;
                SnapshotMetadata snapshot = messages[i].Snapshot!;
                _transport.SendSnapshot(messages[i], () => _storage.OpenSnapshot(snapshot));
            }
        }

        SendRun(messages[from..]);
    }

    private void SendRun(ReadOnlySpan<RaftMessage> messages)
    {
        if (!messages.IsEmpty)
        {
            _transport.Send(messages);
        }
    }

    /// <summary>Stops the member. <paramref name="failure"/> is null if the owner of the member stopped it.</summary>
    internal void Stop(Exception? failure)
    {
        lock (_gate)
        {
            if (IsStopped)
            {
                return;
            }

            _failure = failure;
            Volatile.Write(ref _stopped, 1);
        }

        RaftMeter.Remove(this);
        _timer?.Dispose();
        _stopping.Cancel();
        PostPump();
        _workQueues.Applying.Post(StopApplying);
    }
}
