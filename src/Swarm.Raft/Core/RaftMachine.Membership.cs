// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>Membership changes (paper §6, thesis §4) and leadership transfers (thesis §3.10).</summary>
internal sealed partial class RaftMachine
{
    /// <summary>The id of the member that shall become the leader; 0 if no transfer is in progress.</summary>
    internal ulong TransferTarget { get; private set; }

    /// <summary>The index of the last entry that may be a membership change and is not applied yet.</summary>
    internal ulong PendingConfIndex { get; private set; }

    internal ProposalResult ProposeConfChange(ReadOnlyMemory<byte> data, EntryType type)
    {
        if (Role != RaftRole.Leader)
        {
            return ForwardProposal(data, type);
        }

        ConfChangeV2 change = MembershipChange.Of(new LogEntry(0, 0, data, type));

        // Only one change can be in progress: a quorum without knowledge of the first change could commit the second one (thesis §4.1). If
        // none is in progress, the configuration does not change before this change. So an impossible change can be rejected now.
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

        // If a member still needs a snapshot, the next message to this member requests it again.
        SnapshotRequired = false;
        ConfState members = Tracker.Configuration;
        if (Role != RaftRole.Follower && !members.IsVoter(Id))
        {
            // A removed leader leads until it has applied its removal (thesis §4.2.2). A candidate that was removed has lost the election.
            BecomeFollower(Term, 0);
        }

        if (Role != RaftRole.Leader)
        {
            return members;
        }

        // The new quorum may have more entries, and a new member has none.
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
    /// Continues an election that waited for a membership change. Leaves a joint configuration that ends automatically, when all entries up
    /// to it are applied.
    /// </summary>
    internal void OnApplied()
    {
        if (Role is RaftRole.PreCandidate or RaftRole.Candidate)
        {
            // The last vote can show that a membership change is committed. Then the result is known only after this change is applied.
            ConcludeElection();
            return;
        }

        // Do not do this during a leadership transfer: the successor may not have the new entry yet, and could lose the election for this
        // reason.
        if (
            Role == RaftRole.Leader
            && TransferTarget == 0
            && Tracker.Configuration is { AutoLeave: true, IsJoint: true }
            && PendingConfIndex <= Log.Applied
        )
        {
            // The entry has no data, so the limit for proposals cannot delay it.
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
        // The election that follows ignores all leases, even if this message arrives late. So this leader must not use its lease again in
        // this term.
        _mayBeSuperseded = true;
        Send(new RaftMessage { Type = MessageType.MsgTimeoutNow, To = id });
    }
}
