// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Storage;

namespace Swarm.Raft.Tests.Storage;

/// <summary>Tests that snapshots are written, used, replaced and deleted.</summary>
public sealed class SnapshotTests : DiskTestBase
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(64 * 1024)]
    [InlineData(300_000)]
    public void Snapshot_AndReopen_GivesAllBack(int bytes)
    {
        using (RaftDisk disk = Open())
        {
            disk.Write(Entries(1, 1, 20), new HardState(1, 0, 20));
            disk.Sync();
            SnapshotMetadata metadata = WriteSnapshot(disk, 15, 1, bytes);
            Assert.Equal(1u, disk.UseSnapshot(metadata));
            Assert.Equal(15u, disk.Snapshot.Index);
        }

        using RaftDisk again = Open(out RaftRecovery found);
        SnapshotReadStream read = again.OpenSnapshot()!;

        Assert.Equal(Metadata(15, 1).Configuration, found.State.Snapshot.Configuration);
        Assert.Equal((15u, 1u), (found.State.Snapshot.Index, found.State.Snapshot.Term));
        Assert.Equal(20, found.State.Entries.Length);
        Assert.Equal(Data(1, 15, bytes), ReadAll(read));
    }

    [Fact]
    public void Configuration_JointWithLearners_ComesBack()
    {
        var members = new ConfState([1, 2, ulong.MaxValue], [4], [1, 5], [5], autoLeave: true);
        using RaftDisk disk = Open();
        disk.Write(Entries(1, 1, 1), new HardState(1, 0, 0));
        var metadata = new SnapshotMetadata(1, 1, members);
        using (SnapshotWriteStream writer = disk.BeginSnapshot(metadata))
        {
            writer.Complete();
        }

        disk.UseSnapshot(metadata);

        using SnapshotReadStream read = disk.OpenSnapshot()!;
        Assert.Equal(members, read.Metadata.Configuration);
    }

    [Fact]
    public void UseSnapshot_KeepsATailAndDropsTheRest()
    {
        Options.KeepEntries = 10;
        using RaftDisk disk = Open();
        disk.Write(Entries(1, 1, 200, 2000), new HardState(1, 0, 200));
        disk.Sync();
        int segments = Files(".log").Length;

        ulong keepFrom = disk.UseSnapshot(WriteSnapshot(disk, 150, 1));
        while (disk.Maintain()) { }

        Assert.Equal(141u, keepFrom);
        Assert.InRange(Files(".log").Length, 2, segments - 3);
        disk.Dispose();
        RaftRecovery found = Recover();
        Assert.Equal(141u, found.State.Entries.Span[0].Index);
        Assert.Equal(200u, found.State.Entries.Span[^1].Index);
    }

    [Theory]
    [InlineData(500, 10_000, 97)] // 4 × (2,000 + 16) bytes fit.
    [InlineData(3, 10_000, 98)]
    [InlineData(0, 10_000, 101)]
    [InlineData(500, 0, 101)]
    [InlineData(500, 10_000_000, 1)]
    public void UseSnapshot_KeepsATailBoundedInEntriesAndBytes(int entries, long bytes, ulong keepFrom)
    {
        Options.KeepEntries = entries;
        Options.KeepBytes = bytes;
        using RaftDisk disk = Open();
        disk.Write(Entries(1, 1, 110, 2000), new HardState(1, 0, 0));

        Assert.Equal(keepFrom, disk.UseSnapshot(WriteSnapshot(disk, 100, 1)));
    }

    [Fact]
    public void UseSnapshot_CollectsOldOnes()
    {
        Options.KeepOldSnapshots = 2;
        using RaftDisk disk = Open();
        disk.Write(Entries(1, 1, 10), new HardState(1, 0, 0));
        for (ulong i = 1; i <= 6; i++)
        {
            disk.UseSnapshot(WriteSnapshot(disk, i, 1));
        }

        while (disk.Maintain()) { }

        Assert.Equal(
            ["0000000000000004-0000000000000001.snap", "0000000000000005-0000000000000001.snap", "0000000000000006-0000000000000001.snap"],
            Files(".snap")
        );
        disk.Dispose();
        Options.KeepOldSnapshots = 0;
        using RaftDisk again = Open();
        while (again.Maintain()) { }

        Assert.Equal(["0000000000000006-0000000000000001.snap"], Files(".snap"));
    }

    [Fact]
    public void UseSnapshot_Older_IsDropped()
    {
        using RaftDisk disk = Open();
        disk.Write(Entries(1, 1, 10), new HardState(1, 0, 0));
        SnapshotMetadata old = WriteSnapshot(disk, 4, 1);
        disk.UseSnapshot(WriteSnapshot(disk, 5, 1));

        disk.UseSnapshot(old);

        while (disk.Maintain()) { }

        Assert.Equal(5u, disk.Snapshot.Index);
        Assert.Equal(["0000000000000005-0000000000000001.snap"], Files(".snap"));
    }

    [Fact]
    public void DiscardedSnapshot_WrittenOnceMore_IsNotRemovedInPlaceOfTheFirst()
    {
        using (RaftDisk disk = Open())
        {
            disk.DiscardSnapshot(WriteSnapshot(disk, 50, 3));
            Assert.Null(disk.OpenSnapshot(Metadata(50, 3)));
            disk.Append(
                new Ready
                {
                    Snapshot = WriteSnapshot(disk, 50, 3),
                    HardState = new HardState(3, 0, 50),
                    MustSync = true,
                }
            );
            while (disk.Maintain()) { }

            Assert.Equal(["0000000000000032-0000000000000003.snap"], Files(".snap"));
            Assert.Equal(["next.2.tmp"], Files(".tmp"));
        }

        Assert.Equal(50u, Recover().State.Snapshot.Index);
    }

    [Fact]
    public void UseSnapshot_NotCompleteOrBeyondTheLog_IsRejected()
    {
        using RaftDisk disk = Open();
        disk.Write(Entries(1, 1, 10), new HardState(1, 0, 0));
        using SnapshotWriteStream writer = disk.BeginSnapshot(Metadata(5, 1));

        Assert.Throws<ArgumentException>(() => disk.UseSnapshot(Metadata(5, 1)));
        SnapshotMetadata beyond = WriteSnapshot(disk, 11, 1);
        Assert.Throws<ArgumentException>(() => disk.UseSnapshot(beyond));
        disk.DiscardSnapshot(beyond);
        Assert.Null(disk.Failure);
    }

    [Fact]
    public void Received_Snapshot_TakesThePlaceOfTheLog()
    {
        using (RaftDisk disk = Open())
        {
            disk.Write(Entries(1, 1, 10), new HardState(1, 0, 5));
            disk.Sync();
            SnapshotMetadata metadata = WriteSnapshot(disk, 50, 3);
            disk.Append(
                new Ready
                {
                    Snapshot = metadata,
                    Entries = Entries(3, 51, 2),
                    HardState = new HardState(4, 0, 50),
                    MustSync = true,
                }
            );
            Assert.Equal(52u, disk.LastIndex);
        }

        using RaftDisk again = Open(out RaftRecovery found);
        Assert.Equal(new HardState(4, 0, 50), found.State.HardState);
        Assert.Equal(50u, found.State.Snapshot.Index);
        Assert.Equal(Text(Entries(3, 51, 2)), Text(found.State.Entries));
        Assert.Equal(52u, new RawNode(new RaftOptions { Id = 7, Seed = 1 }, found.State).LastIndex);
    }

    [Fact]
    public void Received_SnapshotThatArrivesOnceMore_GoesOnceWhenANewerIsUsed()
    {
        using RaftDisk disk = Open();
        SnapshotMetadata sent = Metadata(50, 3);
        using SnapshotWriteStream first = disk.BeginSnapshot(sent),
            second = disk.BeginSnapshot(sent);
        first.Write(Data(3, 50, 100));
        second.Write(Data(3, 50, 100));
        first.Complete();
        disk.Append(
            new Ready
            {
                Snapshot = sent,
                HardState = new HardState(3, 0, 50),
                MustSync = true,
            }
        );
        second.Complete();

        disk.Write(Entries(3, 51, 10), new HardState(3, 0, 60));
        disk.UseSnapshot(WriteSnapshot(disk, 60, 3));
        while (disk.Maintain()) { }

        Assert.Equal(60u, disk.Snapshot.Index);
        Assert.Equal(["000000000000003c-0000000000000003.snap"], Files(".snap"));
    }

    [Fact]
    public void Received_Snapshot_ReplacedByTheOwnOfTheSameEntry_LeavesNothingUnderTheOldKey()
    {
        var cipher = new AesTestCipher(1);
        using RaftDisk disk = Open(cipher);
        disk.Append(
            new Ready
            {
                Snapshot = WriteSnapshot(disk, 50, 3),
                HardState = new HardState(3, 0, 50),
                MustSync = true,
            }
        );
        cipher.Add(2);
        disk.Rotate();

        disk.UseSnapshot(WriteSnapshot(disk, 50, 3));
        while (disk.Maintain()) { }

        Assert.Equal([2u], disk.KeysInUse());
    }

    [Fact]
    public void Received_Snapshot_NotWrittenBefore_IsRejected()
    {
        using RaftDisk disk = Open();

        Assert.Throws<ArgumentException>(() => disk.Append(new Ready { Snapshot = Metadata(50, 3), MustSync = true }));
        Assert.Equal(0u, disk.LastIndex);
    }

    [Fact]
    public void Snapshot_NotComplete_IsDeleted()
    {
        using (RaftDisk disk = Open())
        {
            disk.Write(Entries(1, 1, 10), new HardState(1, 0, 0));
            disk.Sync();
            SnapshotWriteStream abandoned = disk.BeginSnapshot(Metadata(3, 1));
            abandoned.Write(new byte[100_000]);
            abandoned.Dispose();
            Assert.Empty(Files(".tmp"));

            SnapshotWriteStream lost = disk.BeginSnapshot(Metadata(4, 1));
            lost.Write(new byte[100_000]);
            WriteSnapshot(disk, 5, 1);
            Assert.Single(Files(".tmp"));
        }

        Disk.KillProcess();
        RaftRecovery found = Recover();

        Assert.Equal(0u, found.State.Snapshot.Index);
        Assert.Equal(["0000000000000001.log", "lock", "log-end"], Disk.List(Home));
    }

    [Fact]
    public void IsSnapshotDue_ByEntriesOrBytes_ButNotWhileOneIsWritten()
    {
        Options.SnapshotEntries = 20;
        Options.SnapshotBytes = 10_000;
        using RaftDisk disk = Open();
        disk.Write(Entries(1, 1, 100, 1), new HardState(1, 0, 0));

        Assert.False(disk.IsSnapshotDue(19));
        Assert.True(disk.IsSnapshotDue(20));
        disk.UseSnapshot(WriteSnapshot(disk, 30, 1));
        Assert.False(disk.IsSnapshotDue(49));
        disk.Write(Entries(2, 45, 10, 2000), new HardState(2, 0, 0));
        Assert.False(disk.IsSnapshotDue(48));
        Assert.True(disk.IsSnapshotDue(49));

        using (SnapshotWriteStream writer = disk.BeginSnapshot(Metadata(49, 1)))
        {
            Assert.False(disk.IsSnapshotDue(54));
        }

        Assert.True(disk.IsSnapshotDue(54));
    }

    [Fact]
    public void OpenSnapshot_StaysReadable_WhenANewerTakesItsPlace()
    {
        using RaftDisk disk = Open();
        disk.Write(Entries(1, 1, 10), new HardState(1, 0, 0));
        disk.UseSnapshot(WriteSnapshot(disk, 5, 1, 200_000));
        SnapshotReadStream old = disk.OpenSnapshot()!;

        disk.UseSnapshot(WriteSnapshot(disk, 6, 1));
        while (disk.Maintain()) { }

        Assert.Equal(["0000000000000006-0000000000000001.snap"], Files(".snap"));
        Assert.Equal(Data(1, 5, 200_000), ReadAll(old));
    }

    [Fact]
    public void OpenSnapshot_ByName_FindsACompleteOneBeforeItIsUsed()
    {
        using RaftDisk disk = Open();
        disk.Write(Entries(1, 1, 10), new HardState(1, 0, 0));
        SnapshotMetadata metadata = WriteSnapshot(disk, 5, 1);
        using SnapshotWriteStream unfinished = disk.BeginSnapshot(Metadata(6, 1));

        Assert.Null(disk.OpenSnapshot());
        Assert.Null(disk.OpenSnapshot(Metadata(6, 1)));
        Assert.Equal(Data(1, 5, 100), ReadAll(disk.OpenSnapshot(metadata)!));
    }

    [Fact]
    public void Open_OlderSnapshotIsCorrupt_DeletesIt()
    {
        Options.KeepOldSnapshots = 1;
        using (RaftDisk disk = Open())
        {
            disk.Write(Entries(1, 1, 10), new HardState(1, 0, 10));
            disk.Sync();
            disk.UseSnapshot(WriteSnapshot(disk, 6, 1));
            disk.UseSnapshot(WriteSnapshot(disk, 9, 1));
            while (disk.Maintain()) { }
        }

        string newest = Files(".snap")[1];
        Disk.FlipBit(PathOf(Files(".snap")[0]), 180, 1);

        using RaftDisk reopened = Open(out RaftRecovery found);
        while (reopened.Maintain()) { }

        Assert.Null(found.CorruptSnapshot);
        Assert.Equal([newest], Files(".snap"));
    }

    [Fact]
    public void CorruptSnapshot_IsRejectedByName_OrMadeUpForByAnOlderOne()
    {
        foreach (int keep in (int[])[0, 1])
        {
            Disk = new SimulatedDisk(1);
            Options.KeepOldSnapshots = keep;
            using (RaftDisk disk = Open())
            {
                disk.Write(Entries(1, 1, 1000, 400), new HardState(1, 0, 1000));
                disk.Sync();
                disk.UseSnapshot(WriteSnapshot(disk, 600, 1));
                disk.UseSnapshot(WriteSnapshot(disk, 900, 1));
                while (disk.Maintain()) { }
            }

            string newest = PathOf(Files(".snap")[^1]);
            Disk.FlipBit(newest, 180, 1);
            if (keep == 0)
            {
                LogCorruptedException e = Assert.Throws<LogCorruptedException>(() => Open());
                Assert.Equal(newest, e.File);
                Disk.Delete(newest);
                Assert.Equal(newest, Assert.Throws<LogCorruptedException>(() => Open()).File);
                continue;
            }

            using RaftDisk again = Open(out RaftRecovery found);
            Assert.Equal(newest, found.CorruptSnapshot?.File);
            Assert.Equal(600u, found.State.Snapshot.Index);
            Assert.InRange(found.State.Entries.Span[0].Index, 1u, 601u);
            Assert.Equal(1000u, new RawNode(new RaftOptions { Id = 7, Seed = 1 }, found.State).LastIndex);
            again.Write(Entries(1, 1001, 1), null);
            again.UseSnapshot(WriteSnapshot(again, 1001, 1));
            Assert.Equal(1001u, again.Snapshot.Index);
        }
    }

    [Fact]
    public void MissingLog_WithASnapshotLeft_IsRejected()
    {
        using (RaftDisk disk = Open())
        {
            disk.Write(Entries(1, 1, 10), new HardState(1, 0, 0));
            disk.UseSnapshot(WriteSnapshot(disk, 5, 1));
        }

        Disk.Delete(PathOf("0000000000000001.log"));

        Assert.Contains("log is missing", Assert.Throws<LogCorruptedException>(() => Open()).Message, StringComparison.Ordinal);
    }
}
