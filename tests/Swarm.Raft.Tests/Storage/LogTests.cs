// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Storage;

namespace Swarm.Raft.Tests.Storage;

/// <summary>Tests that entries and the hard state can be written, overwritten and read back.</summary>
public sealed class LogTests : DiskTestBase
{
    [Fact]
    public void New_Directory_IsEmptyAndSaysSo()
    {
        using RaftDisk disk = Open(out RaftRecovery found);

        Assert.True(found.IsNew);
        Assert.Equal(default, found.State.HardState);
        Assert.Equal(0, found.State.Entries.Length);
        Assert.Equal(SnapshotMetadata.None, disk.Snapshot);
        Assert.Equal(["0000000000000001.log", "lock", "log-end"], Disk.List(Home));
    }

    [Fact]
    public void Bootstrap_OnAUsedLog_IsRejected()
    {
        RaftInitialState initial = RaftInitialState.Bootstrap(new ConfChange(ConfChangeType.AddNode, 1));
        using (RaftDisk disk = Open())
        {
            disk.Write(initial.Entries.Span, initial.HardState);
            disk.Write([Entry(2, 2)], new HardState(2, 1, 2));
            disk.Sync();

            Assert.Throws<ArgumentException>(() => disk.Write(initial.Entries.Span, initial.HardState));
        }

        RaftInitialState kept = Recover().State;
        Assert.Equal(new HardState(2, 1, 2), kept.HardState);
        Assert.Equal(2, kept.Entries.Length);
    }

    [Fact]
    public void Append_AndReopen_GivesAllBack()
    {
        LogEntry[] entries = [Entry(1, 1), new LogEntry(1, 2, default), new LogEntry(2, 3, Data(2, 3, 30), EntryType.ConfChangeV2)];
        using (RaftDisk disk = Open())
        {
            disk.Append(
                new Ready
                {
                    Entries = entries,
                    HardState = new HardState(2, 7, 2),
                    MustSync = true,
                }
            );
        }

        RaftRecovery found = Recover();

        Assert.False(found.IsNew);
        Assert.Equal(Me, found.Identity);
        Assert.Equal(new HardState(2, 7, 2), found.State.HardState);
        Assert.Equal(Text(entries), Text(found.State.Entries));
        Assert.Equal(EntryType.ConfChangeV2, found.State.Entries.Span[2].Type);
        Assert.Null(found.TruncatedFile);
    }

    [Fact]
    public void Append_BeforeTheEnd_ReplacesTheSuffix()
    {
        using (RaftDisk disk = Open())
        {
            disk.Write(Entries(1, 1, 10), new HardState(1, 0, 3));
            disk.Write(Entries(2, 5, 2), new HardState(2, 0, 3));
            disk.Sync();
        }

        Assert.Equal(Text((LogEntry[])[.. Entries(1, 1, 4), .. Entries(2, 5, 2)]), Text(Recover().State.Entries));
    }

    [Fact]
    public void Sync_WithNothingWritten_TouchesNoDisk()
    {
        using RaftDisk disk = Open();
        disk.Write(Entries(1, 1, 1), new HardState(1, 0, 0));
        disk.Sync();
        long calls = Disk.Calls;

        disk.Sync();
        disk.Append(new Ready());

        Assert.Equal(calls, Disk.Calls);
    }

    [Fact]
    public void Append_OfABatch_IsOneWriteAndOneFlush_AndThenTheNoteOfItsEnd()
    {
        using RaftDisk disk = Open();
        var calls = new List<DiskOperation>();
        Disk.Fault = (operation, _, _) =>
        {
            calls.Add(operation);
            return 0;
        };

        disk.Write(Entries(1, 1, 20), new HardState(1, 7, 0));
        disk.Write(Entries(1, 21, 20), new HardState(1, 7, 20));
        disk.Sync();

        Assert.Equal([DiskOperation.Write, DiskOperation.Flush, DiskOperation.Write], calls);
        Disk.Fault = null;
    }

    [Fact]
    public void Append_WithoutMustSync_FlushesNothing()
    {
        using RaftDisk disk = Open();
        disk.Append(
            new Ready
            {
                Entries = Entries(1, 1, 1),
                HardState = new HardState(1, 0, 0),
                MustSync = true,
            }
        );
        long calls = Disk.Calls;

        disk.Append(new Ready { HardState = new HardState(1, 0, 1), MustSync = false });

        Assert.Equal(calls, Disk.Calls);
        Assert.Equal(1u, disk.HardState.Commit);
    }

