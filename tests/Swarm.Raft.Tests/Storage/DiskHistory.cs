// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Storage;

namespace Swarm.Raft.Tests.Storage;

/// <summary>Runs one seeded random history against a member's disk.</summary>
internal sealed class DiskHistory
{
    private readonly SplitMix _random;
    private readonly SimulatedDisk _files;
    private readonly LogModel _model = new();
    private readonly RaftDiskOptions _options;
    private readonly AesTestCipher? _cipher;
    private RaftDisk? _disk;
    private ulong _term = 1;
    private uint _key = 1;
    private ulong _rotateAt = ulong.MaxValue;

    internal DiskHistory(ulong seed)
    {
        _random = new SplitMix(seed);
        _files = new SimulatedDisk(seed + 1);
        _cipher = _random.Next(3) == 0 ? new AesTestCipher(1) : null;
        _options = new RaftDiskOptions
        {
            Directory = DiskTestBase.Home,
            SegmentBytes = RaftDiskOptions.MinSegmentBytes,
            KeepEntries = _random.Next(2) * _random.Next(50),
            KeepOldSnapshots = _random.Next(3),
        };
    }

    internal int Crashes { get; private set; }

    internal int Starts { get; private set; }

    internal int Cuts { get; private set; }

    internal int Faults { get; private set; }

    internal int Rolled { get; private set; }

    internal void Run(int steps)
    {
        for (int i = 0; i < steps; i++)
        {
            if (_random.Next(6) == 0)
            {
                _files.FailAt(_files.Calls + _random.Next(15), _random.Next(2) == 0 ? DiskTestBase.NoSpace : DiskTestBase.InputOutput);
            }

            try
            {
                Step();
            }
            catch (LogIOException)
            {
                Faults++;
                CheckStopped();
                Crash();
            }
        }

        _files.FailAt(-1, 0);
        Crash();
        Start();
        _disk!.Dispose();
        Start();
        _disk!.Dispose();
    }

    private void Step()
    {
        if (_disk is null)
        {
            Start();
            return;
        }

        switch (_random.Next(20))
        {
            case < 8:
                Append();
                break;
            case < 11:
                Sync();
                break;
            case < 12:
                _disk.Maintain();
                break;
            case < 14:
                TakeSnapshot();
                break;
            case < 15:
                Install();
                break;
            case < 16:
                Rotate();
                break;
            case < 17:
                Reopen();
                break;
            case < 18:
                Crash();
                break;
            default:
                AppendMuch();
                break;
        }
    }

    private void Start()
    {
        _disk = RaftDisk.Open(_options.With(_files, _cipher), DiskTestBase.Me, out RaftRecovery recovered);
        Starts++;
        _rotateAt = ulong.MaxValue;
        Cuts += recovered.TruncatedFile is null ? 0 : 1;
        _model.Recovered(recovered.State);
        _ = new RawNode(new RaftOptions { Id = 7, Seed = 1 }, recovered.State);
        CheckSnapshot(recovered.State.Snapshot);
    }

    private void CheckSnapshot(SnapshotMetadata snapshot)
    {
        using SnapshotReadStream? read = _disk!.OpenSnapshot();
        Assert.Equal(snapshot.Index, read?.Metadata.Index ?? 0);
        if (read is not null)
        {
            Assert.Equal(Contents(snapshot.Index, snapshot.Term), DiskTestBase.ReadAll(read));
        }
    }

    private void Append() => Write(1 + _random.Next(5), _random.Next(3000));

    private void AppendMuch()
    {
        int number = _random.Next(3);
        Write(number == 0 ? 1 : 40, number == 0 ? 80_000 : 1500);
    }

    private void Write(int count, int bytes)
    {
        LogModel.State last = _model.Last;
        ulong floor = Math.Max(last.Hard.Commit, last.Snapshot);
        ulong end = last.LastIndex;
        ulong first = _random.Next(4) == 0 ? floor + 1 + (ulong)_random.Next((int)(end - floor) + 1) : end + 1;
        if (first <= end)
        {
            _term++;
        }

        int entries = _random.Next(5) == 0 ? 0 : count;
        LogEntry[] batch = DiskTestBase.Entries(_term, first, entries, bytes);
        HardState? hard = null;
        if (_random.Next(2) == 0 || _term != last.Hard.Term)
        {
            ulong newEnd = entries == 0 ? end : first + (ulong)entries - 1;
            hard = new HardState(_term, (ulong)_random.Next(4), floor + (ulong)_random.Next((int)(newEnd - floor) + 1));
        }

        // A write can be interrupted at any record. The model splits it into more parts than the log does.
        int segments = Segments();
        _model.Wrote(batch, hard);
        _disk!.Write(batch, hard);
        Rolled += segments == Segments() ? 0 : 1;
        if (_random.Next(2) == 0)
        {
            Sync();
        }
    }

