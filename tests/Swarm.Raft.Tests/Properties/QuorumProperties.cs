// SPDX-License-Identifier: Apache-2.0
using CsCheck;

namespace Swarm.Raft.Tests.Properties;

/// <summary>Tests simple and joint majorities against a model that only counts votes.</summary>
public sealed class QuorumProperties
{
    private static readonly Gen<ulong[]> s_ids = Gen.ULong[1, 9].Array[0, 9].Select(static ids => ids.Distinct().ToArray());

    private static readonly Gen<(ulong[] Incoming, ulong[] Outgoing, ulong[] Reached, int[] Votes)> s_cases = Gen.Select(
        s_ids.Where(static ids => ids.Length > 0),
        s_ids,
        Gen.ULong[0, 12].Array[10],
        Gen.Int[0, 2].Array[10]
    );

    [Fact]
    public void CommitIndex_IsWhatEachHalfHasOnAMajority() =>
        s_cases
            .Seeded()
            .Sample(
                static (incoming, outgoing, reached, _) =>
                {
                    var configuration = new ConfState(incoming, votersOutgoing: outgoing);
                    ulong expected = 0;
                    for (ulong index = 1; index <= 12; index++)
                    {
                        expected =
                            HasQuorum(incoming, id => reached[id] >= index)
                            && (outgoing.Length == 0 || HasQuorum(outgoing, id => reached[id] >= index))
                                ? index
                                : expected;
                    }

                    return Majority.Reached(configuration, id => reached[id]) == expected;
                },
                iter: 20_000
            );

    [Fact]
    public void Vote_IsDecidedOnceNoOpenAnswerCouldChangeIt() =>
        s_cases
            .Seeded()
            .Sample(
                static (incoming, outgoing, _, votes) =>
                {
                    var configuration = new ConfState(incoming, votersOutgoing: outgoing);
                    VoteResult ifAllNo = Count(configuration, id => votes[id] == 1);
                    VoteResult ifAllYes = Count(configuration, id => votes[id] != 2);
                    VoteResult expected;
                    if (ifAllNo == VoteResult.Won)
                    {
                        expected = VoteResult.Won;
                    }
                    else if (ifAllYes == VoteResult.Lost)
                    {
                        expected = VoteResult.Lost;
                    }
                    else
                    {
                        expected = VoteResult.Pending;
                    }

                    return Majority.Vote(configuration, id => votes[id] == 0 ? null : votes[id] == 1) == expected;
                },
                iter: 20_000
            );

    [Fact]
    public void CommitIndex_GrowsWithEveryAcknowledgement() =>
        s_cases
            .Seeded()
            .Sample(
                static (incoming, outgoing, reached, votes) =>
                {
                    var configuration = new ConfState(incoming, votersOutgoing: outgoing);
                    ulong before = Majority.Reached(configuration, id => reached[id]);
                    ulong after = Majority.Reached(configuration, id => reached[id] + (ulong)votes[id]);
                    return after >= before;
                },
                iter: 10_000
            );

    [Fact]
    public void TwoCommittingQuorums_OfOneConfiguration_Meet() =>
        s_cases
            .Seeded()
            .Sample(
                static (incoming, outgoing, reached, votes) =>
                {
                    var configuration = new ConfState(incoming, votersOutgoing: outgoing);
                    bool first = Majority.Vote(configuration, id => votes[id] == 1) == VoteResult.Won;
                    bool second = Majority.Vote(configuration, id => votes[id] != 1) == VoteResult.Won;
                    return !(first && second) && reached.Length == 10;
                },
                iter: 10_000
            );

    private static VoteResult Count(ConfState configuration, Func<ulong, bool> yes) =>
        HasQuorum([.. configuration.Voters], yes)
        && (configuration.VotersOutgoing.Count == 0 || HasQuorum([.. configuration.VotersOutgoing], yes))
            ? VoteResult.Won
            : VoteResult.Lost;

    private static bool HasQuorum(ulong[] voters, Func<ulong, bool> has) => 2 * voters.Count(has) > voters.Length;
}