    [Theory]
    [InlineData(3000, 100)]
    [InlineData(200_000, 5)] // Larger than a segment, so the segment grows.
    [InlineData(0, 5000)]
    public void Append_OverManySegments_GivesAllBack(int bytes, int count)
    {
        LogEntry[] entries = Entries(3, 1, count, bytes);
        using (RaftDisk disk = Open())
        {
            disk.Write(entries.AsSpan(0, count / 2), new HardState(3, 1, 0));
            disk.Sync();
            disk.Write(entries.AsSpan(count / 2), null);
            disk.Sync();
            Assert.True(Files(".log").Length > (bytes == 0 ? 0 : 2));
        }

        RaftRecovery found = Recover();

        Assert.Equal(Text(entries), Text(found.State.Entries));
        Assert.All(found.State.Entries.ToArray(), e => Assert.Equal(Data(3, e.Index, bytes), e.Data.ToArray()));
        Assert.Equal(new HardState(3, 1, 0), found.State.HardState);
    }

    [Fact]
    public void Append_OfOneLargeBatch_IsWrittenInChunks()
    {
        LogEntry[] entries = Entries(1, 1, 12, 1024 * 1024);
        Options.SegmentBytes = 32 * 1024 * 1024;
        using (RaftDisk disk = Open())
        {
            disk.Write(entries, new HardState(1, 0, 0));
            disk.Sync();
        }

        Assert.Equal(Text(entries), Text(Recover().State.Entries));
    }

    [Fact]
    public void Reopen_ManyTimes_LeavesTheLogAsItIs()
    {
        for (ulong i = 1; i <= 300; i++)
        {
            using RaftDisk disk = Open(out RaftRecovery found);
            Assert.Equal((int)i - 1, found.State.Entries.Length);
            disk.Write(Entries(1, i, 1, 500), new HardState(i, 0, 0));
            disk.Sync();
        }

        byte[][] before = [.. Files(".log").Select(f => Disk.ReadAll(PathOf(f)))];
        for (int i = 0; i < 3; i++)
        {
            Open().Dispose();
        }

        Assert.Equal(before, Files(".log").Select(f => Disk.ReadAll(PathOf(f))));
        Assert.True(before.Length > 2);
    }

    [Fact]
    public void Maintain_PreparesTheNextSegmentInParts()
    {
        Options.SegmentBytes = 3 * 1024 * 1024;
        using RaftDisk disk = Open();

        Assert.True(disk.Maintain());
        Assert.True(disk.Maintain());
        Assert.False(disk.Maintain());
        Assert.False(disk.Maintain());

        Assert.Contains("next.2.tmp", Disk.List(Home));
        Assert.Equal((2 * 3 * 1024 * 1024) + LogEnd.Size, disk.BytesOnDisk);
        disk.Write(Entries(1, 1, 4, 900 * 1024), new HardState(1, 0, 0));
        disk.Sync();
        Assert.Equal(["0000000000000001.log", "0000000000000002.log"], Files(".log"));
        Assert.Empty(Files(".tmp"));
    }

    [Fact]
    public void Segments_GrowWhileTheLogIsLong_AndShrinkAfterASnapshot()
    {
        Options.SegmentBytesWhenBusy = 1024 * 1024;
        using RaftDisk disk = Open();
        var sizes = new List<long>();
        for (ulong i = 1; disk.BytesOnDisk < 8 * 1024 * 1024; i++)
        {
            disk.Write(Entries(1, i, 1, 10_000), new HardState(1, 0, i));
            disk.Sync();
            while (disk.Maintain()) { }
        }

        sizes.AddRange(Files(".log").Select(f => (long)Disk.ReadAll(PathOf(f)).Length));
        Assert.Equal(sizes.Order(), sizes);
        Assert.Equal((RaftDiskOptions.MinSegmentBytes, 1024 * 1024), (sizes[0], sizes[^1]));

        WriteSnapshot(disk, disk.LastIndex, 1);
        disk.UseSnapshot(Metadata(disk.LastIndex, 1), disk.LastIndex + 1);
        disk.Sync();
        while (disk.Maintain()) { }

        Assert.InRange(disk.BytesOnDisk, 1, 1024 * 1024 + (2 * RaftDiskOptions.MinSegmentBytes));
        Assert.Equal(Disk.Bytes, disk.BytesOnDisk);
    }

    [Fact]
    public void Embedded_EmptyMember_TakesLittleDisk()
    {
        RaftDiskOptions options = RaftDiskOptions.Embedded(Home);
        using RaftDisk disk = RaftDisk.Open(options.With(Disk), Me, out _);
        while (disk.Maintain()) { }

        Assert.InRange(Disk.Bytes, 1, 2 * 1024 * 1024);
        Assert.Equal(Disk.Bytes, disk.BytesOnDisk);
    }

