// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Paper;

/// <summary>
/// Tests rules found only in the thesis: leadership transfer (§3.10), membership changes (§4), CheckQuorum (§6.2), pre-vote (§9.6) and flow
/// control (§10.2.1).
/// </summary>
public sealed class ThesisTests
{
    [Fact]
    public void T310_Transfer_NotifiesAnUpToDateSuccessor_AndRejectsProposals()
    {
        TestMember subject = new TestMember([1, 2, 3]).LeadWith(2, 3);

        RaftMessage message = Assert.Single(subject.Do(static node => node.TransferLeadership(3)));

        Assert.Equal((MessageType.MsgTimeoutNow, 3UL, 1UL), (message.Type, message.To, message.Term));
        Assert.Equal(ProposalResult.LeaderTransferring, subject.Node.Propose("x"u8.ToArray()));
    }

    [Fact]
    public void T310_Transfer_RepeatsItsRequest_WhileTheSuccessorStaysAFollower()
    {
        TestMember subject = new TestMember([1, 2, 3]).LeadWith(2, 3);
        subject.Do(static node => node.TransferLeadership(3));
        var response = new RaftMessage { Type = MessageType.MsgHeartbeatResp, Term = 1 };

        Assert.Empty(subject.Step(response with { From = 2 }));
        Assert.Equal(MessageType.MsgTimeoutNow, Assert.Single(subject.Step(response with { From = 3 })).Type);
    }

    [Fact]
    public void T310_TimeoutNow_StartsAnElectionThatNoLeaseHolds()
    {
        var subject = new TestMember([1, 2, 3], [1], set: static o =>
        {
            o.PreVote = true;
            o.CheckQuorum = true;
        });
        subject.Step(
            new RaftMessage
            {
                Type = MessageType.MsgHeartbeat,
                From = 2,
                Term = 1,
            }
        );

        RaftMessage[] sent = subject.Step(
            new RaftMessage
            {
                Type = MessageType.MsgTimeoutNow,
                From = 2,
                Term = 1,
            }
        );

        Assert.All(sent, static m => Assert.Equal((MessageType.MsgVote, 2UL), (m.Type, m.Term)));
        Assert.All(sent, static m => Assert.Equal("CampaignTransfer"u8.ToArray(), m.Context.ToArray()));
        Assert.Equal(2, sent.Length);
    }

    [Fact]
    public void T41_OneChangeOfMembersAtATime()
    {
        TestMember subject = new TestMember([1, 2, 3]).LeadWith(2, 3);
        Assert.Equal(ProposalResult.Accepted, subject.Node.ProposeConfChange(new ConfChange(ConfChangeType.AddNode, 4)));
        Assert.Equal(ProposalResult.ChangeNotAllowed, subject.Node.ProposeConfChange(new ConfChange(ConfChangeType.AddNode, 5)));
        subject.Work();
        subject.Acknowledge(2, 2);
        Assert.Equal(ProposalResult.Accepted, subject.Node.ProposeConfChange(new ConfChange(ConfChangeType.AddNode, 5)));
    }

    [Fact]
    public void T41_SnapshotBeingInstalled_MayHoldAChangeOfMembers()
    {
        var subject = new TestMember([1, 2, 3], [1, 1, 1]);
        var snapshot = new SnapshotMetadata(5, 1, new ConfState([2, 3]));
        subject.Node.Step(
            new RaftMessage
            {
                Type = MessageType.MsgSnap,
                From = 2,
                To = 1,
                Term = 1,
                Snapshot = snapshot,
            }
        );

        Assert.True(subject.Node.HasUnappliedConfChange);
        subject.Work();
        Assert.False(subject.Node.HasUnappliedConfChange);
    }

    [Fact]
    public void T41_NewLeader_MayHaveAChangeInItsLog_AndWaitsUntilThatIsApplied()
    {
        TestMember subject = new TestMember([1, 2, 3], [1, 1]).Lead(2, 3);
        Assert.Equal(ProposalResult.ChangeNotAllowed, subject.Node.ProposeConfChange(new ConfChange(ConfChangeType.AddNode, 4)));
        subject.Acknowledge(2, 3);
        Assert.Equal(ProposalResult.Accepted, subject.Node.ProposeConfChange(new ConfChange(ConfChangeType.AddNode, 4)));
    }

