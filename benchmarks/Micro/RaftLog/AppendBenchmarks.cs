// SPDX-License-Identifier: Apache-2.0
using BenchmarkDotNet.Attributes;
using Swarm.Raft;
using Swarm.Raft.Storage;

namespace Micro.RaftLog;

/// <summary>
/// Measures a durable append: a batch of 512-byte entries plus a hard state, with one write and one fsync. The last row is the lower bound:
/// the same bytes written with raw system calls. SWARM_BENCH_DIR sets the parent of the test directory, and defaults to the system's
/// temporary directory.
/// </summary>
[MemoryDiagnoser]
public class AppendBenchmarks : IDisposable
{
    private const int Bytes = 512;
    private const int SnapshotEvery = 20_000;
    private string _directory = "";
    private RaftDisk? _disk;
    private LogEntry[] _batch = [];
    private byte[] _raw = [];
    private IBlockFile? _floor;
    private long _offset;
    private ulong _last;
    private ulong _snapshot;

    /// <summary>Gets or sets the number of entries per append.</summary>
    [Params(1, 16, 128)]
    public int Batch { get; set; }

    /// <summary>Gets or sets whether records are encrypted, as in a manager.</summary>
    [Params(false, true)]
    public bool Encrypted { get; set; }

    /// <summary>Opens a log with a preallocated segment, and a separate zero-filled file.</summary>
    [GlobalSetup]
    public void Open()
    {
        _directory = Path.Combine(BenchmarkDisk.Root, $"raft-log-{Environment.ProcessId}");
        _disk = RaftDisk.Open(
            new RaftDiskOptions { Directory = _directory, Cipher = LatencyTable.Cipher(Encrypted) },
            new LogIdentity("bench", 1),
            out _
        );
        while (_disk.Maintain()) { }

        _batch = new LogEntry[Batch];
        _raw = new byte[Batch * (Bytes + 16)];
        new Random(1).NextBytes(_raw);
        _floor = IBlockFileSystem.Default.Create(Path.Combine(_directory, "floor"));
        byte[] zeros = new byte[1 << 20];
        for (int i = 0; i < 64; i++)
        {
            _floor.WriteAt((long)i << 20, zeros);
        }

        _floor.Flush();
    }

    /// <summary>Appends to the log while segments are preallocated and deleted, as in production.</summary>
    [Benchmark(Baseline = true)]
    public void Append()
    {
        for (int i = 0; i < _batch.Length; i++)
        {
            _batch[i] = new LogEntry(1, ++_last, _raw.AsMemory(0, Bytes));
        }

        _disk!.Write(_batch, new HardState(1, 1, _last));
        _disk.Sync();
        if (_last - _snapshot >= SnapshotEvery * (ulong)Batch)
        {
            Snapshot();
        }
    }

    /// <summary>Writes the same bytes with raw system calls.</summary>
    [Benchmark]
    public void Floor()
    {
        _offset = _offset + _raw.Length > 64 << 20 ? 0 : _offset;
        _floor!.WriteAt(_offset, _raw);
        _floor.Flush();
        _offset += _raw.Length;
    }

    /// <summary>Deletes all files.</summary>
    [GlobalCleanup]
    public void Dispose()
    {
        _disk?.Dispose();
        _floor?.Dispose();
        Directory.Delete(_directory, recursive: true);
        GC.SuppressFinalize(this);
    }

    private void Snapshot()
    {
        _snapshot = _last;
        var metadata = new SnapshotMetadata(_last, 1, new ConfState([1]));
        using (SnapshotWriteStream writer = _disk!.BeginSnapshot(metadata))
        {
            writer.Complete();
        }

        _disk.UseSnapshot(metadata);
        while (_disk.Maintain()) { }
    }
}
