// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>
/// The on-disk log, a sequence of append-only segments with CRC-chained records. Not thread-safe, except for <see cref="Preparer"/>. After
/// a failed call, its state is unknown and it must not be used again.
/// </summary>
internal sealed class WriteAheadLog : IDisposable
{
    private const int MaxRecordTarget = 1024 * 1024;
    private readonly IBlockFileSystem _files;
    private readonly ILogCipher _cipher;
    private readonly string _directory;
    private readonly int _recordTarget;
    private readonly int _maxSegment;
    private readonly RecordBuffer _buffer = new();
    private readonly List<SegmentInfo> _segments = [];
    private readonly long _closedAt = -1;
    private SegmentWriter _writer;
    private IBlockFile? _endFile;
    private LogEnd _end;

    internal WriteAheadLog(IBlockFileSystem files, RaftDiskOptions options, ILogCipher cipher, LogIdentity identity, HardState hardState)
        : this(files, options, cipher)
    {
        Identity = identity;
        HardState = hardState;
        LogEnd? end = LogEnd.Read(files, _directory);
        if (end is null)
        {
            LogEnd.Start.Replace(files, _directory);
        }

        _writer = NewSegment(1, end?.Chain ?? 0);
        OpenEnd();
    }

    /// <summary>Reopens an existing log, truncating any torn tail.</summary>
    internal WriteAheadLog(IBlockFileSystem files, RaftDiskOptions options, ILogCipher cipher, LogRecovery found)
        : this(files, options, cipher)
    {
        LogReplay replay = found.Replay;
        Identity = replay.Identity;
        HardState = replay.HardState;
        Mark = replay.Mark;
        LastIndex = replay.LastIndex;
        LastTerm = replay.LastTerm;
        _segments.AddRange(found.Segments);
        _closedAt = found.IsClosed ? found.End : -1;
        _writer = Continue(found);
        OpenEnd();
    }

    private WriteAheadLog(IBlockFileSystem files, RaftDiskOptions options, ILogCipher cipher)
    {
        _files = files;
        _cipher = cipher;
        _directory = options.Directory;
        _recordTarget = Math.Min(MaxRecordTarget, options.SegmentBytes / 4);
        _maxSegment = options.SegmentBytesWhenBusy;
        Preparer = new SegmentPreparer(files, _directory, options.SegmentBytes);
        Identity = null!;
        _writer = null!;
    }

    internal LogIdentity Identity { get; }

    internal SegmentPreparer Preparer { get; }

    internal HardState HardState { get; private set; }

    internal SnapshotMark Mark { get; private set; } = SnapshotMark.None;

    internal ulong LastIndex { get; private set; }

    internal ulong LastTerm { get; private set; }

    internal IReadOnlyList<SegmentInfo> Segments => _segments;

    // Valid only while all written data is durable.
    private LogEnd DurableEnd => new(_writer.Info.Number, _writer.Durable, _writer.Chain);

    /// <summary>
    /// Appends entries and a hard state that have passed <see cref="Check"/>, replacing any entries at the same or a higher index. A power
    /// failure can cut a multi-record write short, so the term and vote go in the first record and the commit index in the last. That way,
    /// entries never get ahead of the term, nor the commit index ahead of the entries.
    /// </summary>
    internal void Write(ReadOnlySpan<LogEntry> entries, HardState? hardState)
    {
        bool isFirst = true;
        do
        {
            int count = 0;
            long body = 0;
            while (count < entries.Length && (count == 0 || body + entries[count].Data.Length <= _recordTarget))
            {
                body += BatchCodec.EntryOverhead + entries[count].Data.Length;
                count++;
            }

            HardState? hard;
            if (count == entries.Length)
            {
                hard = hardState;
            }
            else if (isFirst)
            {
                hard = Uncommitted(hardState);
            }
            else
            {
                hard = null;
            }

            WriteBatch(entries[..count], hard, (int)body);
            entries = entries[count..];
            isFirst = false;
        } while (!entries.IsEmpty);
    }

    /// <summary>
    /// Records that a snapshot from the leader replaces the log. The caller must write the accompanying entries and hard state next.
    /// </summary>
    internal void Install(in SnapshotMark mark, HardState? hardState)
    {
        if (Uncommitted(hardState) is { } hard)
        {
            WriteBatch(default, hard, 0);
        }

        Write(mark);
    }

