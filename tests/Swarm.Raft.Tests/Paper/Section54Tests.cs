// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Paper;

/// <summary>Tests safety (paper §5.4), snapshots (§7) and reads (§8).</summary>
public sealed class Section54Tests
{
    [Theory]
    [InlineData(new ulong[] { 1 }, 1, 1, true)]
    [InlineData(new ulong[] { 1 }, 1, 2, true)]
    [InlineData(new ulong[] { 1, 1 }, 1, 1, false)]
    [InlineData(new ulong[] { 1 }, 2, 1, true)]
    [InlineData(new ulong[] { 1, 1 }, 2, 1, true)]
    [InlineData(new ulong[] { 2 }, 1, 1, false)]
    [InlineData(new ulong[] { 2 }, 1, 9, false)]
    [InlineData(new ulong[] { 2, 2 }, 2, 2, true)]
    public void S541_Vote_GoesOnlyToALogAtLeastAsUpToDate(ulong[] has, ulong lastTerm, ulong last, bool granted)
    {
        var subject = new TestMember([1, 2, 3], has);

        RaftMessage answer = Assert.Single(subject.AskVote(2, 5, lastTerm, last));
        RaftMessage preAnswer = Assert.Single(subject.AskVote(3, 9, lastTerm, last, pre: true));

        Assert.Equal((!granted, 5UL), (answer.Reject, answer.Term));
        Assert.Equal((!granted, granted ? 9UL : 5UL), (preAnswer.Reject, preAnswer.Term));
    }

