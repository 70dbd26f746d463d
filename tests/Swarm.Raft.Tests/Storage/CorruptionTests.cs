// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Internal;
using Swarm.Raft.Storage;

namespace Swarm.Raft.Tests.Storage;

/// <summary>Tests that a torn tail is truncated, and that corruption in durable data causes an error that gives the position.</summary>
public sealed class CorruptionTests : DiskTestBase
{
    private const string First = "/raft/0000000000000001.log";
    private const string Second = "/raft/0000000000000002.log";

    /// <summary>
    /// Creates two segments of small, durable batches. The last segment is either closed cleanly or cut off by a power failure.
    /// </summary>
    private RaftRecovery[] SmallLog(bool closed, ILogCipher? cipher)
    {
        // The expected recovery after each step.
        var states = new List<RaftRecovery>();
        RaftDisk disk = Open(cipher);
        for (ulong i = 1; i <= 8; i++)
        {
            disk.Write(Entries(1, (i * 3) - 2, 3, 20), new HardState(1, 7, (i * 3) - 3));
            disk.Sync();
            if (i == 3)
            {
                disk.UseSnapshot(WriteSnapshot(disk, 4, 1), 1);
            }

            if (i == 5)
            {
                disk.Rotate();
            }

            RaftDisk.Open(Options.With(Disk.Copy(1), cipher), Me, out RaftRecovery found).Dispose();
            states.Add(found);
        }

        if (closed)
        {
            disk.Dispose();
        }
        else
        {
            Disk.KillProcess();
            LoseEnd();
        }

        return [.. states];
    }

    // A power failure can leave a stale end-of-log marker. This writes the earliest possible one.
    private void LoseEnd()
    {
        using IBlockFile file = Disk.Open(PathOf("log-end"), writable: true);
        file.WriteAt(0, [.. new byte[20], .. BitConverter.GetBytes(Crc32C.Append(Crc32C.Start, new byte[20]))]);
    }

    private static string Summary(RaftRecovery found) => $"{found.State.HardState} {found.State.Snapshot} {Text(found.State.Entries)}";

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public void EverySingleByte_Corrupt_IsCutAsTailOrRejectedByName(bool closed, bool isSealed)
    {
        AesTestCipher? cipher = isSealed ? new AesTestCipher(1) : null;
        string[] states = [.. SmallLog(closed, cipher).Select(Summary)];
        Assert.Equal(["0000000000000001.log", "0000000000000002.log"], Files(".log"));
        int cuts = 0,
            rejected = 0,
            harmless = 0;
        foreach (string file in (string[])[First, Second])
        {
            byte[] bytes = Disk.ReadAll(file);
            int records = (bytes.AsSpan().LastIndexOfAnyExcept((byte)0) + 8) & ~7;
            IEnumerable<int> behind = Enumerable.Range(1, 40).Select(i => records + 64 + (i * 1500) + i).Where(p => p < bytes.Length);
            int[] places = [.. Enumerable.Range(0, records + 64), .. behind];
            foreach (int place in places)
            {
                SimulatedDisk copy = Disk.Copy(1);
                copy.FlipBit(file, place, place % 8);
                RaftRecovery found;
                try
                {
                    RaftDisk.Open(Options.With(copy, cipher), Me, out found).Dispose();
                }
                catch (LogCorruptedException e)
                {
                    rejected++;
                    Assert.Equal(file, e.File);
                    Assert.InRange(e.Offset, 0, place);
                    Assert.Contains(file, e.Message, StringComparison.Ordinal);
                    Assert.Contains("add it again", e.Message, StringComparison.Ordinal);
                    Assert.True(place < records, $"byte {place} of {file} is after all records, but: {e.Message}");
                    continue;
                }

                string summary = Summary(found);
                harmless += summary == states[^1] ? 1 : 0;
                cuts += summary == states[^2] ? 1 : 0;
                bool isLastBatchCut = !closed && summary == states[^2] && file == Second;
                bool isOnlyEndCut = closed && found.TruncatedFile == file;
                Assert.True(
                    summary == states[^1] ? place >= records || isOnlyEndCut || file == First : isLastBatchCut,
                    $"byte {place} of {file} ({records} in use): {summary}"
                );
            }
        }

        Assert.True(
            rejected > 700 && harmless > 100 && (closed ? cuts == 0 : cuts > 50),
            $"{rejected} rejected, {harmless} harmless, {cuts} truncated"
        );
    }