    /// <summary>Validates entries and a hard state against the log's last index and snapshot, without writing anything.</summary>
    /// <exception cref="ArgumentException">The entries or hard state are inconsistent with the log.</exception>
    internal void Check(ReadOnlySpan<LogEntry> entries, HardState? hardState, ulong lastIndex, ulong snapshotIndex)
    {
        ulong last = lastIndex;
        if (!entries.IsEmpty)
        {
            last = entries[0].Index - 1;
            if (last > lastIndex || last < snapshotIndex || last == ulong.MaxValue)
            {
                throw new ArgumentException(
                    $"entry {entries[0].Index} cannot be appended: the log ends at {lastIndex}, and its snapshot at {snapshotIndex}.",
                    nameof(entries)
                );
            }

            foreach (ref readonly LogEntry entry in entries)
            {
                if (entry.Index != ++last || entry.Data.Length > RecordHeader.MaxLength / 2)
                {
                    throw new ArgumentException($"entry {entry} is out of order or too large.", nameof(entries));
                }
            }
        }

        HardState hard = hardState ?? HardState;
        if (hard.Term < HardState.Term)
        {
            throw new ArgumentException(
                $"the term cannot go back from {HardState.Term} to {hard.Term}. Write a group's initial state only if RaftRecovery.IsNew.",
                nameof(hardState)
            );
        }

        if (hard.Commit > last)
        {
            throw new ArgumentException($"entry {hard.Commit} cannot be committed: the log ends at {last}.", nameof(hardState));
        }

        if (!entries.IsEmpty && entries[^1].Term > hard.Term)
        {
            throw new ArgumentException($"entry {entries[^1]} has a higher term than the hard state ({hard.Term}).", nameof(hardState));
        }
    }

    /// <summary>Appends the mark for a durable snapshot.</summary>
    internal void Write(in SnapshotMark mark)
    {
        Span<byte> body = Begin(SnapshotMark.Size);
        var to = new SpanWriter(body);
        mark.Write(ref to);
        _writer.End(SnapshotMark.Size, RecordKind.Mark);
        Mark = mark;
        if (mark.Replaces)
        {
            LastIndex = mark.Index;
            LastTerm = mark.Term;
        }
    }

    /// <summary>Makes all written data durable.</summary>
    internal void Sync()
    {
        _writer.Sync();
        WriteEnd();
    }

    /// <summary>Flushes the current segment and starts a new one.</summary>
    internal void Roll()
    {
        _writer.Sync();
        SegmentWriter full = _writer;
        _writer = NewSegment(full.Info.Number + 1, full.Chain);
        full.Dispose();
        WriteEnd();
        _endFile!.Flush();
    }

    /// <summary>Drops the segments whose entries all precede the given index. The caller must delete their files, oldest first.</summary>
    internal void DropBefore(ulong index, List<SegmentInfo> gone)
    {
        int dropped = 0;
        while (dropped + 1 < _segments.Count && _segments[dropped + 1].BaseIndex < index)
        {
            gone.Add(_segments[dropped++]);
        }

        _segments.RemoveRange(0, dropped);
        UpdateNextSize();
    }

    /// <summary>Closes the log cleanly, appending a record that proves everything before it was durable.</summary>
    internal void Close()
    {
        _writer.Sync();
        if (_writer.Position != _closedAt)
        {
            _ = _writer.Begin(0);
            _writer.End(0, RecordKind.Close);
            Sync();
            _endFile!.Flush();
        }
    }

    public void Dispose()
    {
        _writer.Dispose();
        _endFile?.Dispose();
        Preparer.Dispose();
    }

