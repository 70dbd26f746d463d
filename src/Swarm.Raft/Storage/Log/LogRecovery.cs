// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>
/// Reads the log segments at startup.
/// <para>Each segment is flushed before the next is renamed into place, so all but the last must be fully valid and form an unbroken CRC
/// chain. A power failure can leave the last with a torn tail, in which any sector may be missing, so it is truncated at the first invalid
/// record.</para>
/// <para>Startup fails if durable data has been lost, because it may have included a vote or an acknowledged entry. The loss is detected
/// from a later record, the <see cref="LogEnd"/>, or a file shorter than its preallocated size. It goes undetected only if a power failure
/// leaves a stale <see cref="LogEnd"/> and every record after that position is corrupt or zeroed.</para>
/// </summary>
internal sealed class LogRecovery
{
    private const int WindowBytes = 1024 * 1024;

    private readonly bool _allowLostTail;
    private readonly LogEnd? _end;
    private bool _hasReachedEnd;

    private LogRecovery(LogEnd? end, bool allowLostTail)
    {
        _end = end;
        _allowLostTail = allowLostTail;
    }

    internal LogReplay Replay { get; } = new();

    internal List<SegmentInfo> Segments { get; } = [];

    /// <summary>Obsolete segments whose deletion was interrupted.</summary>
    internal List<string> Leftovers { get; } = [];

    /// <summary>The end of the last segment's records.</summary>
    internal long End { get; private set; }

    /// <summary>The offset up to which the last segment's records prove that it was durable.</summary>
    internal long ProvenDurable { get; private set; }

    /// <summary>The offset of the first nonzero data after <see cref="End"/>, or the file length if there is none.</summary>
    internal long GarbageStart { get; private set; }

    /// <summary>The number of bytes and recognizable entries after <see cref="End"/>.</summary>
    internal (long Bytes, int Entries) Tail { get; private set; }

    /// <summary>True if the log was closed normally.</summary>
    internal bool IsClosed { get; private set; }

    /// <summary>The length of the last segment.</summary>
    internal long FileLength { get; private set; }

    /// <summary>The preallocated length of the last segment.</summary>
    internal long PreparedLength { get; private set; }

    /// <summary>The tail corruption that was tolerated, if any.</summary>
    internal LogCorruptedException? LostTail { get; private set; }

    internal uint Seed { get; private set; }

    internal uint Chain { get; private set; }

    /// <summary>Reads the log in a directory.</summary>
    /// <returns>The log, or null if there is none.</returns>
    internal static LogRecovery? Read(
        IBlockFileSystem files,
        string directory,
        IReadOnlyList<string> names,
        ILogCipher cipher,
        bool allowLostTail
    )
    {
        LogEnd? end = LogEnd.Read(files, directory);
        if (end is { IsDiscarded: true })
        {
            throw new LogCorruptedException(directory, 0, "a repair was interrupted while it was starting");
        }

        var numbers = new List<ulong>();
        foreach (string name in names)
        {
            if (FileNames.IsSegment(name, out ulong number))
            {
                numbers.Add(number);
            }
        }

        if (numbers.Count == 0)
        {
            return end is { } missing && missing != LogEnd.Start ? throw CreateMissingSegment(directory, missing) : null;
        }

        var recovery = new LogRecovery(end, allowLostTail);
        int first = numbers.Count - 1;
        while (first > 0 && numbers[first - 1] == numbers[first] - 1)
        {
            first--;
        }

        foreach (ulong number in numbers[..first])
        {
            recovery.Leftovers.Add(Path.Combine(directory, FileNames.Segment(number)));
        }

        for (int i = first; i < numbers.Count; i++)
        {
            string path = Path.Combine(directory, FileNames.Segment(numbers[i]));
            recovery.ReadSegment(files, path, numbers[i], i == first, i == numbers.Count - 1, cipher);
        }

        recovery.CheckComplete(directory, numbers[first]);
        recovery.CheckEnd(directory);
        return recovery;
    }

    private static LogCorruptedException CreateMissingSegment(string directory, LogEnd end) =>
        new(Path.Combine(directory, FileNames.Segment(end.Segment)), 0, "the end of the log is missing: it was in this segment");

