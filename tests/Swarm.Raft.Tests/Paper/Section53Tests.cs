// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Paper;

/// <summary>Tests log replication (paper §5.3) and duplicate messages (§5.5).</summary>
public sealed class Section53Tests
{
    [Fact]
    public void S53_Leader_AppendsAndSendsToAll_WithThePlaceBefore()
    {
        TestMember subject = new TestMember([1, 2, 3]).LeadWith(2, 3);

        RaftMessage[] sent = subject.Do(static node => node.Propose("x"u8.ToArray()));

        Assert.Equal([2UL, 3UL], sent.Select(static m => m.To));
        Assert.All(sent, static m =>
        {
            Assert.Equal((MessageType.MsgApp, 1UL, 1UL, 1UL), (m.Type, m.Index, m.LogTerm, m.Commit));
            LogEntry entry = Assert.Single(m.Entries.ToArray());
            Assert.Equal((1UL, 2UL), (entry.Term, entry.Index));
        });
    }

    [Theory]
    [InlineData(1, 0, true)]
    [InlineData(2, 0, false)]
    [InlineData(3, 1, true)]
    [InlineData(3, 0, false)]
    [InlineData(5, 1, false)]
    [InlineData(5, 2, true)]
    [InlineData(6, 2, false)]
    [InlineData(6, 3, true)]
    public void S53_Entry_IsCommittedOnceAMajorityHasIt(int size, int acknowledged, bool committed)
    {
        ulong[] voters = [.. Enumerable.Range(1, size).Select(static n => (ulong)n)];
        TestMember subject = new TestMember(voters).LeadWith(voters[1..]);
        subject.Do(static node => node.Propose("x"u8.ToArray()));
        for (int i = 0; i < acknowledged; i++)
        {
            subject.Acknowledge(voters[i + 1], 2);
        }

        Assert.Equal(committed ? 2UL : 1UL, subject.Node.Committed);
    }

    [Fact]
    public void S53_CommitOfAnEntry_CommitsAllBefore_AlsoOfEarlierLeaders()
    {
        TestMember subject = new TestMember([1, 2, 3], [1, 1, 2]).Lead(2, 3);
        Assert.Equal(0UL, subject.Node.Committed);

        subject.Acknowledge(2, 4);

        Assert.Equal([1UL, 2, 3, 4], subject.Applied.Select(static e => e.Index));
    }

    [Fact]
    public void S53_Followers_LearnOfTheCommitIndexFromTheNextMessage()
    {
        TestMember subject = new TestMember([1, 2, 3]).LeadWith(2, 3);
        subject.Do(static node => node.Propose("x"u8.ToArray()));

        RaftMessage[] sent = subject.Acknowledge(2, 2);

        Assert.Equal([(2UL, 2UL), (3UL, 2UL)], sent.Where(static m => m.Type == MessageType.MsgApp).Select(static m => (m.To, m.Commit)));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(9)]
    public void S53_Follower_CommitsUpToTheLeadersIndex_AsFarAsTheMessageProves(ulong leaderCommit)
    {
        var subject = new TestMember([1, 2, 3], [1, 1, 1]);

        subject.Append(2, 2, 1, 1, leaderCommit, TestMember.Entry(2, 2));

        Assert.Equal(Math.Min(leaderCommit, 2), subject.Node.Committed);
        Assert.Equal(Math.Min(leaderCommit, 2), (ulong)subject.Applied.Count);
    }

    [Fact]
    public void S53_Follower_DoesNotCommitATailThatTheMessageSaysNothingOf()
    {
        var subject = new TestMember([1, 2, 3], [1, 1, 1]);

        subject.Append(2, 2, 1, 1, 3);

        Assert.Equal((1UL, 3UL), (subject.Node.Committed, subject.Node.LastIndex));
    }

    [Theory]
    [InlineData(0, 0, true)]
    [InlineData(1, 1, true)]
    [InlineData(2, 2, true)]
    [InlineData(1, 2, false)]
    [InlineData(2, 1, false)]
    [InlineData(3, 3, false)]
    public void S53_Follower_TakesEntriesOnlyBehindWhatItHas(ulong index, ulong term, bool taken)
    {
        var subject = new TestMember([1, 2, 3], [1, 2]);

        RaftMessage answer = Assert.Single(subject.Append(3, 2, index, term, 0, TestMember.Entry(3, index + 1)));

        Assert.Equal((MessageType.MsgAppResp, !taken), (answer.Type, answer.Reject));
        Assert.Equal(taken ? index + 1 : index, answer.Index);
        Assert.Equal(taken, subject.Written.Count > 0);
    }

    [Theory]
    [InlineData(new ulong[] { 1, 2 }, 2, 2, new ulong[] { 3 }, 3, new ulong[] { 1, 2, 3 })]
    [InlineData(new ulong[] { 1, 2 }, 1, 1, new ulong[] { 3, 4 }, 3, new ulong[] { 1, 3, 4 })]
    [InlineData(new ulong[] { 1, 2 }, 0, 0, new ulong[] { 1 }, 2, new ulong[] { 1, 2 })]
    [InlineData(new ulong[] { 1, 2 }, 0, 0, new ulong[] { 3 }, 1, new ulong[] { 3 })]
    [InlineData(new ulong[] { 1, 1, 1, 1 }, 1, 1, new ulong[] { 1, 2 }, 3, new ulong[] { 1, 1, 2 })]
    [InlineData(new ulong[] { 1, 1, 1, 1 }, 1, 1, new ulong[] { 1 }, 4, new ulong[] { 1, 1, 1, 1 })]
    public void S53_Follower_DropsWhatConflicts_AndOnlyThat(ulong[] has, ulong index, ulong term, ulong[] gets, ulong last, ulong[] then)
    {
        var subject = new TestMember([1, 2, 3], has);
        LogEntry[] entries = [.. gets.Select((t, i) => TestMember.Entry(t, index + 1 + (ulong)i))];

        subject.Append(5, 2, index, term, 0, entries);

        Assert.Equal(last, subject.Node.LastIndex);
        ulong firstNew = subject.Written.Count > 0 ? subject.Written[0].Index : last + 1;
        Assert.Equal(then.AsEnumerable(), has.Take((int)(firstNew - 1)).Concat(subject.Written.Select(static e => e.Term)));
    }