    private int Segments() => _files.List(DiskTestBase.Home).Count(n => n.EndsWith(".log", StringComparison.Ordinal));

    private void Sync()
    {
        _disk!.Sync();
        _model.Synced();
    }

    private void TakeSnapshot()
    {
        LogModel.State last = _model.Last;
        ulong floor = Math.Max(last.Snapshot, 1);
        if (last.Hard.Commit < floor)
        {
            return;
        }

        ulong index = floor + (ulong)_random.Next((int)(last.Hard.Commit - floor) + 1);
        ulong term = index <= last.Snapshot ? last.SnapshotTerm : last.Entries[index - 1].Term;
        SnapshotMetadata metadata = WriteSnapshot(index, term);
        ulong keepFrom = KeepFrom(index);
        _model.Took(index, term, keepFrom);
        Assert.Equal(keepFrom, _disk!.UseSnapshot(metadata));
        _rotateAt = index >= _rotateAt ? ulong.MaxValue : _rotateAt;
        _model.Synced();
    }

    private ulong KeepFrom(ulong index)
    {
        ulong tail = (ulong)_options.KeepEntries;
        ulong keepFrom = Math.Max(_model.Last.KeepFrom, index + 1 > tail ? index + 1 - tail : 1);

        // A key rotation also deletes the entries encrypted with the old key.
        return index >= _rotateAt ? Math.Max(keepFrom, _rotateAt + 1) : keepFrom;
    }

    private void Install()
    {
        ulong index = _model.Last.LastIndex + 1 + (ulong)_random.Next(20);
        ulong term = ++_term;
        SnapshotMetadata metadata = WriteSnapshot(index, term);
        if (_random.Next(4) == 0)
        {
            _disk!.DiscardSnapshot(metadata);
            return;
        }

        LogEntry[] entries = DiskTestBase.Entries(term, index + 1, _random.Next(3));
        var hard = new HardState(term, 0, index);
        _model.Voted(hard);
        _model.Installed(index, term);
        _model.Wrote(entries, hard);
        var ready = new Ready
        {
            Snapshot = metadata,
            Entries = entries,
            HardState = hard,
            MustSync = true,
        };
        if (_random.Next(2) == 0)
        {
            _disk!.Append(ready);
            _model.Synced();
            return;
        }

        // Maintenance at this point must not delete data that the log still needs.
        _disk!.Write(ready);
        for (int i = _random.Next(4); i > 0; i--)
        {
            _disk.Maintain();
        }
    }

    private SnapshotMetadata WriteSnapshot(ulong index, ulong term)
    {
        SnapshotMetadata metadata = DiskTestBase.Metadata(index, term);
        using SnapshotWriteStream writer = _disk!.BeginSnapshot(metadata);
        writer.Write(Contents(index, term));
        writer.Complete();
        return metadata;
    }

    private static byte[] Contents(ulong index, ulong term) => DiskTestBase.Data(term, index, (int)(index * 977 % 150_000));

    private void Rotate()
    {
        _cipher?.Add(++_key);
        _disk!.Rotate();
        _rotateAt = _model.Last.LastIndex > 0 ? _model.Last.LastIndex : ulong.MaxValue;
        _model.Synced();
    }

    private void Reopen()
    {
        _disk!.Dispose();
        bool closed = _disk.Failure is null;
        _disk = null;
        if (closed)
        {
            _model.Synced();
        }
    }

    private void Crash()
    {
        Crashes++;
        _disk = null;
        if (_random.Next(3) == 0)
        {
            _files.KillProcess();
        }
        else
        {
            _files.CutPower();
        }
    }

    // A log accepts no more data after a failed write, but carries on after a failed snapshot.
    private void CheckStopped()
    {
        if (_disk?.Failure is not null)
        {
            _files.FailAt(-1, 0);
            Assert.Throws<LogIOException>(() => _disk.Write(default, new HardState(_term, 0, 0)));
            Assert.Throws<LogIOException>(_disk.Sync);
        }
    }
}