    private void CheckEnd(string directory)
    {
        LogEnd end = _end ?? default;
        SegmentInfo last = Segments[^1];
        if (last.Number < end.Segment)
        {
            OnLostTail(CreateMissingSegment(directory, end));
        }
        else if (FileLength < PreparedLength)
        {
            OnLostTail(new LogCorruptedException(last.Path, FileLength, $"the file ends here, but it was {PreparedLength} bytes long"));
        }
        else if (end.Segment >= Segments[0].Number && !_hasReachedEnd)
        {
            OnLostTail(
                new LogCorruptedException(
                    last.Path,
                    End,
                    $"its records end here, before the record that was durable at offset {end.Offset} of segment {end.Segment}"
                )
            );
        }
        else if (_end is null)
        {
            OnLostTail(
                new LogCorruptedException(Path.Combine(directory, FileNames.End), 0, "the log cannot be verified without this file")
            );
        }
    }

    private void OnLostTail(LogCorruptedException corruption) => LostTail = _allowLostTail ? corruption : throw corruption;

    private void ReadSegment(IBlockFileSystem files, string path, ulong number, bool first, bool last, ILogCipher cipher)
    {
        using var reader = new RecordReader(files.Open(path, writable: false), FileHeader.Segment, cipher, WindowBytes, reuse: false);
        if (reader.Header.Number != number)
        {
            throw new LogCorruptedException(path, 16, $"the file contains segment {reader.Header.Number}, not the one in its name");
        }

        if (!first && reader.Header.Previous != Chain)
        {
            string before = Segments[^1].Path;
            throw new LogCorruptedException(
                before,
                End,
                $"its records end here, but {Path.GetFileName(path)} continues after a later record"
            );
        }

        if (!reader.TryNext(out RecordHeader header, out ArraySegment<byte> body) || header.Kind != RecordKind.Preamble)
        {
            throw new LogCorruptedException(
                path,
                FileHeader.Size,
                "its first record is corrupt, although it was durable before the file was renamed into place"
            );
        }

        Preamble preamble = Preamble.Read(body, path, FileHeader.Size);
        Replay.Begin(preamble, path);
        var info = new SegmentInfo(number, path, preamble.LastIndex) { Length = reader.Length };
        info.AddKey(header.KeyId);
        Segments.Add(info);
        ProvenDurable = reader.Position;
        IsClosed = false;
        ReadRecords(reader, info);
        End = reader.Position;
        Chain = reader.Chain;
        Seed = reader.Seed;
        FileLength = reader.Length;
        PreparedLength = reader.Header.Length;
        if (last)
        {
            if (reader.FindLaterDurableRecord(End) is { } witness)
            {
                string finding =
                    $"the record at this offset is corrupt, but it was already durable when the record at offset {witness} was written";
                OnLostTail(new LogCorruptedException(path, End, finding));
            }

            GarbageStart = reader.SkipZeros(End);
            Tail = reader.MeasureTail(GarbageStart);
        }
    }

    private void ReadRecords(RecordReader reader, SegmentInfo info)
    {
        string path = reader.Path;
        _hasReachedEnd |= _end == new LogEnd(info.Number, reader.Position, reader.Chain);
        for (long offset = reader.Position; reader.TryNext(out RecordHeader header, out ArraySegment<byte> body); offset = reader.Position)
        {
            info.AddKey(header.KeyId);
            ProvenDurable = Math.Max(ProvenDurable, header.Durable);
            IsClosed = header.Kind == RecordKind.Close;
            _hasReachedEnd |= _end == new LogEnd(info.Number, reader.Position, reader.Chain);
            switch (header.Kind)
            {
                case RecordKind.Batch:
                    Replay.Batch(body, path, offset);
                    break;
                case RecordKind.Mark:
                    var from = new BodyReader(body, path, offset);
                    Replay.ApplyMark(SnapshotMark.Read(ref from), path, offset);
                    break;
                case RecordKind.Close:
                    break;
                default:
                    throw new LogCorruptedException(path, offset, $"a record of kind {header.Kind} is not valid at this position");
            }
        }
    }

    private void CheckComplete(string directory, ulong first)
    {
        SnapshotMark mark = Replay.Mark;
        ulong needed = Math.Min(mark.KeepFrom, mark.Index + 1);
        if (Replay.BaseIndex + 1 > needed)
        {
            throw new LogCorruptedException(
                Path.Combine(directory, FileNames.Segment(first - 1)),
                0,
                $"this segment is missing: the log must start at entry {needed}, but the other segments start after entry {Replay.BaseIndex}"
            );
        }

        if (Replay.HardState.Commit > Replay.LastIndex)
        {
            throw new LogCorruptedException(
                Segments[^1].Path,
                End,
                $"entry {Replay.HardState.Commit} is marked as committed, but the log ends at {Replay.LastIndex}"
            );
        }
    }
}