    // Otherwise a power failure could revert every member to the old configuration, which needs a vote from a member that is shut down.
    [Theory]
    [InlineData(EntryType.ConfChange, true)]
    [InlineData(EntryType.Normal, false)]
    public void T41_CommitIndex_MustBeDurable_OnlyForAChangeOfMembers(EntryType type, bool mustSync)
    {
        var initial = new RaftInitialState
        {
            Snapshot = new SnapshotMetadata(0, 0, new ConfState([1, 2, 3])),
            HardState = new HardState(1, 2, 0),
            Entries = new LogEntry[] { new(1, 1, new ConfChange(ConfChangeType.RemoveNode, 3).Encode(), type) },
        };
        var node = new RawNode(new RaftOptions { Id = 1 }, initial);

        node.Step(
            new RaftMessage
            {
                Type = MessageType.MsgHeartbeat,
                From = 2,
                To = 1,
                Term = 1,
                Commit = 1,
            }
        );

        Ready ready = node.TakeReady();
        Assert.Equal(new HardState(1, 2, 1), ready.HardState);
        Assert.Equal(mustSync, ready.MustSync);
    }

    [Fact]
    public void T422_RemovedLeader_LeadsUntilThatIsApplied()
    {
        TestMember subject = new TestMember([1, 2, 3]).LeadWith(2, 3);
        subject.Do(static node => node.ProposeConfChange(new ConfChange(ConfChangeType.RemoveNode, 1)));
        Assert.Equal(RaftRole.Leader, subject.Node.Role);

        RaftMessage[] sent = subject.Acknowledge(2, 2);

        Assert.Equal(RaftRole.Follower, subject.Node.Role);

        // The leader reports the commit to the other members before it steps down.
        Assert.Equal([2UL, 3UL], sent.Where(static m => m.Type == MessageType.MsgApp && m.Commit == 2).Select(static m => m.To));
        subject.Tick(50);
        Assert.Equal(RaftRole.Follower, subject.Node.Role);
    }

    [Fact]
    public void T423_VoterInTouchWithItsLeader_TakesNeitherTermNorVoteFromACandidate()
    {
        var subject = new TestMember([1, 2, 3], [1], set: static o => o.CheckQuorum = true);
        subject.Step(
            new RaftMessage
            {
                Type = MessageType.MsgHeartbeat,
                From = 2,
                Term = 1,
            }
        );
        subject.Tick(9);

        Assert.Empty(subject.AskVote(3, 7, 1, 5));
        Assert.Equal(1UL, subject.Node.Term);
        Assert.False(Assert.Single(subject.AskVote(3, 7, 1, 5, why: "CampaignTransfer")).Reject);
    }

    [Fact]
    public void T43_Joint_NeedsBothMajorities()
    {
        TestMember subject = new TestMember([1, 2, 3]).LeadWith(2, 3);
        subject.Do(static node =>
            node.ProposeConfChange(
                new ConfChangeV2(
                    [
                        new(ConfChangeType.AddNode, 4),
                        new(ConfChangeType.AddNode, 5),
                        new(ConfChangeType.RemoveNode, 2),
                        new(ConfChangeType.RemoveNode, 3),
                    ],
                    ConfChangeTransition.JointExplicit
                )
            )
        );
        subject.Acknowledge(2, 2);
        Assert.Equal(new ConfState([1, 4, 5], votersOutgoing: [1, 2, 3]), subject.Node.Configuration);
        subject.Do(static node => node.Propose("x"u8.ToArray()));

        subject.Acknowledge(2, 3);
        subject.Acknowledge(3, 3);
        Assert.Equal(2UL, subject.Node.Committed);
        subject.Acknowledge(4, 3);
        Assert.Equal(3UL, subject.Node.Committed);
    }

    [Fact]
    public void T62_LeaderWithoutAQuorum_StepsDown()
    {
        TestMember subject = new TestMember([1, 2, 3, 4, 5], set: static o => o.CheckQuorum = true).LeadWith(2, 3, 4, 5);
        subject.Tick(10);
        for (int i = 0; i < 5; i++)
        {
            subject.Step(
                new RaftMessage
                {
                    Type = MessageType.MsgHeartbeatResp,
                    From = 2,
                    Term = 1,
                }
            );
            subject.Step(
                new RaftMessage
                {
                    Type = MessageType.MsgHeartbeatResp,
                    From = 3,
                    Term = 1,
                }
            );
            subject.Tick(10);
            Assert.Equal(RaftRole.Leader, subject.Node.Role);
        }

        subject.Step(
            new RaftMessage
            {
                Type = MessageType.MsgHeartbeatResp,
                From = 2,
                Term = 1,
            }
        );
        subject.Tick(10);
        Assert.Equal((RaftRole.Follower, 0UL, 1UL), (subject.Node.Role, subject.Node.Leader, subject.Node.Term));
    }

