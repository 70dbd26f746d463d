// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Node;

/// <summary>Tests the result of a proposal if the member loses its entry.</summary>
public sealed class ProposalOutcomeTests
{
    [Fact]
    public void ProposeAsync_PlaceTakenByALaterProposalOfItsOwn_OutcomeIsUnknown()
    {
        var member = new SingleMember(5);
        member.Lead(2, 3);
        Task<object?>[] old = [.. Enumerable.Range(1, 3).Select(n => member.Propose($"{n}"))];

        // These entries follow the five changes that created the group and the leader's first entry. Member 5 has all three. Member 4 leads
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

        // No entry is committed at the old positions. With the votes of 2 and 3, member 5 could still lead and commit its own entries
        // there.
        member.Lead(2, 3);
        Task<object?> next = member.Propose("next");

        Assert.False(next.IsCompleted);
        Assert.Equal(RaftErrorCode.OutcomeUnknown, SingleMember.Rejection(old[2]));
    }
}
