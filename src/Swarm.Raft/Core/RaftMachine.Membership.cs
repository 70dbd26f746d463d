// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>Membership changes (paper §6, thesis §4) and leadership transfers (thesis §3.10).</summary>
internal sealed partial class RaftMachine
{
    /// <summary>The id of the leadership transfer target, or 0 if no transfer is in progress.</summary>
    internal ulong TransferTarget { get; private set; }

    /// <summary>The index of the last entry that may be an unapplied membership change.</summary>
    internal ulong PendingConfIndex { get; private set; }

    internal ProposalResult ProposeConfChange(ReadOnlyMemory<byte> data, EntryType type)
    {
        if (Role != RaftRole.Leader)
        {
            return ForwardProposal(data, type);
        }

        ConfChangeV2 change = MembershipChange.Of(new LogEntry(0, 0, data, type));

        // Allow only one change at a time, or a quorum unaware of the first could commit the second (thesis §4.1). With none pending, the
        // configuration is stable, so this change can be validated up front.
        if (
            PendingConfIndex > Log.Applied
            || (change.Changes.Count == 0 && !Tracker.Configuration.IsJoint)
            || !MembershipChange.TryApply(Tracker.Configuration, change, out _)
        )
        {
            return ProposalResult.ChangeNotAllowed;
        }

        ProposalResult result = Propose(data, type);
        if (result == ProposalResult.Accepted)
        {
            PendingConfIndex = Log.LastIndex;
        }

        return result;
    }

    internal ConfState ApplyConfChange(ConfChangeV2 change)
    {
        Tracker.Reconfigure(MembershipChange.Apply(Tracker.Configuration, change), Log.LastIndex);

        // If a member still needs a snapshot, the next send to it sets this again.
        SnapshotRequired = false;
        ConfState members = Tracker.Configuration;
        if (Role != RaftRole.Follower && !members.IsVoter(Id))
        {
            // A removed leader steps down once it applies its removal (thesis §4.2.2). A removed candidate abandons its election.
            BecomeFollower(Term, 0);
        }

        if (Role != RaftRole.Leader)
        {
            return members;
        }

        // The new quorum may allow more entries to commit, and new members need to catch up.
        UpdateCommitIndex();
        _appendsDue = true;
        ReleaseConfirmed();
        if (TransferTarget != 0 && !members.IsVoter(TransferTarget))
        {
            EndTransfer();
        }

        return members;
    }

    /// <summary>
    /// Resumes an election that was waiting for a membership change, or leaves an auto-leave joint configuration once it has been applied.
    /// </summary>
    internal void OnApplied()
    {
        if (Role is RaftRole.PreCandidate or RaftRole.Candidate)
        {
            // The final vote may have revealed a committed membership change, which had to be applied before the election could be decided.
            ConcludeElection();
            return;
        }

        // Don't auto-leave during a leadership transfer, because the target could lose the election for lack of the new entry.
        if (
            Role == RaftRole.Leader
            && TransferTarget == 0
            && Tracker.Configuration is { AutoLeave: true, IsJoint: true }
            && PendingConfIndex <= Log.Applied
        )
        {
            // The entry is empty, so the uncommitted size limit does not apply.
            Log.Append(new LogEntry(Term, Log.LastIndex + 1, default, EntryType.ConfChangeV2));
            PendingConfIndex = Log.LastIndex;
            _appendsDue = true;
        }
    }

    internal void TransferTo(ulong id)
    {
        if (Role != RaftRole.Leader)
        {
            if (Leader != 0)
            {
                Send(
                    new RaftMessage
                    {
                        Type = MessageType.MsgTransferLeader,
                        To = Leader,
                        From = id,
                    }
                );
            }

            return;
        }

        if (id == TransferTarget || !Tracker.Configuration.IsVoter(id) || Tracker.Find(id) is not { } member)
        {
            return;
        }

        if (id == Id)
        {
            EndTransfer();
            return;
        }

        // The transfer must succeed within one election timeout.
        TransferTarget = id;
        _electionElapsed = 0;
        if (member.Match == Log.LastIndex)
        {
            SendTimeoutNow(id);
        }
        else
        {
            member.MustSendOnce = true;
            _appendsDue = true;
        }
    }

    private void EndTransfer()
    {
        TransferTarget = 0;
        OnApplied();
    }

    private void SendTimeoutNow(ulong id)
    {
        // The resulting election ignores leases, however late this message arrives, so stop serving lease reads for the rest of this term.
        _mayBeSuperseded = true;
        Send(new RaftMessage { Type = MessageType.MsgTimeoutNow, To = id });
    }
}