    [Fact]
    public void T96_PreVote_RaisesNoTerm_AndIsOfTheTermToCome()
    {
        var subject = new TestMember([1, 2, 3], [1], set: static o => o.PreVote = true);
        RaftMessage[] asked = subject.Do(static node => node.Campaign());

        Assert.All(asked, static m => Assert.Equal((MessageType.MsgPreVote, 2UL), (m.Type, m.Term)));
        Assert.Equal((RaftRole.PreCandidate, 1UL, 0UL), (subject.Node.Role, subject.Node.Term, subject.Node.Status.HardState.Vote));

        RaftMessage[] votes = subject.Step(
            new RaftMessage
            {
                Type = MessageType.MsgPreVoteResp,
                From = 2,
                Term = 2,
            }
        );
        Assert.All(votes, static m => Assert.Equal((MessageType.MsgVote, 2UL), (m.Type, m.Term)));
        Assert.Equal((RaftRole.Candidate, 2UL), (subject.Node.Role, subject.Node.Term));
    }

    [Fact]
    public void T96_PreVoteOfAMajority_IsNotTheVote()
    {
        var subject = new TestMember([1, 2, 3], set: static o => o.PreVote = true);
        subject.Do(static node => node.Campaign());
        subject.Step(
            new RaftMessage
            {
                Type = MessageType.MsgPreVoteResp,
                From = 2,
                Term = 1,
            }
        );
        subject.Step(
            new RaftMessage
            {
                Type = MessageType.MsgPreVoteResp,
                From = 3,
                Term = 1,
            }
        );
        Assert.Equal(RaftRole.Candidate, subject.Node.Role);
    }

    [Fact]
    public void T96_PreVoteThatCommitsAChangeOfMembers_CountsWhenTheChangeIsApplied()
    {
        var subject = new TestMember([1, 2, 3], set: static o => o.PreVote = true);
        subject.Append(1, 3, 0, 0, 0, new LogEntry(1, 1, new ConfChange(ConfChangeType.RemoveNode, 3).Encode(), EntryType.ConfChange));
        subject.Do(static node => node.Campaign());
        Assert.Equal(RaftRole.PreCandidate, subject.Node.Role);

        RaftMessage[] sent = subject.Step(
            new RaftMessage
            {
                Type = MessageType.MsgPreVoteResp,
                From = 2,
                Term = 2,
                Commit = 1,
                LogTerm = 1,
            }
        );

        Assert.Equal(new ConfState([1, 2]), subject.Node.Configuration);
        RaftMessage vote = Assert.Single(sent);
        Assert.Equal((MessageType.MsgVote, 2UL, 2UL), (vote.Type, vote.To, vote.Term));
    }

    [Fact]
    public void T96_VoterAsked_ChangesNothingOfItsOwn()
    {
        var subject = new TestMember([1, 2, 3], hard: new HardState(3, 2, 0));
        RaftMessage answer = Assert.Single(subject.AskVote(3, 4, 0, 0, pre: true));
        Assert.Equal((MessageType.MsgPreVoteResp, false, 4UL), (answer.Type, answer.Reject, answer.Term));
        Assert.Equal((3UL, 2UL), (subject.Node.Term, subject.Node.Status.HardState.Vote));
    }

    [Fact]
    public void T1021_Appends_ArePipelined_AndTravelWhileTheOwnDiskWrites()
    {
        TestMember subject = new TestMember([1, 2, 3]).LeadWith(2, 3);
        for (ulong i = 2; i < 6; i++)
        {
            subject.Node.Propose("x"u8.ToArray());
            Ready ready = subject.Node.TakeReady();
            Assert.Equal([(2UL, i - 1), (3UL, i - 1)], ready.Messages.ToArray().Select(static m => (m.To, m.Index)));
        }
    }
}
