// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Storage;

namespace Swarm.Raft.Tests.Storage;

/// <summary>Tests that everything is encrypted, and that keys can be changed at run time.</summary>
public sealed class CipherTests : DiskTestBase
{
    private static readonly byte[] Secret = [.. "the launch code is 1234"u8];

    [Fact]
    public void Everything_IsEncrypted()
    {
        using (RaftDisk disk = Open(new AesTestCipher(1)))
        {
            disk.Write(new[] { new LogEntry(1, 1, Secret) }, new HardState(1, 0, 1));
            disk.Sync();
            using SnapshotWriteStream writer = disk.BeginSnapshot(Metadata(1, 1));
            writer.Write(Secret);
            writer.Complete();
            disk.UseSnapshot(Metadata(1, 1));
            Assert.Equal([1u], disk.KeysInUse());
        }

        Assert.All(Disk.List(Home), f => Assert.Equal(-1, Disk.ReadAll(PathOf(f)).AsSpan().IndexOf(Secret.AsSpan(0, 8))));
        Assert.Equal(Secret, Recover(new AesTestCipher(1)).State.Entries.Span[0].Data.ToArray());
        using RaftDisk again = Open(new AesTestCipher(1));
        Assert.Equal(Secret, ReadAll(again.OpenSnapshot()!));
    }

    [Fact]
    public void WithoutTheKey_SaysWhichKeyAndWhere_AndChangesNothing()
    {
        Open(new AesTestCipher(5)).Dispose();
        byte[] before = Disk.ReadAll(PathOf("0000000000000001.log"));

        LogKeyException other = Assert.Throws<LogKeyException>(() => Open(new AesTestCipher(6)));
        LogKeyException none = Assert.Throws<LogKeyException>(() => Open());

        Assert.Equal((5u, PathOf("0000000000000001.log")), (other.KeyId, other.File));
        Assert.Equal(5u, none.KeyId);
        Assert.Equal(before, Disk.ReadAll(PathOf("0000000000000001.log")));
        Disk = new SimulatedDisk(1);
        Open().Dispose();
        Assert.Equal(0u, Assert.Throws<LogKeyException>(() => Open(new AesTestCipher(6))).KeyId);
    }

