// SPDX-License-Identifier: Apache-2.0
using BenchmarkDotNet.Attributes;
using Swarm.Raft;
using Swarm.Raft.Storage;

namespace Micro.RaftLog;

/// <summary>
/// Measures startup with a 64 MiB log, which is read, verified and decoded into entries. The files are in the page cache.
/// </summary>
[MemoryDiagnoser]
public class RecoveryBenchmarks : IDisposable
{
    private string _directory = "";

    /// <summary>Gets or sets the size of one entry in bytes.</summary>
    [Params(512, 64 * 1024)]
    public int Bytes { get; set; }

    /// <summary>Writes the log, in batches of 16 entries.</summary>
    [GlobalSetup]
    public void Write()
    {
        _directory = Path.Combine(BenchmarkDisk.Root, $"raft-recovery-{Environment.ProcessId}");
        using RaftDisk disk = Open(out _);
        byte[] data = new byte[Bytes];
        new Random(1).NextBytes(data);
        var batch = new LogEntry[16];
        for (ulong last = 0; last * (ulong)(Bytes + 16) < 64 << 20; )
        {
            for (int i = 0; i < batch.Length; i++)
            {
                batch[i] = new LogEntry(1, ++last, data);
            }

            disk.Write(batch, new HardState(1, 1, last));
        }

        disk.Sync();
    }

    /// <summary>Reads the log.</summary>
    /// <returns>The number of entries.</returns>
    [Benchmark]
    public int Recover()
    {
        using RaftDisk disk = Open(out RaftRecovery found);
        return found.State.Entries.Length;
    }

    /// <summary>Deletes all files.</summary>
    [GlobalCleanup]
    public void Dispose()
    {
        Directory.Delete(_directory, recursive: true);
        GC.SuppressFinalize(this);
    }

    private RaftDisk Open(out RaftRecovery found) =>
        RaftDisk.Open(new RaftDiskOptions { Directory = _directory }, new LogIdentity("bench", 1), out found);
}
