// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>Processes a message: first by its term (paper §5.1), then by the role of this member.</summary>
internal sealed partial class RaftMachine
{
    internal void Step(in RaftMessage m)
    {
        if (MustStaySilent)
        {
            StepSilently(m);
            return;
        }

        CommitFromVote(m);
        if (m.Term > Term)
        {
            if (!StepNewerTerm(m))
            {
                return;
            }
        }
        else if (m.Term < Term && m.Term != 0)
        {
            StepOlderTerm(m);
            return;
        }

        if (m.Type is MessageType.MsgVote or MessageType.MsgPreVote)
        {
            StepVoteRequest(m);
        }
        else if (Role == RaftRole.Leader)
        {
            StepLeader(m);
        }
        else
        {
            StepNotLeader(m);
        }
    }

    /// <summary>Processes the higher term of a message. Returns false if the message must be ignored.</summary>
    private bool StepNewerTerm(in RaftMessage m)
    {
        bool isRequest = m.Type is MessageType.MsgVote or MessageType.MsgPreVote;
        if (_options.FastElections && m.Type == MessageType.MsgPreVote && m.From == Leader)
        {
            // A leader that asks for votes has stepped down.
            OnLeaderLost(m.From);
        }

        if (isRequest && !IsTransfer(m) && IsInLease())
        {
            return false;
        }

        // A pre-vote is about a future term, so it changes no term. The same is true for a granted pre-vote. A rejection contains the
        // current term of the sender.
        if (m.Type == MessageType.MsgPreVote || (m.Type == MessageType.MsgPreVoteResp && !m.Reject))
        {
            return true;
        }

        bool fromLeader = m.Type is MessageType.MsgApp or MessageType.MsgHeartbeat or MessageType.MsgSnap;
        int elapsed = _electionElapsed;
        int timeout = _electionTimeout;
        bool led = Role == RaftRole.Leader;
        bool isRepairRequest = led && m.Type == MessageType.MsgAppResp && m.Term == Term + 1 && IsTransfer(m);
        BecomeFollower(m.Term, fromLeader ? m.From : 0);
        if (isRepairRequest)
        {
            // The sender only needs a new term. So nobody has to wait for an election timeout.
            Campaign(CampaignKind.Transfer);
            return false;
        }

        if (m.Type == MessageType.MsgVote && !led)
        {
            // Only a granted vote restarts the election timer (paper §5.2). Some members wait longer, because they measured slow
            // heartbeats. Without this rule, a candidate that cannot win could restart their timers again and again, and they would never
            // start an election.
            _electionElapsed = elapsed;
            _electionTimeout = timeout;
        }

        return true;
    }

    private void StepOlderTerm(in RaftMessage m)
    {
        if (m.Type is MessageType.MsgHeartbeat or MessageType.MsgApp)
        {
            // This member increased its term while it was disconnected. The other members reject its votes as long as the leader is
            // healthy. A response with the higher term makes the leader step down, so that the group can agree on one term again. The paper
            // has the same rule (§5.1). Members with etcd's library respond only with CheckQuorum or pre-votes. Then a member that cannot
            // start elections would stay behind forever.
            Send(new RaftMessage { Type = MessageType.MsgAppResp, To = m.From });
        }
        else if (m.Type == MessageType.MsgPreVote)
        {
            // Report the new term. Otherwise a member with pre-votes and an old term could repeat its request forever.
            Send(VoteResponse(pre: true, m.From, Term, granted: false));
        }
    }

    private void StepNotLeader(in RaftMessage m)
    {
        switch (m.Type)
        {
            case MessageType.MsgApp or MessageType.MsgHeartbeat or MessageType.MsgSnap:
                Follow(m);
                break;
            case MessageType.MsgVoteResp when Role == RaftRole.Candidate:
            case MessageType.MsgPreVoteResp when Role == RaftRole.PreCandidate:
                StepVoteResponse(m);
                break;
            case MessageType.MsgProp when Role == RaftRole.Follower && Leader != 0 && _options.ForwardProposals:
            case MessageType.MsgReadIndex when Role == RaftRole.Follower && Leader != 0:
            case MessageType.MsgTransferLeader when Role == RaftRole.Follower && Leader != 0:
                Send(m with { To = Leader });
                break;
            case MessageType.MsgReadIndexResp when m.Entries.Length == 1 && !IsRepairResponse(m):
                AddReadState(m.Index, m.Entries.Span[0].Data);
                break;
            case MessageType.MsgTimeoutNow when Role == RaftRole.Follower:
                // The leader requested this election. So it needs no pre-vote, and voters do not wait for the election timeout (thesis
                // §3.10).
                Campaign(CampaignKind.Transfer);
                break;
        }
    }
}