    [Fact]
    public void EverySingleByte_OfASnapshot_IsRejectedByName()
    {
        using (RaftDisk disk = Open())
        {
            disk.Write(Entries(1, 1, 10), new HardState(1, 0, 10));
            disk.UseSnapshot(WriteSnapshot(disk, 9, 1, 700));
        }

        string file = PathOf(Files(".snap").Single());
        int length = Disk.ReadAll(file).Length;
        Assert.InRange(length, 700, 1200);
        for (int place = 0; place < length; place++)
        {
            SimulatedDisk copy = Disk.Copy(1);
            copy.FlipBit(file, place, place % 8);

            LogCorruptedException e = Assert.Throws<LogCorruptedException>(() => RaftDisk.Open(Options.With(copy), Me, out _));

            Assert.Equal(file, e.File);
            Assert.InRange(e.Offset, 0, place);
        }
    }

    [Fact]
    public void Snapshot_CorruptedAfterTheStart_IsNoticedBeforeAnyOfItIsGiven()
    {
        using RaftDisk disk = Open();
        disk.Write(Entries(1, 1, 10), new HardState(1, 0, 10));
        disk.UseSnapshot(WriteSnapshot(disk, 9, 1, 200_000));
        string file = PathOf(Files(".snap").Single());
        Disk.FlipBit(file, 150_000, 0);
        using SnapshotReadStream read = disk.OpenSnapshot()!;
        byte[] chunk = new byte[1024];
        int good = 0;

        LogCorruptedException e = Assert.Throws<LogCorruptedException>(() =>
        {
            for (int n; (n = read.Read(chunk)) > 0; good += n)
            {
                Assert.Equal(Data(1, 9, 200_000).AsSpan(good, n).ToArray(), chunk.AsSpan(0, n).ToArray());
            }
        });

        Assert.Equal(2 * 64 * 1024, good);
        Assert.Equal(file, e.File);
    }

    [Fact]
    public void Snapshot_CutShort_IsRejected()
    {
        using (RaftDisk disk = Open())
        {
            disk.Write(Entries(1, 1, 10), new HardState(1, 0, 10));
            disk.UseSnapshot(WriteSnapshot(disk, 9, 1, 200_000));
        }

        string file = PathOf(Files(".snap").Single());
        int length = Disk.ReadAll(file).Length;
        foreach (int cut in (int[])[0, 20, 40, 70_000, length - 40, length - 1])
        {
            SimulatedDisk copy = Disk.Copy(1);
            copy.Open(file, true).SetLength(cut);
            Assert.Equal(file, Assert.Throws<LogCorruptedException>(() => RaftDisk.Open(Options.With(copy), Me, out _)).File);
        }

        SimulatedDisk longer = Disk.Copy(1);
        longer.Open(file, true).SetLength(length + 8);
        Assert.Equal(file, Assert.Throws<LogCorruptedException>(() => RaftDisk.Open(Options.With(longer), Me, out _)).File);
    }