    [Theory]
    [InlineData(3, 1)] // There is a gap before this entry.
    [InlineData(0, 1)] // There is no entry 0.
    public void Write_OfWhatDoesNotFit_IsRejectedAndNothingHappens(ulong first, int count)
    {
        using RaftDisk disk = Open();
        disk.Write(Entries(1, 1, 1), new HardState(1, 0, 1));

        Assert.Throws<ArgumentException>(() => disk.Write(Entries(1, first, count), null));
        Assert.Throws<ArgumentException>(() => disk.Write(new[] { Entry(1, 2), Entry(1, 4) }, null));
        Assert.Throws<ArgumentException>(() => disk.Write(default, new HardState(1, 0, 2)));
        Assert.Throws<ArgumentException>(() => disk.Write(Entries(2, 2, 1), null));

        disk.Write(Entries(1, 2, 1), null);
        disk.Sync();
        Assert.Null(disk.Failure);
        Assert.Equal(2u, disk.LastIndex);
    }

    [Fact]
    public void Open_Twice_IsRejected()
    {
        using RaftDisk disk = Open();

        LogIOException e = Assert.Throws<LogIOException>(() => Open());

        Assert.Equal(DiskOperation.Lock, e.Operation);
        Assert.Contains("/raft/lock", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Open_OfAnothersDirectory_IsRejectedAndUnchanged()
    {
        Open().Dispose();
        byte[] before = Disk.ReadAll(PathOf("0000000000000001.log"));

        LogCorruptedException e = Assert.Throws<LogCorruptedException>(() =>
            RaftDisk.Open(Options.With(Disk), new LogIdentity("c1", 8), out _)
        );

        Assert.Contains("Member = 7", e.Message, StringComparison.Ordinal);
        Assert.Equal(before, Disk.ReadAll(PathOf("0000000000000001.log")));
        Open().Dispose();
    }

    [Fact]
    public void Inspect_ChangesNothing()
    {
        using (RaftDisk disk = Open())
        {
            disk.Write(Entries(1, 1, 5), new HardState(1, 0, 2));
            disk.Sync();
            disk.Write(Entries(1, 6, 100, 400), null);
            disk.Sync();
        }

        Disk.FlipBit(
            PathOf("0000000000000001.log"),
            Disk.ReadAll(PathOf("0000000000000001.log")).AsSpan().LastIndexOfAnyExcept((byte)0) + 100,
            3
        );
        byte[] before = Disk.ReadAll(PathOf("0000000000000001.log"));

        RaftRecovery found = RaftDisk.Inspect(new RaftDiskOptions { Directory = Home, FileSystem = Disk });

        Assert.Equal(105, found.State.Entries.Length);
        Assert.NotNull(found.TruncatedFile);
        Assert.Equal(before, Disk.ReadAll(PathOf("0000000000000001.log")));
        Assert.Throws<LogCorruptedException>(() => RaftDisk.Inspect(new RaftDiskOptions { Directory = "/elsewhere", FileSystem = Disk }));
    }

    [Fact]
    public void Options_OutOfRange_AreRejected()
    {
        Assert.Throws<ArgumentException>(() => RaftDisk.Open(new RaftDiskOptions().With(Disk), Me, out _));
        Options.SegmentBytes = RaftDiskOptions.MinSegmentBytes - 1;
        Assert.Contains("65535", Assert.Throws<ArgumentException>(() => Open()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void RawNode_StartsFromWhatIsRecovered()
    {
        RaftInitialState begin = RaftInitialState.Bootstrap(new ConfChange(ConfChangeType.AddNode, 7));
        using (RaftDisk disk = Open())
        {
            disk.Write(begin.Entries.Span, begin.HardState);
            disk.Sync();
            var node = new RawNode(new RaftOptions { Id = 7, Seed = 1 }, begin);
            Drive(node, disk);
            node.Campaign();
            Drive(node, disk);
            node.Propose("x"u8.ToArray());
            Drive(node, disk);
        }

        RaftRecovery found = Recover();
        var again = new RawNode(new RaftOptions { Id = 7, Seed = 1 }, found.State);

        Assert.Equal(3u, again.LastIndex);
        Assert.Equal(2u, again.Term);
        Assert.Equal("x"u8.ToArray(), found.State.Entries.Span[2].Data.ToArray());
    }

    private static void Drive(RawNode node, RaftDisk disk)
    {
        while (node.HasReady)
        {
            Ready ready = node.TakeReady();
            disk.Append(ready);
            foreach (LogEntry entry in ready.Committed.Span)
            {
                if (entry.Type == EntryType.ConfChange)
                {
                    node.ApplyConfChange(entry);
                }
            }

            node.Advance(ready);
        }
    }
}
