// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Storage;

namespace Swarm.Raft.Tests.Storage;

/// <summary>Tests that the log stops after an error. Each call fails once with ENOSPC and once with EIO.</summary>
public sealed class DiskFaultTests : DiskTestBase
{
    /// <summary>Exercises every disk operation and reports how far it got.</summary>
    private sealed class Life(DiskFaultTests test)
    {
        internal RaftDisk? Disk { get; private set; }

        internal ulong Durable { get; private set; }

        internal ulong Written { get; private set; }

        internal ulong Snapshot { get; private set; }

        internal void Live()
        {
            Disk = test.Open();
            for (int round = 0; round < 6; round++)
            {
                for (int i = 0; i < 4; i++)
                {
                    ulong first = Written + 1;
                    Written += 10;
                    Disk.Write(Entries(1, first, 10, 900), new HardState(1, 7, Durable));
                    Disk.Sync();
                    Durable = Written;
                }

                while (Disk.Maintain()) { }

                SnapshotMetadata metadata = WriteSnapshot(Disk, Written - 5, 1, 70_000);
                Snapshot = metadata.Index;
                Disk.UseSnapshot(metadata, metadata.Index - 10);
            }

            Disk.Dispose();
            Disk = test.Open();
            Disk.Dispose();
        }
    }

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(NoSpace, true)]
    [InlineData(InputOutput, true)]
    [InlineData(InputOutput, false)]
    public void AnyCallThatFails_StopsTheLog_AndNothingDurableIsLost(int error, bool losesPower)
    {
        new Life(this).Live();
        long calls = Disk.Calls;
        Assert.InRange(calls, 150, 2000);
        int stopped = 0;
        for (long call = 0; call < calls; call++)
        {
            Disk = new SimulatedDisk((ulong)call);
            Disk.FailAt(call, error);
            var life = new Life(this);
            LogIOException? seen = null;
            try
            {
                life.Live();
            }
            catch (LogIOException e)
            {
                seen = e;
                Assert.Equal(error, e.ErrorNumber);
                Assert.Equal(error == NoSpace, e.IsDiskFull);
                Assert.Contains(e.File, e.Message, StringComparison.Ordinal);
                Assert.Contains("/raft", e.File, StringComparison.Ordinal);
            }

            if (life.Disk?.Failure is { } failure)
            {
                stopped++;
                Assert.True(seen is null || seen.Operation == failure.Operation);
                AssertRejectsAll(life.Disk);
            }

            if (losesPower)
            {
                Disk.CutPower();
            }
            else
            {
                life.Disk?.Dispose();
                Disk.KillProcess();
            }

            RaftRecovery found = Recover();
            ulong last = found.State.Entries.Length > 0 ? found.State.Entries.Span[^1].Index : 0;
            Assert.True(
                last >= life.Durable && last <= life.Written,
                $"call {call}: {last} entries, {life.Durable} durable, {life.Written} written"
            );
            Assert.True(found.State.Snapshot.Index <= life.Snapshot);
            Assert.All(found.State.Entries.ToArray(), e => Assert.Equal(Data(1, e.Index, 900), e.Data.ToArray()));
        }

        Assert.True(stopped > calls / 4, $"{stopped} of {calls} calls stopped the log");
    }

    private static void AssertRejectsAll(RaftDisk disk)
    {
        // The disk may already be disposed, in which case its failure property shows that it wasn't closed cleanly.
        Assert.ThrowsAny<Exception>(() => disk.Write(default, new HardState(2, 0, 0)));
        Assert.ThrowsAny<Exception>(disk.Sync);
    }

    [Fact]
    public void SimulatedDisk_PathWithTheSeparatorOfWindows_IsTheSameFile()
    {
        var disk = new SimulatedDisk(seed: 1);
        disk.Create(@"/state\raft\1.log").Dispose();
        disk.SyncDirectory(@"/state\raft");

        disk.CutPower();

        Assert.Equal(["1.log"], disk.List("/state/raft"));
        Assert.Equal(["1.log"], disk.List("/state/raft/"));
    }

    [Fact]
    public void FlushThatFailed_IsNotTriedAgain()
    {
        using RaftDisk disk = Open();
        disk.Write(Entries(1, 1, 1), new HardState(1, 0, 0));
        Disk.Fault = (operation, _, _) => operation == DiskOperation.Flush ? InputOutput : 0;
        LogIOException first = Assert.Throws<LogIOException>(disk.Sync);
        Disk.Fault = null;
        long calls = Disk.Calls;

        LogIOException second = Assert.Throws<LogIOException>(disk.Sync);
        Assert.Throws<LogIOException>(() => disk.Write(Entries(1, 2, 1), null));
        Assert.Throws<LogIOException>(() => disk.Maintain());
        Assert.Throws<LogIOException>(() => disk.BeginSnapshot(Metadata(1, 1)));
        Assert.Throws<LogIOException>(disk.Rotate);

        Assert.Equal((DiskOperation.Flush, "/raft/0000000000000001.log", InputOutput), (first.Operation, first.File, first.ErrorNumber));
        Assert.Same(first, disk.Failure);
        Assert.Same(first, second.InnerException);
        Assert.Contains("this error stopped the log earlier", second.Message, StringComparison.Ordinal);
        Assert.Equal(calls, Disk.Calls);
    }

    [Fact]
    public void FlushThatFailed_ThenARestart_WritesTheDataAgain()
    {
        for (ulong seed = 0; seed < 200; seed++)
        {
            Disk = new SimulatedDisk(seed);
            RaftDisk disk = Open();
            disk.Write(Entries(1, 1, 1, 3000), new HardState(1, 0, 0));
            disk.Sync();
            disk.Write(Entries(1, 2, 1, 3000), null);
            Disk.FailAt(Disk.Calls + 1, InputOutput);
            Assert.Throws<LogIOException>(disk.Sync);

            // The OS cache has all the data and considers it written.
            Disk.KillProcess();
            RaftRecovery found = Recover();
            Assert.Equal(2, found.State.Entries.Length);
            Disk.CutPower();

            Assert.Equal(2, Recover().State.Entries.Length);
        }
    }

    [Fact]
    public void FlushThatFailed_OfAMark_AndAStartBrokenOff_LeaveOneSnapshotOrTheOther()
    {
        for (ulong seed = 0; seed < 40; seed++)
        {
            for (int call = 0; call < 16; call++)
            {
                Disk = new SimulatedDisk(seed);
                RaftDisk disk = Open();
                disk.Write(Entries(1, 1, 10), new HardState(1, 0, 10));
                disk.UseSnapshot(WriteSnapshot(disk, 5, 1));
                var newer = new Ready
                {
                    Snapshot = WriteSnapshot(disk, 50, 2),
                    HardState = new HardState(2, 0, 50),
                    MustSync = true,
                };
                Disk.FailAt(Disk.Calls + 1, InputOutput);
                Assert.Throws<LogIOException>(() => disk.Append(newer));
                Disk.KillProcess();

                // The marker is only in the OS cache. The next startup relies on it, but the power fails before it is durable.
                Disk.FailAt(Disk.Calls + call, InputOutput);
                try
                {
                    Open().Dispose();
                }
                catch (LogIOException) { }

                Disk.FailAt(-1, 0);
                Disk.CutPower();
                Assert.Contains(Recover().State.Snapshot.Index, (ulong[])[5, 50]);
            }
        }
    }

    [Fact]
    public void SnapshotThatCannotBeWritten_LeavesTheLogAlone()
    {
        using RaftDisk disk = Open();
        disk.Write(Entries(1, 1, 10), new HardState(1, 0, 10));
        disk.Sync();
        Disk.Capacity = Disk.Bytes + 100_000;

        Assert.True(Assert.Throws<LogIOException>(() => WriteSnapshot(disk, 5, 1, 300_000)).IsDiskFull);

        Assert.Empty(Files(".tmp"));
        Assert.Null(disk.Failure);
        disk.Write(Entries(1, 11, 1), null);
        disk.Sync();
        disk.UseSnapshot(WriteSnapshot(disk, 6, 1, 1000));
    }

    [Fact]
    public void FullDisk_IsMetWhenASegmentIsMade_NotWhenARecordIsWritten()
    {
        using RaftDisk disk = Open();
        Disk.Capacity = Disk.Bytes;
        for (ulong i = 1; i <= 50; i++)
        {
            disk.Write(Entries(1, i, 1, 1000), new HardState(1, 0, 0));
            disk.Sync();
        }

        LogIOException e = Assert.Throws<LogIOException>(() =>
        {
            for (ulong i = 51; i <= 100; i++)
            {
                disk.Write(Entries(1, i, 1, 1000), null);
                disk.Sync();
            }
        });

        Assert.True(e.IsDiskFull);
        Assert.Equal("/raft/next.2.tmp", e.File);
        Disk.KillProcess();
        Assert.InRange(
            Assert
                .Throws<LogIOException>(() =>
                {
                    RaftDisk again = Open(out RaftRecovery found);
                    Assert.InRange(found.State.Entries.Length, 50, 100);
                    again.Write(Entries(1, (ulong)found.State.Entries.Length + 1, 60, 1000), null);
                })
                .ErrorNumber,
            NoSpace,
            NoSpace
        );
    }

    [Fact]
    public void CipherThatFails_StopsTheLog()
    {
        var cipher = new AesTestCipher(1);
        using RaftDisk disk = Open(new FailingCipher(cipher));
        disk.Write(Entries(1, 1, 1), new HardState(1, 0, 0));
        FailingCipher.Fails = true;

        Assert.Equal(DiskOperation.Encrypt, Assert.Throws<LogIOException>(() => disk.Write(Entries(1, 2, 1), null)).Operation);

        FailingCipher.Fails = false;
        Assert.Throws<LogIOException>(() => disk.Write(Entries(1, 2, 1), null));
    }

    private sealed class FailingCipher(ILogCipher inner) : ILogCipher
    {
        [ThreadStatic]
        internal static bool Fails;

        public int Overhead => inner.Overhead;

        public bool HasKey(uint keyId) => inner.HasKey(keyId);

        public void Decrypt(uint keyId, Span<byte> text, ReadOnlySpan<byte> associated) => inner.Decrypt(keyId, text, associated);

        public uint Encrypt(Span<byte> text, ReadOnlySpan<byte> associated) =>
            Fails ? throw new System.Security.Cryptography.CryptographicException("no key") : inner.Encrypt(text, associated);
    }
}