    [Fact]
    public void S541_Candidate_SaysWhereItsLogEnds()
    {
        var subject = new TestMember([1, 2, 3], [1, 2, 2]);

        RaftMessage[] sent = subject.Do(static node => node.Campaign());

        Assert.All(sent, static m => Assert.Equal((MessageType.MsgVote, 2UL, 3UL, 3UL), (m.Type, m.LogTerm, m.Index, m.Term)));
        Assert.Equal(2, sent.Length);
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 0)]
    [InlineData(3, 3)]
    public void S542_OnlyEntriesOfTheOwnTerm_AreCommittedByCounting(ulong acknowledged, ulong committed)
    {
        TestMember subject = new TestMember([1, 2, 3], [1, 2]).Lead(2, 3);

        subject.Acknowledge(2, acknowledged);

        Assert.Equal(committed, subject.Node.Committed);
    }

    [Fact]
    public void S542_NewLeader_BeginsWithAnEmptyEntryOfItsTerm()
    {
        TestMember subject = new TestMember([1, 2, 3], [1, 2]).Lead(2, 3);
        LogEntry entry = Assert.Single(subject.Written);
        Assert.Equal((3UL, 3UL, 0), (entry.Term, entry.Index, entry.Data.Length));
    }

    [Fact]
    public void S542_OwnDisk_CountsOnlyOnceItHasTheEntry()
    {
        TestMember subject = new TestMember([1, 2, 3]).LeadWith(2, 3);
        subject.Node.Propose("x"u8.ToArray());
        Ready writing = subject.Node.TakeReady();
        subject.Node.Step(
            new RaftMessage
            {
                Type = MessageType.MsgAppResp,
                From = 2,
                To = 1,
                Term = 1,
                Index = 2,
            }
        );
        Assert.Equal(1UL, subject.Node.Committed);

        subject.Node.Advance(writing);

        Assert.Equal(2UL, subject.Node.Committed);
    }

    [Fact]
    public void S7_Snapshot_ReplacesALogThatDoesNotHaveItsEnd_AndIsAcknowledgedOnceInstalled()
    {
        var subject = new TestMember([1, 2, 3], [1, 1, 1]);
        subject.Node.Step(Snapshot(5, 2, 2));

        Ready ready = subject.Node.TakeReady();

        Assert.Equal((5UL, 2UL), (ready.Snapshot!.Index, ready.Snapshot.Term));
        Assert.True(ready.MustSync);
        Assert.Empty(ready.Messages.ToArray());
        Assert.Equal((MessageType.MsgAppResp, 5UL), (ready.MessagesAfterPersist.Span[0].Type, ready.MessagesAfterPersist.Span[0].Index));
        subject.Node.Advance(ready);
        Assert.Equal((6UL, 5UL, 5UL), (subject.Node.Status.FirstIndex, subject.Node.LastIndex, subject.Node.Status.Applied));
    }

    [Fact]
    public void S7_Snapshot_OfWhatTheLogHas_KeepsTheEntriesBehindIt()
    {
        var subject = new TestMember([1, 2, 3], [1, 1, 1]);

        RaftMessage answer = Assert.Single(subject.Step(Snapshot(2, 1, 2)));

        Assert.Equal((2UL, 3UL, 2UL), (answer.Index, subject.Node.LastIndex, subject.Node.Committed));
    }

    [Fact]
    public void S7_Snapshot_OfLessThanIsCommitted_IsNotTaken()
    {
        var subject = new TestMember([1, 2, 3], [1, 1, 1], new HardState(1, 0, 3));

        RaftMessage answer = Assert.Single(subject.Step(Snapshot(2, 1, 2)));

        Assert.Equal((3UL, 3UL), (answer.Index, subject.Node.LastIndex));
    }

    [Fact]
    public void S7_Snapshot_OlderThanTheOwnOne_IsNotTaken()
    {
        var subject = new TestMember([1, 2, 3], [1, 1, 1, 1], new HardState(1, 0, 4));
        subject.Node.Compact(new SnapshotMetadata(4, 1, subject.Node.Configuration), 5);

        RaftMessage answer = Assert.Single(subject.Step(Snapshot(2, 1, 2)));

        Assert.Equal((4UL, 4UL, 4UL, 5UL), (answer.Index, subject.Node.LastIndex, subject.Node.Committed, subject.Node.Status.FirstIndex));
    }

    [Fact]
    public void S7_Leader_SendsASnapshot_InsteadOfDeletedEntries()
    {
        TestMember subject = new TestMember([1, 2, 3]).LeadWith(2, 3);
        for (int i = 0; i < 5; i++)
        {
            subject.Do(static node => node.Propose("x"u8.ToArray()));
            subject.Acknowledge(2, subject.Node.LastIndex);
        }

        subject.Node.Compact(new SnapshotMetadata(6, 1, subject.Node.Configuration), 7);
        RaftMessage[] sent = subject.Step(
            new RaftMessage
            {
                Type = MessageType.MsgAppResp,
                From = 3,
                Term = 1,
                Index = 2,
                Reject = true,
                RejectHint = 1,
                LogTerm = 1,
            }
        );

        RaftMessage message = Assert.Single(sent);
        Assert.Equal((MessageType.MsgSnap, 3UL, 6UL), (message.Type, message.To, message.Snapshot!.Index));
        Assert.DoesNotContain(subject.Do(static node => node.Propose("x"u8.ToArray())), static m => m.To == 3);
    }

    [Fact]
    public void S8_Read_WaitsForAQuorumThatStillFollows_AskedAfterItCame()
    {
        TestMember subject = new TestMember([1, 2, 3, 4, 5]).LeadWith(2, 3, 4, 5);
        RaftMessage[] asked = subject.Do(static node => node.ReadIndex("r"u8.ToArray()));
        Assert.Equal(4, asked.Length);

        subject.Step(
            new RaftMessage
            {
                Type = MessageType.MsgHeartbeatResp,
                From = 2,
                Term = 1,
                Context = asked[0].Context,
            }
        );
        Assert.Empty(subject.Reads);
        subject.Step(
            new RaftMessage
            {
                Type = MessageType.MsgHeartbeatResp,
                From = 2,
                Term = 1,
                Context = asked[0].Context,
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
        Assert.Empty(subject.Reads);
        subject.Step(
            new RaftMessage
            {
                Type = MessageType.MsgHeartbeatResp,
                From = 3,
                Term = 1,
                Context = asked[0].Context,
            }
        );

        Assert.Equal(1UL, Assert.Single(subject.Reads).Index);
    }

    [Fact]
    public void S8_Read_WaitsForTheFirstCommitOfTheTerm()
    {
        TestMember subject = new TestMember([1, 2, 3], [1, 1], new HardState(1, 0, 1)).Lead(2, 3);
        Assert.DoesNotContain(subject.Do(static node => node.ReadIndex("r"u8.ToArray())), static m => m.Type == MessageType.MsgHeartbeat);

        RaftMessage[] sent = subject.Acknowledge(2, 3);
        RaftMessage round = sent.First(static m => m.Type == MessageType.MsgHeartbeat);
        subject.Step(
            new RaftMessage
            {
                Type = MessageType.MsgHeartbeatResp,
                From = 2,
                Term = 2,
                Context = round.Context,
            }
        );

        Assert.Equal(3UL, Assert.Single(subject.Reads).Index);
    }

    private static RaftMessage Snapshot(ulong index, ulong term, ulong messageTerm) =>
        new()
        {
            Type = MessageType.MsgSnap,
            From = 2,
            To = 1,
            Term = messageTerm,
            Snapshot = new SnapshotMetadata(index, term, new ConfState([1, 2, 3])),
        };
}
