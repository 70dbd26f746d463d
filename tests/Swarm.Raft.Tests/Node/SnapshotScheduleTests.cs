// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Node;

public sealed class SnapshotScheduleTests
{
    [Fact]
    public void LargeState_SmallEntries_TheLogFirstGrowsToFourTimesTheSnapshot()
    {
        var group = new SimulatedGroup(seed: 1, members: 1, static options => options.SnapshotEntries = 10);
        SimulatedGroup.Member member = group.Elect();
        Propose(count: 1, bytes: 1024 * 1024);
        Propose(count: 10, bytes: 1);
        ulong first = member.Storage.SnapshotIndex;

        Propose(count: 100, bytes: 1);
        Propose(count: 3, bytes: 1024 * 1024);
        Assert.Equal((true, first), (first > 0, member.Storage.SnapshotIndex));

        Propose(count: 2, bytes: 1024 * 1024);
        Assert.True(member.Storage.SnapshotIndex > first);

        void Propose(int count, int bytes)
        {
            for (int i = 0; i < count; i++)
            {
                Task done = member.Node!.ProposeAsync(Enumerable.Repeat((byte)'x', bytes).ToArray());
                group.Until(() => done.IsCompleted);
            }

            group.Run(200);
        }
    }
}
