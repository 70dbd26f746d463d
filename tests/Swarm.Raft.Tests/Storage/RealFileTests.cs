// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Swarm.Raft.Storage;

namespace Swarm.Raft.Tests.Storage;

/// <summary>Tests the log on a real disk. Runs in isolation because it measures the memory of the whole process.</summary>
[Collection(nameof(RealFileTests))]
[CollectionDefinition(nameof(RealFileTests), DisableParallelization = true)]
public sealed class RealFileTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-raft-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    private RaftDiskOptions Options(int segmentBytes = RaftDiskOptions.MinSegmentBytes) =>
        new() { Directory = Path.Combine(_directory, "a", "raft"), SegmentBytes = segmentBytes };

    [Fact]
    public void Log_AndSnapshots_OnRealFiles()
    {
        RaftDiskOptions options = Options();
        using (
            RaftDisk disk = RaftDisk.Open(
                options.With(IBlockFileSystem.Default, new AesTestCipher(1)),
                DiskTestBase.Me,
                out RaftRecovery found
            )
        )
        {
            Assert.True(found.IsNew);
            disk.Write(DiskTestBase.Entries(1, 1, 300, 1000), new HardState(1, 7, 300));
            disk.Sync();
            disk.UseSnapshot(DiskTestBase.WriteSnapshot(disk, 250, 1, 500_000), 240);
            using SnapshotReadStream held = disk.OpenSnapshot()!;
            disk.UseSnapshot(DiskTestBase.WriteSnapshot(disk, 260, 1, 500_000), 251);
            while (disk.Maintain()) { }

            Assert.Equal(DiskTestBase.Data(1, 250, 500_000), DiskTestBase.ReadAll(held));
            Assert.Throws<LogIOException>(() =>
                RaftDisk.Open(options.With(IBlockFileSystem.Default, new AesTestCipher(1)), DiskTestBase.Me, out _)
            );
            Assert.Equal(disk.BytesOnDisk, Directory.GetFiles(options.Directory).Sum(f => new FileInfo(f).Length));
        }

        using RaftDisk again = RaftDisk.Open(
            options.With(IBlockFileSystem.Default, new AesTestCipher(1)),
            DiskTestBase.Me,
            out RaftRecovery recovered
        );
        Assert.Equal(50, recovered.State.Entries.Length);
        Assert.Equal(DiskTestBase.Data(1, 260, 500_000), DiskTestBase.ReadAll(again.OpenSnapshot()!));
        Assert.True(TestFilePermissions.IsPrivate(options.Directory));
        foreach (string file in Directory.GetFiles(options.Directory))
        {
            Assert.True(TestFilePermissions.IsPrivate(file));
        }
    }

    [Fact]
    [Needs(TestMachine.Linux)]
    public void Errors_CarryTheSystemsNumberAndWords()
    {
        IBlockFileSystem files = IBlockFileSystem.Default;
        using IBlockFile full = files.Open("/dev/full", writable: true);

        LogIOException write = Assert.Throws<LogIOException>(() => full.WriteAt(0, new byte[512]));
        LogIOException flush = Assert.Throws<LogIOException>(full.Flush);
        LogIOException missing = Assert.Throws<LogIOException>(() => files.Open(Path.Combine(_directory, "none"), writable: false));
        LogIOException directory = Assert.Throws<LogIOException>(() => files.SyncDirectory(Path.Combine(_directory, "none")));
        LogIOException rename = Assert.Throws<LogIOException>(() =>
            files.Rename(Path.Combine(_directory, "none"), Path.Combine(_directory, "x"))
        );

        Assert.True(write.IsDiskFull);
        Assert.Equal((DiskOperation.Write, "/dev/full"), (write.Operation, write.File));
        Assert.Contains("No space left on device", write.Message, StringComparison.Ordinal);
        Assert.Equal((22, 2, 2, 2), (flush.ErrorNumber, missing.ErrorNumber, directory.ErrorNumber, rename.ErrorNumber));
        Assert.Empty(files.List(Path.Combine(_directory, "none")));
        files.Delete(Path.Combine(_directory, "none"));
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public void KilledWriter_LosesNothingThatItReported()
    {
        ulong reported = 0;
        for (int round = 0; round < 4; round++)
        {
            RaftDiskOptions options = Options();
            using Process writer = Start(options.Directory);
            try
            {
                // The child process reports each durable entry, and is eventually killed while it writes more.
                for (int i = 0; i < 200 + (round * 137); i++)
                {
                    string? line = writer.StandardOutput.ReadLine();
                    Assert.True(line is not null, $"the writer ended: {(line is null ? writer.StandardError.ReadToEnd() : "")}");
                    reported = ulong.Parse(line!, null);
                }
            }
            finally
            {
                writer.Kill();
            }

            string rest = writer.StandardOutput.ReadToEnd();
            string[] lines = rest.Split('\n', StringSplitOptions.RemoveEmptyEntries);
            reported = lines.Length > 0 && rest.EndsWith('\n') ? ulong.Parse(lines[^1], null) : reported;
            writer.WaitForExit();

            using RaftDisk disk = RaftDisk.Open(options, DiskTestBase.Me, out RaftRecovery found);
            ulong last = Math.Max(found.State.Snapshot.Index, found.State.Entries.Length > 0 ? found.State.Entries.Span[^1].Index : 0);
            Assert.InRange(last, reported, reported + 2000);
            Assert.True(found.State.Snapshot.Index > 0);
            Assert.All(found.State.Entries.ToArray(), e =>
                Assert.Equal(DiskTestBase.Data(1, e.Index, ChildWriter.Bytes), e.Data.ToArray())
            );
            Assert.Equal(
                DiskTestBase.Data(1, found.State.Snapshot.Index, ChildWriter.SnapshotBytes),
                DiskTestBase.ReadAll(disk.OpenSnapshot()!)
            );
        }
    }

    [Fact]
    [Level(TestLevel.Long)]
    public void Copy_DuringWrites_IsACompleteLog()
    {
        RaftDiskOptions options = Options(1024 * 1024);
        using RaftDisk disk = RaftDisk.Open(options, DiskTestBase.Me, out _);
        string copy = Path.Combine(_directory, "copy");
        for (ulong i = 1; i <= 40; i++)
        {
            disk.Write(DiskTestBase.Entries(1, ((i - 1) * 5) + 1, 5, 300), new HardState(1, 0, 0));
            disk.Sync();
            if (i % 8 == 0)
            {
                _ = Directory.CreateDirectory(copy);
                string[] files = [Path.Combine(options.Directory, FileNames.End), .. Directory.GetFiles(options.Directory, "*.log")];
                foreach (string file in files)
                {
                    File.Copy(file, Path.Combine(copy, Path.GetFileName(file)));
                }

                Assert.Equal((int)i * 5, RaftDisk.Inspect(new RaftDiskOptions { Directory = copy }).State.Entries.Length);
                Directory.Delete(copy, recursive: true);
            }
        }
    }

    [Fact]
    public void Append_InSteadyState_AllocatesNothing()
    {
        using RaftDisk disk = RaftDisk.Open(Options(16 * 1024 * 1024), DiskTestBase.Me, out _);
        LogEntry[] entries = DiskTestBase.Entries(1, 1, 6000, 512);
        void Append(int from, int to, int batch)
        {
            for (int i = from; i < to; i += batch)
            {
                disk.Append(
                    new Ready
                    {
                        Entries = entries.AsMemory(i, batch),
                        HardState = new HardState(1, 7, (ulong)i),
                        MustSync = true,
                    }
                );
            }
        }

        // Warm up, so that the buffers reach their final size.
        Append(0, 600, 1);
        Append(600, 3600, 60);
        disk.UseSnapshot(DiskTestBase.WriteSnapshot(disk, 3600, 1));
        long before = GC.GetAllocatedBytesForCurrentThread();
        Append(3600, 4200, 1);
        Append(4200, 6000, 60);

        // Allow less than one byte per entry, because the runtime itself occasionally allocates.
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 600);
    }

    [Fact]
    [Level(TestLevel.Long)]
    public void LargeEntries_WithSnapshots_LeaveMemoryAndDiskFlat()
    {
        RaftDiskOptions options = Options(8 * 1024 * 1024);
        options.SnapshotBytes = 16 * 1024 * 1024;
        options.KeepBytes = 4 * 1024 * 1024;
        using RaftDisk disk = RaftDisk.Open(options, DiskTestBase.Me, out _);
        byte[] data = DiskTestBase.Data(1, 1, 1024 * 1024);
        long disked = 0;
        long memory = 0;
        for (ulong i = 1; i <= 200; i++)
        {
            disk.Write([new LogEntry(1, i, data)], new HardState(1, 0, i));
            disk.Sync();
            if (disk.IsSnapshotDue(i))
            {
                disk.UseSnapshot(DiskTestBase.WriteSnapshot(disk, i, 1, 1_000_000));
            }

            while (disk.Maintain()) { }

            disked = Math.Max(disked, disk.BytesOnDisk);
            memory = i is 100 or 200 ? GC.GetTotalMemory(forceFullCollection: true) - memory : memory;
        }

        // The disk holds the entries between two snapshots, the retained entries, a partial segment, a preallocated segment, and the
        // snapshots.
        Assert.InRange(disked, 16 << 20, 46 << 20);
        Assert.InRange(memory, -16 << 20, 4 << 20);
    }

    [Fact]
    [Level(TestLevel.Long)]
    public async Task SnapshotsAndMaintenance_OnOtherThreads_DisturbNothing()
    {
        RaftDiskOptions options = Options(256 * 1024);
        ulong durable = 0;
        int snapshots = 0;
        using (RaftDisk disk = RaftDisk.Open(options, DiskTestBase.Me, out _))
        {
            using var done = new CancellationTokenSource();
            Task maintenance = Task.Run(() =>
            {
                while (!done.IsCancellationRequested)
                {
                    disk.Maintain();
                }
            });
            Task? taking = null;
            SnapshotMetadata? taken = null;
            while (snapshots < 8)
            {
                disk.Write(DiskTestBase.Entries(1, durable + 1, 8, 400), new HardState(1, 7, durable));
                disk.Sync();
                durable += 8;
                if (taking is null)
                {
                    taken = DiskTestBase.Metadata(durable, 1);
                    SnapshotMetadata now = taken;
                    taking = Task.Run(() => DiskTestBase.WriteSnapshot(disk, now.Index, 1, 3_000_000));
                }
                else if (taking.IsCompleted)
                {
                    await taking;
                    disk.UseSnapshot(taken!, taken!.Index - 3);
                    using SnapshotReadStream read = disk.OpenSnapshot()!;
                    Assert.Equal(taken.Index, read.Metadata.Index);
                    taking = null;
                    snapshots++;
                }
            }

            await done.CancelAsync();
            await maintenance;
        }

        using RaftDisk again = RaftDisk.Open(options, DiskTestBase.Me, out RaftRecovery found);
        Assert.Equal(durable, found.State.Entries.Span[^1].Index);
        Assert.Equal(DiskTestBase.Data(1, found.State.Snapshot.Index, 3_000_000), DiskTestBase.ReadAll(again.OpenSnapshot()!));
    }

    private static Process Start(string directory)
    {
        var start = new ProcessStartInfo(Environment.ProcessPath!) { RedirectStandardOutput = true, RedirectStandardError = true };
        if (Path.GetFileNameWithoutExtension(Environment.ProcessPath) == "dotnet")
        {
            start.ArgumentList.Add(typeof(RealFileTests).Assembly.Location);
        }

        start.Environment[ChildWriter.Variable] = directory;
        return Process.Start(start)!;
    }
}
