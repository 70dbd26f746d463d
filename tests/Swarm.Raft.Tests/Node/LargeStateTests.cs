// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Node;

/// <summary>Tests snapshot cost and log retention with a state that is ten times <see cref="RaftNodeOptions.SnapshotBytes"/>.</summary>
public sealed class LargeStateTests
{
    private const int EntryBytes = 64 * 1024;
    private const int StateEntries = 20;
    private static readonly byte[] Command = [.. Enumerable.Repeat((byte)'x', EntryBytes)];

    [Theory]
    [InlineData(long.MaxValue, 3)]
    [InlineData(30L * EntryBytes, 6)]
    public void Snapshots_CostAsManyBytesAsTheLog_UnlessMemoryLimitsIt(long maxLogBytes, int expected)
    {
        SimulatedGroup group = Create(members: 1, maxLogBytes);
        Write(group, 2 * StateEntries);

        Assert.Equal(expected, Write(group, 3 * StateEntries));
    }

    [Fact]
    public void Restart_RemembersTheSnapshotSize()
    {
        SimulatedGroup group = Create(members: 1);
        Write(group, StateEntries);
        TakeSnapshot(group);
        group.Crash(1);
        group.Start(1);

        Assert.Equal(0, Write(group, StateEntries - 2));
    }

    [Theory]
    [InlineData(30, 30, 1)]
    [InlineData(45, 0, 2)]
    public void SlowTransfer_RetainsTheLog_UpToTwiceTheState(int writes, int retained, int transfers)
    {
        SimulatedGroup group = Create(members: 3);
        SimulatedGroup.Member follower = StartTransfer(group);

        Write(group, writes);
        Assert.Equal(retained, TakeSnapshot(group));

        group.HoldsSnapshots = false;
        WaitForCatchUp(group, follower);
        Assert.Equal(transfers, group.SnapshotsSent);
        Write(group, 1);
        WaitForCatchUp(group, follower);
        Assert.Equal(0, TakeSnapshot(group));
    }

    [Fact]
    public void SlowInstall_AfterTheTransfer_StillRetainsTheLog()
    {
        SimulatedGroup group = Create(members: 3);
        SimulatedGroup.Member follower = StartTransfer(group);
        SimulatedGroup.WorkQueue disk = follower.WorkQueues[1];
        disk.IsPaused = true;
        group.HoldsSnapshots = false;

        Write(group, 30);
        Assert.Equal(30, TakeSnapshot(group));

        disk.IsPaused = false;
        WaitForCatchUp(group, follower);
        Assert.Equal(1, group.SnapshotsSent);
    }

    private static SimulatedGroup Create(int members, long maxLogBytes = long.MaxValue) => new(seed: 1, members, options =>
        {
            options.SnapshotBytes = 2 * EntryBytes;
            options.KeepEntries = 0;
            options.MaxLogBytes = maxLogBytes;
        });

    private static SimulatedGroup.Member StartTransfer(SimulatedGroup group)
    {
        ulong id = (group.Elect().Id % 3) + 1;
        group.Run(200);
        group.Crash(id);
        Write(group, StateEntries);
        Assert.Equal(0, TakeSnapshot(group));
        group.HoldsSnapshots = true;
        group.SnapshotsSent = 0;
        group.Start(id);
        group.Until(() => group.SnapshotsSent == 1);
        return group.Members[id];
    }

    private static void WaitForCatchUp(SimulatedGroup group, SimulatedGroup.Member follower)
    {
        ulong goal = group.Elect().Node!.AppliedIndex;
        group.Until(() => follower.Node!.AppliedIndex >= goal);
        group.Run(200);
    }

    /// <summary>Returns the number of entries that the leader retains.</summary>
    private static int TakeSnapshot(SimulatedGroup group)
    {
        SimulatedGroup.Member leader = group.Elect();
        leader.Node!.TakeSnapshot();
        group.Run(500);
        return leader.Storage.EntryCount;
    }

    /// <summary>Returns the number of snapshots that the leader took.</summary>
    private static int Write(SimulatedGroup group, int count)
    {
        SimulatedGroup.Member leader = group.Elect();
        HashSet<ulong> snapshots = [leader.Storage.SnapshotIndex];
        for (int i = 0; i < count; i++)
        {
            // Overwrite old values, so that the leader's state stops growing.
            List<string> state = leader.Machine.AppliedCommands;
            state.RemoveRange(0, Math.Max(0, state.Count - StateEntries + 1));
            Task done = leader.Node!.ProposeAsync(Command);
            group.Until(() => done.IsCompletedSuccessfully);
            group.Run(100);
            snapshots.Add(leader.Storage.SnapshotIndex);
        }

        return snapshots.Count - 1;
    }
}