    [Fact]
    public void ARecord_MovedToAnotherPlace_DoesNotOpen()
    {
        using (RaftDisk disk = Open(new AesTestCipher(1)))
        {
            disk.Write(Entries(1, 1, 3), new HardState(1, 0, 0));
            disk.Sync();
        }

        byte[] log = Disk.ReadAll(PathOf("0000000000000001.log"));
        using IBlockFile other = Disk.Create(PathOf("0000000000000002.log"));
        byte[] forged = (byte[])log.Clone();
        uint seed = new FileHeader(FileHeader.Segment, 2, 0).Write(forged);
        var first = RecordHeader.TryRead(forged.AsSpan(FileHeader.Size), out RecordHeader header) ? header : default;
        (header with { Previous = seed }).Write(forged.AsSpan(FileHeader.Size));
        Span<byte> record = forged.AsSpan(FileHeader.Size, RecordHeader.Total(first.Length));
        BitConverter.TryWriteBytes(record, RecordHeader.Sum(record, seed));
        other.WriteAt(0, forged);
        Disk.Delete(PathOf("0000000000000001.log"));

        LogCorruptedException e = Assert.Throws<LogCorruptedException>(() => Open(new AesTestCipher(1)));

        Assert.Contains("cannot be decrypted with key 1", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Rotate_LeavesNothingUnderTheOldKey()
    {
        var cipher = new AesTestCipher(1);
        using (RaftDisk disk = Open(cipher))
        {
            disk.Write(Entries(1, 1, 300, 1000), new HardState(1, 0, 300));
            disk.Sync();
            disk.UseSnapshot(WriteSnapshot(disk, 200, 1));

            cipher.Add(2);
            Assert.False(disk.IsSnapshotDue(300));
            disk.Rotate();
            Assert.Equal([1u, 2u], disk.KeysInUse());
            Assert.False(disk.IsSnapshotDue(299));
            Assert.True(disk.IsSnapshotDue(300));
            disk.Write(Entries(1, 301, 10), null);
            Assert.Equal(301u, disk.UseSnapshot(WriteSnapshot(disk, 305, 1)));
            Assert.False(disk.IsSnapshotDue(305));
            while (disk.Maintain()) { }

            Assert.Equal([2u], disk.KeysInUse());
        }

        cipher.Forget(1);
        using RaftDisk again = Open(out RaftRecovery found, cipher);
        Assert.Equal(305u, found.State.Snapshot.Index);
        Assert.Equal(301u, found.State.Entries.Span[0].Index);
        Assert.Equal([2u], again.KeysInUse());
    }

    [Fact]
    public void Rotate_WithASnapshotBegunBefore_WaitsForTheNext()
    {
        var cipher = new AesTestCipher(1);
        using RaftDisk disk = Open(cipher);
        disk.Write(Entries(1, 1, 10), new HardState(1, 0, 0));
        SnapshotWriteStream writer = disk.BeginSnapshot(Metadata(10, 1));
        cipher.Add(2);
        disk.Rotate();
        writer.Complete();
        writer.Dispose();

        disk.UseSnapshot(writer.Metadata);

        Assert.True(disk.IsSnapshotDue(10));
        Assert.Equal([1u, 2u], disk.KeysInUse());
        disk.UseSnapshot(WriteSnapshot(disk, 10, 1));
        while (disk.Maintain()) { }

        Assert.Equal([2u], disk.KeysInUse());
        Assert.False(disk.IsSnapshotDue(10));
    }

    [Fact]
    public void Rotate_OfAnEmptyLog_NeedsNoSnapshot()
    {
        var cipher = new AesTestCipher(1);
        using RaftDisk disk = Open(cipher);
        disk.Write(default, new HardState(3, 2, 0));
        disk.Sync();
        cipher.Add(2);

        disk.Rotate();
        while (disk.Maintain()) { }

        Assert.Equal([2u], disk.KeysInUse());
        Assert.False(disk.IsSnapshotDue(0));
        disk.Dispose();
        cipher.Forget(1);
        Assert.Equal(new HardState(3, 2, 0), Recover(cipher).State.HardState);
    }

    [Fact]
    public void KeysInUse_NamesAlsoThoseOfSingleRecords_AfterAStart()
    {
        var cipher = new AesTestCipher(1);
        using (RaftDisk disk = Open(cipher))
        {
            disk.Write(Entries(1, 1, 1), new HardState(1, 0, 0));
            cipher.Add(2);
            disk.Write(Entries(1, 2, 1), null);
            disk.Sync();
            cipher.Add(1);
            Assert.Equal([1u, 2u], disk.KeysInUse());
        }

        using RaftDisk again = Open(cipher);
        Assert.Equal([1u, 2u], again.KeysInUse());
    }

    [Fact]
    public void Rotate_CutShortByACrash_IsBegunAgain()
    {
        var cipher = new AesTestCipher(1);
        RaftDisk disk = Open(cipher);
        disk.Write(Entries(1, 1, 10), new HardState(1, 0, 0));
        disk.Sync();
        cipher.Add(2);
        disk.Rotate();
        Disk.CutPower();

        using RaftDisk again = Open(cipher);
        Assert.Equal([1u, 2u], again.KeysInUse());
        again.Rotate();
        again.UseSnapshot(WriteSnapshot(again, 10, 1));
        while (again.Maintain()) { }

        Assert.Equal([2u], again.KeysInUse());
    }

    [Fact]
    public void KeysInUse_OnceAKeyIsGone_NoLossOfPowerBringsItBack()
    {
        for (ulong seed = 1; seed <= 20; seed++)
        {
            Disk = new SimulatedDisk(seed);
            var cipher = new AesTestCipher(1);
            RaftDisk disk = Open(cipher);
            disk.Write(Entries(1, 1, 10), new HardState(1, 0, 10));
            disk.Sync();
            cipher.Add(2);
            disk.Rotate();
            disk.UseSnapshot(WriteSnapshot(disk, 10, 1));
            while (disk.Maintain()) { }

            Assert.Equal([2u], disk.KeysInUse());
            Disk.CutPower();
            cipher.Forget(1);
            Assert.Equal(10u, Recover(cipher).State.Snapshot.Index);
        }
    }

    [Fact]
    public void KeysInUse_CountsASnapshotThatIsBeingWritten()
    {
        var cipher = new AesTestCipher(1);
        using RaftDisk disk = Open(cipher);
        disk.Write(Entries(1, 1, 10), new HardState(1, 0, 10));
        disk.Sync();
        using SnapshotWriteStream arriving = disk.BeginSnapshot(Metadata(20, 2));
        cipher.Add(2);
        disk.Rotate();
        disk.UseSnapshot(WriteSnapshot(disk, 10, 1));
        while (disk.Maintain()) { }

        Assert.Equal([1u, 2u], disk.KeysInUse());
        arriving.Dispose();
        Assert.Equal([2u], disk.KeysInUse());
    }
}
