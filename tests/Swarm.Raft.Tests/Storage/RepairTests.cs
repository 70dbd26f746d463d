// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Storage;

namespace Swarm.Raft.Tests.Storage;

/// <summary>Tests that a log with a missing tail fails to open, and that repairing it keeps the old files.</summary>
public sealed class RepairTests : DiskTestBase
{
    public static TheoryData<FileCorruption> Damages => [.. Enum.GetValues<FileCorruption>()];

    [Theory]
    [MemberData(nameof(Damages))]
    public void AnyFile_CorruptedAfterAKill_TheLogIsCompleteOrDoesNotOpen(FileCorruption damage)
    {
        SimulatedDisk earlier = WriteAndKill();
        int rejected = 0;

        for (ulong seed = 0; seed < 200; seed++)
        {
            SimulatedDisk copy = Disk.Copy(seed);
            IReadOnlyList<string> names = copy.List(Home);
            copy.Corrupt(PathOf(names[(int)(seed % (ulong)names.Count)]), damage, earlier);
            try
            {
                RaftInitialState state = RaftDisk.Inspect(new RaftDiskOptions { Directory = Home, FileSystem = copy }).State;
                Assert.Equal((new HardState(2, 9, 100), 101UL), (state.HardState, state.Entries.Span[^1].Index));
            }
            catch (LogCorruptedException e) when (e.CanRepair)
            {
                rejected++;
            }
        }

        Assert.InRange(rejected, 20, 199);
    }

    [Fact]
    public void LastSegment_ShortenedAtAnyLength_DoesNotOpen_AlsoWithoutTheNoteOfItsEnd()
    {
        WriteAndKill();
        Disk.Delete(PathOf("log-end"));
        string last = PathOf(Files(".log")[^1]);

        for (int length = Disk.ReadAll(last).Length - 1; length >= 0; length -= 509)
        {
            Disk.Open(last, writable: true).SetLength(length);
            Assert.Equal(last, Assert.Throws<LogCorruptedException>(() => Open()).File);
        }
    }

    [Theory]
    [InlineData(FileCorruption.Deleted)]
    [InlineData(FileCorruption.Truncated)]
    public void LastSegment_IsOlder_AndTheNoteOfItsEndIsLost_DoesNotOpen(FileCorruption damage)
    {
        using (RaftDisk disk = Open())
        {
            disk.Write(Entries(1, 1, 3, 20), new HardState(1, 7, 0));
            disk.Sync();
        }

        SimulatedDisk earlier = Disk.Copy(seed: 1);
        using (RaftDisk disk = Open())
        {
            disk.Write(Entries(1, 4, 3, 20), null);
            disk.Sync();
        }

        Disk.Corrupt(PathOf(Files(".log")[^1]), FileCorruption.OlderVersion, earlier);
        Disk.Corrupt(PathOf("log-end"), damage, earlier);

        Assert.True(Assert.Throws<LogCorruptedException>(() => Open()).CanRepair);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(6)]
    public void Segment_IsThatOfAnEarlierRepair_DoesNotOpen(int repairs)
    {
        WriteAndKill();
        for (int i = 0; i < repairs; i++)
        {
            RaftDisk.BeginRepair(Options.With(Disk), Me, "a test");
        }

        using (RaftDisk disk = Open())
        {
            disk.Write(Entries(1, 1, 3, 20), new HardState(1, 7, 0));
            disk.Sync();
        }

        SimulatedDisk earlier = Disk.Copy(seed: 1);
        RaftDisk.BeginRepair(Options.With(Disk), Me, "a test");
        Disk.Corrupt(PathOf(Assert.Single(Files(".log"))), FileCorruption.OlderVersion, earlier);

        Assert.True(Assert.Throws<LogCorruptedException>(() => Open()).CanRepair);
    }

    [Fact]
    public void Segment_CannotBeRead_IsRepaired()
    {
        const int InputOutputError = 5;
        WriteAndKill();
        Disk.Fault = static (operation, path, _) =>
            operation == DiskOperation.Read && path.EndsWith(".log", StringComparison.Ordinal) ? InputOutputError : 0;

        RaftDisk.BeginRepair(Options.With(Disk), Me, "a test");

        Disk.Fault = null;
        Assert.Equal(HardState.Repair, RaftDisk.Inspect(new RaftDiskOptions { Directory = Home, FileSystem = Disk }).State.HardState);
    }

    [Fact]
    public void LastSegment_DeletedAfterAPowerFailure_DoesNotOpen()
    {
        WriteAndKill();
        Disk.CutPower();
        string last = PathOf(Files(".log")[^1]);
        Disk.Delete(last);

        Assert.Equal(last, Assert.Throws<LogCorruptedException>(() => Open()).File);
    }

