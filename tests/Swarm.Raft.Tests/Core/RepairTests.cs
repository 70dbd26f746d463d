// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Tests.Paper;

namespace Swarm.Raft.Tests.Core;

/// <summary>Tests a member that may have lost entries and votes, and one whose log conflicts with the leader's.</summary>
public sealed class RepairTests
{
    [Fact]
    public void Member_ConfirmsNothingUntilTheOthersHaveCommittedInANewTerm_AndVotesOnlyWithTheirLog()
    {
        var subject = new TestMember([1, 2, 3], [], HardState.Repair);
        Assert.Empty(subject.Tick(100));
        Assert.Empty(subject.AskVote(3, term: 9, lastTerm: 5, last: 5));

        RaftMessage read = Assert.Single(subject.Append(5, 2, 0, 0, 1, TestMember.Entry(5, 1)));
        Assert.Equal((MessageType.MsgReadIndex, 0UL), (read.Type, subject.Node.LastIndex));
        subject.Step(Respond(read, term: 5, index: 1));
        RaftMessage end = Assert.Single(subject.Append(5, 2, 0, 0, 1, TestMember.Entry(5, 1)));
        Assert.Equal((MessageType.MsgAppResp, 6UL, 0UL), (end.Type, end.Term, end.Index));

        // A duplicate response from the old term proves nothing.
        subject.Step(Respond(read, term: 5, index: 1));
        subject.Tick();
        Assert.Equal(MessageType.MsgReadIndex, Assert.Single(subject.Append(7, 2, 0, 0, 2, TestMember.Entry(5, 1))).Type);
        subject.Step(Respond(read, term: 7, index: 2));
        Assert.Equal(1UL, Assert.Single(subject.Append(7, 2, 0, 0, 2, TestMember.Entry(5, 1))).Index);
        subject.Tick();
        Assert.True(subject.Node.IsRepairing);
        Assert.Empty(subject.AskVote(3, term: 7, lastTerm: 7, last: 2));

        subject.Append(7, 2, 1, 5, 2, TestMember.Entry(7, 2));
        subject.Tick();
        Assert.False(subject.Node.Status.HardState.IsRepairing);
        Assert.True(Assert.Single(subject.AskVote(3, term: 7, lastTerm: 7, last: 2)).Reject);
        Assert.False(Assert.Single(subject.AskVote(3, term: 8, lastTerm: 7, last: 2)).Reject);
        Assert.Empty(subject.Reads);
    }

    [Fact]
    public void Member_GetsTheResponseToAnEarlierStart_IgnoresIt()
    {
        var earlier = new TestMember([1, 2, 3], [], HardState.Repair, static options => options.Seed = 1);
        RaftMessage read = Assert.Single(earlier.Append(5, 2, 0, 0, 0));
        var subject = new TestMember([1, 2, 3], [], HardState.Repair, static options => options.Seed = 2);

        subject.Step(Respond(read, term: 5, index: 1));

        Assert.Equal(MessageType.MsgReadIndex, Assert.Single(subject.Append(5, 2, 0, 0, 0)).Type);
    }

    [Fact]
    public void Leader_MustEndItsTermForARepair_StartsTheNextElectionAtOnce()
    {
        TestMember leader = new TestMember([1, 2, 3]).LeadWith(2, 3);
        var repairing = new TestMember([1, 2, 3], [], HardState.Repair, id: 2);
        repairing.Step(Respond(Assert.Single(repairing.Append(1, 1, 0, 0, 0)), term: 1, index: 1));

        leader.Step(Assert.Single(repairing.Append(1, 1, 0, 0, 0)));

        Assert.Equal((RaftRole.Candidate, 3UL), (leader.Node.Role, leader.Node.Term));
    }

    [Fact]
    public void Member_ThatRepairsItsLog_CannotBeForcedToContinueAlone()
    {
        RaftInitialState first = RaftInitialState.Bootstrap(new ConfChange(ConfChangeType.AddNode, 1));
        var state = new RaftInitialState { Entries = first.Entries, HardState = HardState.Repair with { Term = 1 } };

        Assert.Contains(
            "corrupted",
            Assert.Throws<InvalidOperationException>(() => state.ForceNewGroup(1)).Message,
            StringComparison.Ordinal
        );
    }

    // A quorum has lost entries 3 and 4, and its leader has written different ones.
    [Theory]
    [InlineData(2, 1, true)]
    [InlineData(3, 2, false)]
    [InlineData(4, 2, false)]
    public void Leader_HasOtherCommittedEntries_TheMemberStops_AndKeepsItsLog(ulong previous, ulong previousTerm, bool hasEntry)
    {
        var subject = new TestMember([1, 2, 3], [1, 1, 1, 1], new HardState(1, 0, 4));

        RaftStateException error = Assert.Throws<RaftStateException>(() =>
            subject.Append(2, 2, previous, previousTerm, 3, hasEntry ? [TestMember.Entry(2, previous + 1)] : [])
        );

        Assert.Equal((false, 4UL, 1UL), (error.HasLostEntries, subject.Node.LastIndex, subject.Node.Status.LastTerm));
    }

    private static RaftMessage Respond(RaftMessage read, ulong term, ulong index) =>
        read with
        {
            Type = MessageType.MsgReadIndexResp,
            From = read.To,
            To = read.From,
            Term = term,
            Index = index,
        };
}
