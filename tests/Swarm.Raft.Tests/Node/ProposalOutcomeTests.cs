// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Node;

/// <summary>Tests the outcome of a proposal whose entry the member loses.</summary>
public sealed class ProposalOutcomeTests
{
    [Fact]
    public void ProposeAsync_PlaceTakenByALaterProposalOfItsOwn_OutcomeIsUnknown()
    {
        var member = new SingleMember(5);
        member.Lead(2, 3);
        Task<object?>[] old = [.. Enumerable.Range(1, 3).Select(n => member.Propose($"{n}"))];

        // These entries follow the five bootstrap changes and the leader's first entry. Member 5 has all three. Member 4 becomes leader
        // without them.
        member.Receive(
            new RaftMessage
            {
                Type = MessageType.MsgApp,
                From = 4,
                Term = 3,
                Index = 6,
                LogTerm = 2,
                Entries = new[] { new LogEntry(3, 7, default) },
            }
        );
        Assert.All(old, static answer => Assert.False(answer.IsCompleted));

        // Nothing is committed at the old indexes. With votes from 2 and 3, member 5 could still be elected and commit its entries there.
        member.Lead(2, 3);
        Task<object?> next = member.Propose("next");

        Assert.False(next.IsCompleted);
        Assert.Equal(RaftErrorCode.OutcomeUnknown, SingleMember.Rejection(old[2]));
    }
}