    [Theory]
    [InlineData(FileCorruption.Truncated)]
    [InlineData(FileCorruption.Deleted)]
    public void LostTail_AcceptedOnce_IsReported_AndTheLogOpensFromThenOn(FileCorruption damage)
    {
        WriteAndKill();
        Disk.Corrupt(PathOf(Files(".log")[^1]), damage, Disk);
        Options.AllowLostTail = true;

        RaftRecovery found = Recover();
        Options.AllowLostTail = false;

        Assert.EndsWith("All writes from that point on were lost", Assert.Single(found.DataLossWarnings), StringComparison.Ordinal);
        Assert.Equal(Text(found.State.Entries), Text(Recover().State.Entries));
    }

    [Fact]
    public void BeginRepair_InterruptedAtAnyCall_NeverLeavesALogThatCanVote_AndKeepsAllFiles()
    {
        WriteAndKill();
        Disk.Delete(PathOf(Files(".log")[^1]));
        string[] kept = [.. Files(".snap").Concat(Files(".log")).Order(StringComparer.Ordinal)];

        bool isInterrupted = true;
        for (ulong call = 0; isInterrupted; call++)
        {
            SimulatedDisk copy = Disk.Copy(call);
            copy.FailAt((long)call, InputOutput);
            isInterrupted = Record.Exception(() => RaftDisk.BeginRepair(Options.With(copy), Me, "a test")) is LogIOException;
            copy.FailAt(-1, 0);
            copy.CutPower();
            if (
                Record.Exception(() => RaftDisk.Inspect(new RaftDiskOptions { Directory = Home, FileSystem = copy }))
                is LogCorruptedException { CanRepair: true }
            )
            {
                RaftDisk.BeginRepair(Options.With(copy), Me, "a test");
            }

            RaftRecovery found = RaftDisk.Inspect(new RaftDiskOptions { Directory = Home, FileSystem = copy });
            Assert.Equal((HardState.Repair, 0, false), (found.State.HardState, found.State.Entries.Length, found.IsNew));
            Assert.Equal([.. kept, "log-end", "reason.txt"], copy.List(Home + "old-logs/1"));
        }
    }

    [Fact]
    public void BeginRepair_Often_KeepsTheFirstFourLogsAndTheLastOne()
    {
        string[] paths = [.. Enumerable.Range(1, 7).Select(i => RaftDisk.BeginRepair(Options.With(Disk), Me, $"damage {i}"))];

        Assert.Equal(["1", "2", "3", "4", "5", "5", "5"], paths.Select(Path.GetFileName));
        Assert.Equal("damage 7\n"u8.ToArray(), Disk.ReadAll(Home + "old-logs/5/reason.txt"));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(4)]
    public void BeginRepair_DiskIsTooFullForTheNewLog_FurtherAttemptsKeepTheOldFiles(int earlierRepairs)
    {
        for (int i = 0; i < earlierRepairs; i++)
        {
            RaftDisk.BeginRepair(Options.With(Disk), Me, "earlier");
        }

        Open().Dispose();
        string[] kept = [.. Files(".log")];
        Disk.Fault = static (operation, path, _) =>
            operation == DiskOperation.Write && path.Contains("next.", StringComparison.Ordinal) ? 28 : 0;
        for (int i = 0; i < 7; i++)
        {
            Assert.Throws<LogIOException>(() => RaftDisk.BeginRepair(Options.With(Disk), Me, "a test"));
        }

        Disk.Fault = null;
        string path = RaftDisk.BeginRepair(Options.With(Disk), Me, "a test");

        Assert.Equal($"{earlierRepairs + 1}", Path.GetFileName(path));
        Assert.Equal([.. kept, "log-end", "reason.txt"], Disk.List(path));
    }

    [Fact]
    public void DirectoryOfAnotherMember_IsNoCaseForARepair()
    {
        WriteAndKill();

        LogCorruptedException e = Assert.Throws<LogCorruptedException>(() =>
            RaftDisk.Open(Options.With(Disk), new LogIdentity("c1", 8), out _)
        );

        Assert.Equal(LogProblem.OtherMember, e.Problem);
        Assert.False(e.CanRepair);
    }

    // Returns the disk as it was before the last write.
    private SimulatedDisk WriteAndKill()
    {
        RaftDisk disk = Open();
        disk.Write(Entries(1, 1, 100, 2000), new HardState(1, 0, 100));
        disk.UseSnapshot(WriteSnapshot(disk, 10, 1));
        SimulatedDisk earlier = Disk.Copy(1);
        disk.Write(Entries(2, 101, 1), new HardState(2, 9, 100));
        disk.Sync();
        Disk.KillProcess();
        return earlier;
    }
}
