// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Tests.Paper;

namespace Swarm.Raft.Tests.Core;

/// <summary>Tests the timing that <see cref="RaftOptions.FastElections"/> promises.</summary>
public sealed class FastElectionTests
{
    [Fact]
    public void ElectionTimeout_IsBelowOneAndAHalfTimesTheMinimum()
    {
        IEnumerable<int> timeouts = Enumerable.Range(1, 100).Select(static seed => TicksUntilPreVote(Create(seed: (ulong)seed)));

        Assert.Equal([10, 11, 12, 13, 14], timeouts.Distinct().Order());
    }

    [Fact]
    public void UnansweredPreVote_IsResent_OnlyToSilentVoters()
    {
        TestMember member = Create();
        TicksUntilPreVote(member);
        member.Step(
            new RaftMessage
            {
                Type = MessageType.MsgPreVoteResp,
                From = 1,
                Term = 1,
                Reject = true,
            }
        );

        Assert.Equal(3UL, Assert.Single(member.Tick(2)).To);
    }

    [Theory]
    [InlineData(3, 2, true)]
    [InlineData(1, 2, false)]
    [InlineData(1, 1, true)]
    [InlineData(3, 3, false)]
    public void SplitVote_OnlyTheBetterCandidateRetriesEarly(ulong rival, ulong rivalLastIndex, bool retriesEarly)
    {
        TestMember member = CreateCandidate();

        member.AskVote(rival, term: 2, lastTerm: 1, rivalLastIndex);

        Assert.InRange(TicksUntilPreVote(member), retriesEarly ? 3 : 10, retriesEarly ? 3 : 14);
    }

    [Fact]
    public void LeaderStopsHearingItsQuorum_ItAsksForVotes_AndAFollowerCampaignsAtOnce()
    {
        TestMember leader = CreateCandidate();
        leader.Vote(from: 1);
        leader.Acknowledge(from: 1, leader.Node.LastIndex);
        TestMember follower = Create();
        follower.Append(term: 2, from: 1, previous: 2, previousTerm: 1, commit: 0);

        Assert.Equal(12, TicksUntilPreVote(leader));
        follower.AskVote(from: 1, term: 3, lastTerm: 1, last: 2, pre: true);
        Assert.InRange(TicksUntilPreVote(follower), 1, 3);
    }

    [Fact]
    public void LeaderWasWronglyReportedLost_ItsNextMessageRestoresTheTimeout()
    {
        TestMember follower = Create();
        follower.Append(term: 2, from: 1, previous: 2, previousTerm: 1, commit: 0);
        follower.Node.ReportLeaderLost(1);

        follower.Append(term: 2, from: 1, previous: 2, previousTerm: 1, commit: 0);

        Assert.InRange(TicksUntilPreVote(follower), 10, 14);
    }

    [Fact]
    public void LeaderWasLost_VotingForItsSuccessorRestoresTheTimeout()
    {
        TestMember follower = Create();
        follower.Append(term: 2, from: 1, previous: 2, previousTerm: 1, commit: 0);
        follower.Node.ReportLeaderLost(1);

        follower.AskVote(from: 3, term: 3, lastTerm: 1, last: 2);

        Assert.InRange(TicksUntilPreVote(follower), 10, 14);
    }

    private static TestMember Create(ulong seed = 1) => new([1, 2, 3], [1, 1], id: 2, set: options =>
        {
            options.Seed = seed;
            options.PreVote = true;
            options.CheckQuorum = true;
            options.FastElections = true;
        });

    private static TestMember CreateCandidate()
    {
        TestMember member = Create();
        TicksUntilPreVote(member);
        member.Step(
            new RaftMessage
            {
                Type = MessageType.MsgPreVoteResp,
                From = 1,
                Term = 2,
            }
        );
        return member;
    }

    private static int TicksUntilPreVote(TestMember member) =>
        Enumerable.Range(1, 100).First(_ => member.Tick().Any(static message => message.Type == MessageType.MsgPreVote));
}
