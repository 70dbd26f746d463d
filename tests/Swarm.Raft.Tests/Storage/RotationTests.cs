// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Storage;

namespace Swarm.Raft.Tests.Storage;

/// <summary>Tests key rotation while a member is using the storage.</summary>
public sealed class RotationTests : DiskTestBase
{
    private readonly Steps _writing = new();
    private readonly Steps _housework = new();
    private int _desired;
    private int _ended;

    [Fact]
    public void BeginRotation_WaitsUntilAllIsCommitted_ThenForASnapshot_ThenForTheRemoval()
    {
        var cipher = new AesTestCipher(1);
        using RaftDisk disk = Open(cipher);
        RaftDiskStorage storage = Storage(disk);
        storage.Write([
            new Ready
            {
                Entries = Entries(1, 1, 10),
                HardState = new HardState(1, 0, 4),
                MustSync = true,
            },
        ]);
        cipher.Add(2);
        storage.BeginRotation();
        _writing.Run();
        Assert.Equal((0, 0), (_desired, _ended));

        storage.Write([new Ready { HardState = new HardState(1, 0, 10) }]);
        Assert.Equal((1, 0), (_desired, _ended));

        // This snapshot doesn't cover enough entries, so another one is requested.
        Take(storage, 9);
        Assert.Equal((2, 0), (_desired, _ended));
        Take(storage, 10);
        Assert.Equal((2, 0), (_desired, _ended));
        _housework.Run();
        _writing.Run();

        Assert.Equal((2, 1), (_desired, _ended));
        Assert.Equal([2u], storage.KeysInUse);
    }

    [Fact]
    public void BeginRotation_EmptyLog_EndsAtOnce()
    {
        var cipher = new AesTestCipher(1);
        using RaftDisk disk = Open(cipher);
        RaftDiskStorage storage = Storage(disk, withMaintenance: false);
        cipher.Add(2);
        storage.BeginRotation();
        _writing.Run();
        Assert.Equal((0, 1), (_desired, _ended));
        Assert.Equal([2u], storage.KeysInUse);
    }

    [Fact]
    public void BeginRotation_DiskFails_TheNextWriteSaysSo()
    {
        using RaftDisk disk = Open(new AesTestCipher(1));
        RaftDiskStorage storage = Storage(disk);
        Disk.FailAt(Disk.Calls + 1, InputOutput);
        storage.BeginRotation();
        _writing.Run();
        Assert.Throws<LogIOException>(() => storage.Write([new Ready { HardState = new HardState(1, 0, 0), MustSync = true }]));
        Assert.Throws<InvalidOperationException>(() => new RaftDiskStorage(disk).BeginRotation());
    }

    private RaftDiskStorage Storage(RaftDisk disk, bool withMaintenance = true)
    {
        var storage = new RaftDiskStorage(disk, withMaintenance ? _housework : null, _writing);
        storage.SnapshotRequired += (_, _) => _desired++;
        storage.RotationCompleted += (_, _) => _ended++;
        return storage;
    }

    private static void Take(RaftDiskStorage storage, ulong index)
    {
        using (IRaftSnapshotWriter writer = storage.CreateSnapshot(Metadata(index, 1)))
        {
            writer.Content.Write("state"u8);
            writer.Commit();
        }

        storage.Compact(index + 1);
    }

    private sealed class Steps : IRaftWorkQueue
    {
        private readonly Queue<Action> _work = new();

        public void Post(Action work) => _work.Enqueue(work);

        internal void Run()
        {
            while (_work.TryDequeue(out Action? work))
            {
                work();
            }
        }
    }
}