    [Fact]
    public void S53_CommittedEntry_IsReplacedByNobody()
    {
        var subject = new TestMember([1, 2, 3], [1, 1, 1], new HardState(1, 0, 2));

        // A stale message with entries below the commit index. The response reports the commit index.
        RaftMessage answer = Assert.Single(subject.Append(2, 2, 0, 0, 0, TestMember.Entry(1, 1)));
        Assert.Equal((false, 2UL), (answer.Reject, answer.Index));
        Assert.Equal(3UL, subject.Node.LastIndex);

        // A commit index beyond the end of the log contradicts this member's earlier response.
        Assert.Throws<RaftStateException>(() =>
            subject.Step(
                new RaftMessage
                {
                    Type = MessageType.MsgHeartbeat,
                    From = 2,
                    Term = 2,
                    Commit = 4,
                }
            )
        );
    }

    [Theory]
    [InlineData(new ulong[] { 1, 1, 1, 4, 4, 5, 5, 6, 6 })]
    [InlineData(new ulong[] { 1, 1, 1, 4 })]
    [InlineData(new ulong[] { 1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6 })]
    [InlineData(new ulong[] { 1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7 })]
    [InlineData(new ulong[] { 1, 1, 1, 4, 4, 4, 4 })]
    [InlineData(new ulong[] { 1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3 })]
    public void S53_Figure7_EveryFollowerComesToTheLeadersLog(ulong[] has)
    {
        ulong[] leads = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6];
        TestMember leader = new TestMember([1, 2, 3], leads, new HardState(7, 0, 0)).Lead(3);
        var follower = new TestMember([1, 2, 3], has, id: 2);
        leader.Acknowledge(3, 11);
        leader.Node.ReportUnreachable(2);
        RaftMessage[] probes = leader.Step(
            new RaftMessage
            {
                Type = MessageType.MsgHeartbeatResp,
                From = 2,
                Term = 8,
            }
        );
        var toFollower = new Queue<RaftMessage>(probes.Where(static m => m.To == 2));
        int rounds = 0;
        while (toFollower.TryDequeue(out RaftMessage message))
        {
            rounds++;
            foreach (RaftMessage answer in follower.Step(message).Where(static m => m.To == 1))
            {
                foreach (RaftMessage next in leader.Step(answer).Where(static m => m.To == 2))
                {
                    toFollower.Enqueue(next);
                }
            }
        }

        Assert.Equal(11UL, follower.Node.Committed);
        Assert.Equal([.. leads, 8UL], follower.Applied.Select(static e => e.Term));

        // At most one rejection per distinct term (end of §5.3).
        Assert.InRange(rounds, 1, 6);
    }

    [Fact]
    public void S53_Leader_NeverOverwritesItsOwnEntries()
    {
        TestMember subject = new TestMember([1, 2, 3], [1, 1]).Lead(2, 3);

        Assert.Empty(subject.Append(2, 2, 0, 0, 0, TestMember.Entry(2, 1)));

        Assert.Equal((RaftRole.Leader, 3UL), (subject.Node.Role, subject.Node.LastIndex));
        Assert.Equal([3UL], subject.Written.Select(static e => e.Index));
    }

    [Fact]
    public void S53_Leader_RetriesForever()
    {
        TestMember subject = new TestMember([1, 2, 3]).LeadWith(2, 3);
        subject.Do(static node => node.Propose("x"u8.ToArray()));
        for (int i = 0; i < 50; i++)
        {
            subject.Tick();
            RaftMessage[] sent = subject.Step(
                new RaftMessage
                {
                    Type = MessageType.MsgHeartbeatResp,
                    From = 3,
                    Term = 1,
                }
            );
            Assert.Contains(sent, static m => m.Type == MessageType.MsgApp && m.To == 3);
        }
    }

    [Fact]
    public void S53_Entries_AreAppliedInOrder_EachOnce()
    {
        TestMember subject = new TestMember([1, 2, 3]).LeadWith(2, 3);
        for (int i = 0; i < 20; i++)
        {
            subject.Do(static node => node.Propose("x"u8.ToArray()));
            subject.Acknowledge(2, subject.Node.LastIndex - (ulong)(i % 2));
            subject.Acknowledge(3, subject.Node.LastIndex - (ulong)(i % 3));
        }

        Assert.Equal(Enumerable.Range(1, subject.Applied.Count).Select(static n => (ulong)n), subject.Applied.Select(static e => e.Index));
    }

    [Fact]
    public void S55_AppendTwice_IsAnsweredTwice_AndWrittenOnce()
    {
        var subject = new TestMember([1, 2, 3]);
        RaftMessage first = Assert.Single(subject.Append(1, 2, 0, 0, 0, TestMember.Entry(1, 1)));
        RaftMessage second = Assert.Single(subject.Append(1, 2, 0, 0, 0, TestMember.Entry(1, 1)));

        Assert.Equal((first.Index, first.Reject), (second.Index, second.Reject));
        Assert.Single(subject.Written);
    }
}