    [Fact]
    public void MissingSegment_IsRejectedByName()
    {
        using (RaftDisk disk = Open())
        {
            disk.Write(Entries(1, 1, 200, 2000), new HardState(1, 0, 200));
            disk.Sync();
        }

        string[] files = Files(".log");
        Assert.True(files.Length > 4);
        foreach (int missing in (int[])[0, 2])
        {
            SimulatedDisk copy = Disk.Copy(1);
            copy.Delete(PathOf(files[missing]));

            LogCorruptedException e = Assert.Throws<LogCorruptedException>(() => RaftDisk.Open(Options.With(copy), Me, out _));

            Assert.Equal(PathOf(files[missing]), e.File);
            Assert.Contains("missing", e.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Segments_OutOfOrderOrFromElsewhere_AreRejected()
    {
        using (RaftDisk disk = Open())
        {
            disk.Write(Entries(1, 1, 100, 2000), new HardState(1, 0, 0));
            disk.Sync();
        }

        SimulatedDisk swapped = Disk.Copy(1);
        swapped.Rename(First, "/raft/x");
        swapped.Rename(Second, First);
        swapped.Rename("/raft/x", Second);
        Assert.Equal(First, Assert.Throws<LogCorruptedException>(() => RaftDisk.Open(Options.With(swapped), Me, out _)).File);

        var other = new SimulatedDisk(1);
        using (RaftDisk disk = RaftDisk.Open(Options.With(other), Me, out _))
        {
            disk.Write(Entries(2, 1, 100, 1999), new HardState(2, 0, 0));
            disk.Sync();
        }

        byte[] foreign = other.ReadAll(Second);
        SimulatedDisk mixed = Disk.Copy(1);
        mixed.Create(Second).WriteAt(0, foreign);
        Assert.Equal(First, Assert.Throws<LogCorruptedException>(() => RaftDisk.Open(Options.With(mixed), Me, out _)).File);
    }

    [Fact]
    public void TornTail_IsCut_AndNeverComesBack()
    {
        RaftDisk disk = Open();
        disk.Write(Entries(1, 1, 3), new HardState(1, 0, 0));
        disk.Sync();
        long end = Disk.ReadAll(First).AsSpan().LastIndexOfAnyExcept((byte)0) + 1;

        // Two records are in flight, and one sector of the first is lost.
        disk.Write(Entries(1, 4, 1, 2000), null);
        disk.Write(Entries(1, 5, 1, 2000), null);
        disk.Sync();
        Disk.KillProcess();
        LoseEnd();
        using (IBlockFile file = Disk.Open(First, true))
        {
            file.WriteAt((end / 512 * 512) + 512, new byte[512]);
        }

        using (RaftDisk again = Open(out RaftRecovery found))
        {
            Assert.Equal(First, found.TruncatedFile);
            Assert.InRange(found.TruncatedOffset, end, end + 7);
            Assert.InRange(found.TruncatedBytes, 4000, 4200);
            string loss = Assert.Single(found.DataLossWarnings);
            Assert.StartsWith(
                $"{First}: the last {found.TruncatedBytes} bytes (2 entries) were incomplete",
                loss,
                StringComparison.Ordinal
            );
            Assert.Equal(3, found.State.Entries.Length);
            Assert.Equal(-1, Disk.ReadAll(First).AsSpan((int)found.TruncatedOffset).IndexOfAnyExcept((byte)0));

            // Rewrite the same record at the same position. The stale record after it must not become valid again.
            again.Write(Entries(1, 4, 1, 2000), null);
            again.Sync();
            Disk.KillProcess();
        }

        Assert.Equal(4, Recover().State.Entries.Length);
    }

    [Fact]
    public void Record_InThePlaceOfAnotherOfTheSameFile_IsCorruption()
    {
        using (RaftDisk disk = Open())
        {
            for (ulong i = 1; i <= 4; i++)
            {
                disk.Write(Entries(1, i, 1), new HardState(1, 0, 0));
                disk.Sync();
            }
        }

        // Simulate a lost write to a previously written position. All records are the same size, and the last one closes the log.
        byte[] bytes = Disk.ReadAll(First);
        int size = RecordHeader.Total(BatchCodec.FixedSize(true) + BatchCodec.EntryOverhead + 10);
        int end = ((bytes.AsSpan().LastIndexOfAnyExcept((byte)0) + 8) & ~7) - RecordHeader.Size;
        Disk.Open(First, true).WriteAt(end - (2 * size), bytes.AsSpan(end - (3 * size), size));

        LogCorruptedException e = Assert.Throws<LogCorruptedException>(() => Open());

        Assert.Equal((First, (long)end - (2 * size)), (e.File, e.Offset));
    }

    [Fact]
    public void LaterVersion_IsRejectedWithAWordOnWhatToDo()
    {
        Open().Dispose();
        byte[] header = Disk.ReadAll(First)[..FileHeader.Size];
        header[8] = 2;
        BitConverter.TryWriteBytes(header.AsSpan(28), Crc32C.Append(Crc32C.Start, header.AsSpan(0, 28)));
        Disk.Open(First, true).WriteAt(0, header);

        LogCorruptedException e = Assert.Throws<LogCorruptedException>(() => Open());

        Assert.Contains("format version is 2", e.Message, StringComparison.Ordinal);
        Assert.Equal(LogProblem.UnsupportedVersion, e.Problem);
        Assert.Contains("newer version", e.Message, StringComparison.Ordinal);
    }
}
