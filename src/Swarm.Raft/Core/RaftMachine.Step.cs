// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>Dispatches incoming messages, first by term (paper §5.1) and then by this member's role.</summary>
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

    /// <summary>Handles a message with a higher term. Returns false if processing should stop.</summary>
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

        // Pre-vote requests and grants refer to a future term, so don't adopt it. Rejections carry the sender's actual term.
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
            // A repairing member only needs a new term, so campaign without waiting for an election timeout.
            Campaign(CampaignKind.Transfer);
            return false;
        }

        if (m.Type == MessageType.MsgVote && !led)
        {
            // Only granting a vote resets the election timer (paper §5.2). Otherwise, a candidate that cannot win could keep members with
            // longer timeouts (due to slow heartbeats) from ever campaigning.
            _electionElapsed = elapsed;
            _electionTimeout = timeout;
        }

        return true;
    }

    private void StepOlderTerm(in RaftMessage m)
    {
        if (m.Type is MessageType.MsgHeartbeat or MessageType.MsgApp)
        {
            // This member's term advanced while it was partitioned, but the others ignore its vote requests while the leader is healthy.
            // Replying with the higher term makes the leader step down so that terms converge (paper §5.1). Unlike etcd, reply even without
            // CheckQuorum or pre-votes, or a member that cannot campaign would never catch up.
            Send(new RaftMessage { Type = MessageType.MsgAppResp, To = m.From });
        }
        else if (m.Type == MessageType.MsgPreVote)
        {
            // Report the current term, or the sender could retry its stale pre-vote forever.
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
                // The leader requested this election, so skip the pre-vote. Voters won't wait for the election timeout (thesis §3.10).
                Campaign(CampaignKind.Transfer);
                break;
        }
    }
}
