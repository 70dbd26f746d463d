// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Paper;

/// <summary>Tests the rules for terms (paper §5.1) and elections (§5.2).</summary>
public sealed class Section51And52Tests
{
    [Theory]
    [InlineData(RaftRole.Follower)]
    [InlineData(RaftRole.Candidate)]
    [InlineData(RaftRole.Leader)]
    public void S51_NewerTerm_MakesAnybodyAFollowerOfIt(RaftRole role)
    {
        TestMember subject = In(role);
        ulong term = subject.Node.Term + 3;

        subject.Append(term, 2, 0, 0, 0);

        Assert.Equal((RaftRole.Follower, term, 2UL), (subject.Node.Role, subject.Node.Term, subject.Node.Leader));
    }

    [Theory]
    [InlineData(MessageType.MsgVote)]
    [InlineData(MessageType.MsgVoteResp)]
    [InlineData(MessageType.MsgAppResp)]
    [InlineData(MessageType.MsgHeartbeatResp)]
    [InlineData(MessageType.MsgTimeoutNow)]
    public void S51_OldTerm_ChangesNothing(MessageType type)
    {
        var subject = new TestMember([1, 2, 3], hard: new HardState(5, 0, 0));
        HardState before = subject.Node.Status.HardState;

        RaftMessage[] answers = subject.Step(
            new RaftMessage
            {
                Type = type,
                From = 2,
                Term = 4,
            }
        );

        Assert.Empty(answers);
        Assert.Equal(before, subject.Node.Status.HardState);
    }

    [Theory]
    [InlineData(MessageType.MsgApp)]
    [InlineData(MessageType.MsgHeartbeat)]
    public void S51_LeaderOfAnOldTerm_IsRejectedWithTheNewTerm(MessageType type)
    {
        var subject = new TestMember([1, 2, 3], [1], new HardState(5, 0, 0));

        RaftMessage answer = Assert.Single(
            subject.Step(
                new RaftMessage
                {
                    Type = type,
                    From = 2,
                    Term = 4,
                    Index = 1,
                    LogTerm = 1,
                    Commit = 1,
                }
            )
        );

        Assert.Equal((MessageType.MsgAppResp, 5UL), (answer.Type, answer.Term));
        Assert.Equal((0UL, 0UL), (subject.Node.Leader, subject.Node.Committed));
    }

    [Fact]
    public void S52_Member_StartsAsAFollower() => Assert.Equal(RaftRole.Follower, new TestMember([1, 2, 3]).Node.Role);

    [Fact]
    public void S52_Leader_GivesASignToEverybodyEachHeartbeat()
    {
        TestMember subject = new TestMember([1, 2, 3], set: static o => o.HeartbeatTicks = 2).LeadWith(2, 3);

        Assert.Empty(subject.Tick());
        RaftMessage[] sent = subject.Tick();

        Assert.Equal([2UL, 3UL], sent.Where(static m => m.Type == MessageType.MsgHeartbeat).Select(static m => m.To).Order());
    }

    [Theory]
    [InlineData(RaftRole.Follower)]
    [InlineData(RaftRole.Candidate)]
    public void S52_Timeout_StartsAnElection_InTheNextTerm_WithAVoteForItself(RaftRole role)
    {
        TestMember subject = In(role);
        ulong term = subject.Node.Term;
        List<RaftMessage> sent = [];
        for (int i = 0; i < 20 && subject.Node.Term == term; i++)
        {
            sent.AddRange(subject.Tick());
        }

        Assert.Equal((RaftRole.Candidate, term + 1, 1UL), (subject.Node.Role, subject.Node.Term, subject.Node.Status.HardState.Vote));
        Assert.Equal(
            [(2UL, term + 1), (3UL, term + 1)],
            sent.Where(static m => m.Type == MessageType.MsgVote).Select(static m => (m.To, m.Term))
        );
    }

    [Theory]
    [InlineData(1, 0, RaftRole.Leader)]
    [InlineData(3, 1, RaftRole.Leader)]
    [InlineData(3, 0, RaftRole.Candidate)]
    [InlineData(5, 2, RaftRole.Leader)]
    [InlineData(5, 1, RaftRole.Candidate)]
    [InlineData(4, 1, RaftRole.Candidate)]
    [InlineData(4, 2, RaftRole.Leader)]
    public void S52_Candidate_WinsByAMajority(int size, int votes, RaftRole role)
    {
        var subject = new TestMember([.. Enumerable.Range(1, size).Select(static n => (ulong)n)]);
        subject.Do(static node => node.Campaign());
        for (int i = 0; i < votes; i++)
        {
            subject.Vote((ulong)i + 2);
        }

        Assert.Equal(role, subject.Node.Role);
    }

    [Fact]
    public void S52_Candidate_RejectedByAMajority_StandsNoLonger()
    {
        var subject = new TestMember([1, 2, 3, 4, 5]);
        subject.Do(static node => node.Campaign());
        subject.Vote(2, false);
        subject.Vote(3, false);
        Assert.Equal(RaftRole.Candidate, subject.Node.Role);

        subject.Vote(4, false);

        Assert.Equal((RaftRole.Follower, 1UL), (subject.Node.Role, subject.Node.Term));
    }