    private void OpenEnd()
    {
        try
        {
            _end = DurableEnd;
            _end.Replace(_files, _directory);
            _endFile = _files.Open(Path.Combine(_directory, FileNames.End), writable: true);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    // Not flushed, because that would double write latency. The position survives a process crash, but may be stale after a power failure.
    private void WriteEnd()
    {
        var end = DurableEnd;
        if (end != _end)
        {
            _end = end;
            end.Write(_endFile!);
        }
    }

    private void WriteBatch(ReadOnlySpan<LogEntry> entries, HardState? hardState, int entriesBytes)
    {
        int size = BatchCodec.FixedSize(hardState is not null) + entriesBytes;
        BatchCodec.Write(Begin(size), entries, hardState);
        _writer.End(size, RecordKind.Batch);
        if (!entries.IsEmpty)
        {
            LastIndex = entries[^1].Index;
            LastTerm = entries[^1].Term;
        }

        HardState = hardState ?? HardState;
    }

    private HardState? Uncommitted(HardState? hardState)
    {
        if (hardState is { } hard && (hard.Term != HardState.Term || hard.Vote != HardState.Vote))
        {
            return hard with { Commit = HardState.Commit };
        }

        return null;
    }

    private Span<byte> Begin(int body)
    {
        if (!_writer.HasSpace(body))
        {
            Roll();
        }

        return _writer.Begin(body);
    }

    // The file is renamed last, so after a crash the segment either does not exist or has a durable preamble.
    private SegmentWriter NewSegment(ulong number, uint chain)
    {
        var preamble = new Preamble(Identity, HardState, Mark, LastIndex, LastTerm);
        IBlockFile file = Preparer.Take(out string temporary);
        string path = Path.Combine(_directory, FileNames.Segment(number));
        int body = preamble.Size;
        var info = new SegmentInfo(number, path, LastIndex);
        uint seed;
        RecordEncryptor encryptor;
        long end;
        try
        {
            Span<byte> header = _buffer.Reserve(FileHeader.Size);
            seed = new FileHeader(FileHeader.Segment, number, chain, (uint)file.Length).Write(header);
            _buffer.Commit(FileHeader.Size);
            encryptor = new RecordEncryptor(_cipher, path, number, seed, seed);
            Span<byte> record = _buffer.Reserve(encryptor.Total(body));
            preamble.Write(record[RecordHeader.Size..]);
            encryptor.Encrypt(record, body, RecordKind.Preamble, FileHeader.Size, 0);
            _buffer.Commit(record.Length);
            end = _buffer.Count;
            file.WriteAt(0, _buffer.Written);
            _buffer.Clear();
            file.Flush();
            info.Length = file.Length;
        }
        finally
        {
            file.Dispose();
        }

        _files.Rename(temporary, path);
        _files.SyncDirectory(_directory);
        info.AddKey(encryptor.KeyId);
        _segments.Add(info);
        UpdateNextSize();
        return new SegmentWriter(_files.Open(path, writable: true), _buffer, encryptor, info, end, end);
    }

    // Scale segments with the log's size. Snapshots keep the log short unless write volume is high.
    private void UpdateNextSize() => Preparer.TargetBytes = Math.Min(_maxSegment, _segments.SkipLast(1).Sum(static s => s.Length) / 2);

    private SegmentWriter Continue(LogRecovery found)
    {
        SegmentInfo info = found.Segments[^1];
        IBlockFile file = _files.Open(info.Path, writable: true);
        try
        {
            // Zero the truncated data, or a stale record could line up with future appends and become valid again.
            ClearGarbage(file, found.GarbageStart, found.FileLength);
            SegmentPreparer.Zero(file, found.FileLength, found.PreparedLength);

            // Rewrite data that no later record proves durable. It may exist only in the page cache, marked clean after a failed flush.
            Rewrite(file, found.ProvenDurable, found.End);
            file.Flush();
            _files.SyncDirectory(_directory);
        }
        catch
        {
            file.Dispose();
            throw;
        }

        var encryptor = new RecordEncryptor(_cipher, info.Path, info.Number, found.Seed, found.Chain);
        return new SegmentWriter(file, _buffer, encryptor, info, -1, found.End);
    }

    private static void ClearGarbage(IBlockFile file, long from, long to)
    {
        byte[] chunk = new byte[64 * 1024];
        while (from < to)
        {
            int length = file.ReadAt(from, chunk.AsSpan(0, (int)Math.Min(chunk.Length, to - from)));
            if (chunk.AsSpan(0, length).ContainsAnyExcept((byte)0))
            {
                SegmentPreparer.Zero(file, from, from + length);
            }

            from += Math.Max(length, 1);
        }
    }

    private static void Rewrite(IBlockFile file, long from, long to)
    {
        byte[] chunk = new byte[64 * 1024];
        while (from < to)
        {
            int length = file.ReadAt(from, chunk.AsSpan(0, (int)Math.Min(chunk.Length, to - from)));
            file.WriteAt(from, chunk.AsSpan(0, length));
            from += Math.Max(length, 1);
        }
    }
}
