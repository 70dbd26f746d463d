// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Storage;

namespace Swarm.Raft.Tests.Storage;

/// <summary>Tests the maintenance that runs in the same work queue as snapshots.</summary>
public sealed class MaintenanceTests : DiskTestBase
{
    [Fact]
    public void Maintenance_WithMuchToDo_LetsOtherWorkRunBetween()
    {
        Options.SegmentBytes = 4 * 1024 * 1024;
        using RaftDisk disk = Open();
        var workQueue = new Queue();
        new RaftDiskStorage(disk, workQueue).Write([
            new Ready
            {
                Entries = Entries(1, 1, 1),
                HardState = new HardState(1, 0, 0),
                MustSync = true,
            },
        ]);
        bool written = false;
        workQueue.Post(() => written = true);

        workQueue.RunOne();
        workQueue.RunOne();

        Assert.True(written);
        Assert.True(disk.HasPendingMaintenance);
        while (workQueue.RunOne()) { }

        Assert.False(disk.HasPendingMaintenance);
    }

    [Fact]
    public void Maintain_FilesToRemoveAndASegmentToFill_GivesTheSpaceFirst()
    {
        using RaftDisk disk = Open();
        ulong last = 0;
        for (int segments = 0; segments < 3; segments++)
        {
            disk.Write(Entries(1, last + 1, 1, Options.SegmentBytes / 2), new HardState(1, 0, ++last));
            disk.Sync();
        }

        disk.UseSnapshot(WriteSnapshot(disk, last, 1), last + 1);
        int files = Disk.List(Home).Count;

        disk.Maintain();

        Assert.True(Disk.List(Home).Count < files);
    }

    private sealed class Queue : IRaftWorkQueue
    {
        private readonly Queue<Action> _work = [];

        public void Post(Action work) => _work.Enqueue(work);

        public bool RunOne()
        {
            bool any = _work.TryDequeue(out Action? work);
            work?.Invoke();
            return any;
        }
    }
}