    [Fact]
    public void S52_SameVoteTwice_CountsOnce()
    {
        var subject = new TestMember([1, 2, 3, 4, 5]);
        subject.Do(static node => node.Campaign());
        subject.Vote(2);
        subject.Vote(2);
        Assert.Equal(RaftRole.Candidate, subject.Node.Role);
    }

    [Fact]
    public void S52_VoteOfANonMember_CountsNothing()
    {
        var subject = new TestMember([1, 2, 3], learners: [4]);
        subject.Do(static node => node.Campaign());
        subject.Vote(4);
        subject.Vote(9);
        Assert.Equal(RaftRole.Candidate, subject.Node.Role);
    }

    [Theory]
    [InlineData(0, 2, true)]
    [InlineData(0, 3, true)]
    [InlineData(2, 2, true)]
    [InlineData(3, 2, false)]
    [InlineData(2, 3, false)]
    public void S52_Voter_GivesOneVoteATerm_FirstComeFirstServed(int vote, int asks, bool granted)
    {
        var subject = new TestMember([1, 2, 3], hard: new HardState(1, (ulong)vote, 0));

        RaftMessage answer = Assert.Single(subject.AskVote((ulong)asks, 1, 0, 0));

        Assert.Equal((MessageType.MsgVoteResp, 1UL, !granted), (answer.Type, answer.Term, answer.Reject));
        Assert.Equal((ulong)(granted ? asks : vote), subject.Node.Status.HardState.Vote);
    }

    [Fact]
    public void S52_Vote_IsPromisedOnlyOnceItIsWritten()
    {
        var options = new RaftOptions
        {
            Id = 1,
            PreVote = false,
            CheckQuorum = false,
        };
        var node = new RawNode(options, new RaftInitialState { Snapshot = new SnapshotMetadata(0, 0, new ConfState([1, 2, 3])) });
        node.Step(
            new RaftMessage
            {
                Type = MessageType.MsgVote,
                From = 2,
                To = 1,
                Term = 1,
            }
        );

        Ready ready = node.TakeReady();

        Assert.Empty(ready.Messages.ToArray());
        Assert.Equal(MessageType.MsgVoteResp, Assert.Single(ready.MessagesAfterPersist.ToArray()).Type);
        Assert.True(ready.MustSync);
        Assert.Equal(new HardState(1, 2, 0), ready.HardState);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void S52_Candidate_YieldsToALeaderOfItsTermOrANewerOne(ulong newer)
    {
        var subject = new TestMember([1, 2, 3]);
        subject.Do(static node => node.Campaign());

        subject.Append(subject.Node.Term + newer, 3, 0, 0, 0);

        Assert.Equal((RaftRole.Follower, 3UL, 1 + newer), (subject.Node.Role, subject.Node.Leader, subject.Node.Term));
    }

    [Fact]
    public void S52_ElectionTimeouts_AreRandomBetweenOnceAndTwice_AndAllOfThemComeUp()
    {
        var seen = new SortedSet<int>();
        var subject = new TestMember([1, 2, 3]);
        for (int round = 0; round < 300; round++)
        {
            ulong term = subject.Node.Term;
            int waited = 0;
            while (subject.Node.Term == term)
            {
                subject.Tick();
                waited++;
            }

            seen.Add(waited);
        }

        Assert.Equal(Enumerable.Range(10, 10), seen);
    }

    [Fact]
    public void S52_ElectionTimeouts_OfFiveMembers_SeldomCollide()
    {
        int collisions = 0;
        for (ulong seed = 0; seed < 400; seed++)
        {
            TestMember[] members =
            [
                .. Enumerable.Range(1, 5).Select(id => new TestMember([1, 2, 3, 4, 5], set: o => o.Seed = seed, id: (ulong)id)),
            ];
            while (members.All(static m => m.Node.Role == RaftRole.Follower))
            {
                Array.ForEach(members, static m => m.Tick());
            }

            collisions += members.Count(static m => m.Node.Role != RaftRole.Follower) > 1 ? 1 : 0;
        }

        // When five members each pick one of ten values, about a third of the runs have a tie for the smallest.
        Assert.InRange(collisions, 80, 200);
    }

    [Fact]
    public void S52_SignOfTheLeader_PutsTheTimeoutOff()
    {
        var subject = new TestMember([1, 2, 3], hard: new HardState(1, 0, 0));
        for (int i = 0; i < 30; i++)
        {
            subject.Tick(5);
            subject.Step(
                new RaftMessage
                {
                    Type = MessageType.MsgHeartbeat,
                    From = 2,
                    Term = 1,
                }
            );
            Assert.Equal(RaftRole.Follower, subject.Node.Role);
        }
    }

    private static TestMember In(RaftRole role)
    {
        var subject = new TestMember([1, 2, 3]);
        if (role == RaftRole.Leader)
        {
            subject.Lead(2, 3);
        }
        else if (role == RaftRole.Candidate)
        {
            subject.Do(static node => node.Campaign());
        }

        Assert.Equal(role, subject.Node.Role);
        return subject;
    }
}
