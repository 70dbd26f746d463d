// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Node;

/// <summary>Tests reads whose read index is known but is not applied in time.</summary>
public sealed class WaitingReadTests
{
    [Fact]
    public void ReadBarrierAsync_WhileNothingIsApplied_IsBoundedInNumberAndTime()
    {
        var member = new SingleMember(1, static o => o.MaxPendingRequests = 3);
        member.Lead();
        member.Applying.IsHeld = true;
        Task[] reads = [Read(member), Read(member), Read(member)];

        Assert.Equal(RaftErrorCode.Busy, SingleMember.Rejection(Read(member)));
        member.Tick(19);
        Assert.All(reads, static read => Assert.False(read.IsCompleted));
        member.Tick(2);
        Assert.All(reads, static read => Assert.Equal(RaftErrorCode.Busy, SingleMember.Rejection(read)));

        // The member still holds these reads, because their index cannot be applied.
        Assert.Equal(RaftErrorCode.Busy, SingleMember.Rejection(Read(member)));
        member.Applying.IsHeld = false;
        member.Run();
        Assert.All((Task[])[Read(member), Read(member), Read(member), Read(member)], static read =>
            Assert.True(read.IsCompletedSuccessfully)
        );
    }

    [Fact]
    public void ReadBarrierAsync_RejectedWithoutALeader_NoLongerCounts()
    {
        var member = new SingleMember(3, static o => o.MaxPendingRequests = 2);
        for (int i = 0; i < 3; i++)
        {
            Task[] reads = [Read(member), Read(member)];
            Assert.Equal(RaftErrorCode.Busy, SingleMember.Rejection(Read(member)));
            member.Tick(21);
            Assert.All(reads, static read => Assert.Equal(RaftErrorCode.NotLeader, SingleMember.Rejection(read)));
        }
    }

    private static Task Read(SingleMember member)
    {
        Task read = member.Node.ReadBarrierAsync();
        member.Run();
        return read;
    }
}
