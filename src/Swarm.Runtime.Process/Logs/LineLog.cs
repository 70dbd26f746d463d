// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Swarm.Api;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Process;

/// <summary>
/// Stores a task's output with its time and stream. New entries go to the file "lines", which rotates to "lines.1", "lines.2" and so on.
/// Each entry records its end offset in the raw output, so a crash or a full disk neither loses nor duplicates output. Thread-safe.
/// </summary>
/// <remarks>
/// An entry is "TIME KIND OFFSET TEXT". For the kinds "o" and "e", the text is one line. For "O" and "E", it is the length of a block of
/// verbatim output that follows. After a rotation, an "h" entry repeats both offsets.
/// </remarks>
internal sealed class LineLog : IDisposable
{
    private const int MaxErrorBytes = 200;
    private const int Segments = 8;

    private readonly Lock _lock = new();
    private readonly string _current;
    private readonly Queue<long> _olderLengths = new();
    private readonly long _maxBytes;
    private readonly List<TaskCompletionSource> _waiters = [];
    private readonly LineFileWriter _writer;
    private readonly byte[] _lastError = new byte[MaxErrorBytes];
    private int _lastErrorLength;
    private (long Stdout, long Stderr) _written;
    private long _olderBytes;
    private long _generation = 1;
    private LineFileEntry? _finalNotice;
    private bool _complete;

    public LineLog(string directory, long maxBytes)
    {
        _current = Path.Combine(directory, "lines");
        _maxBytes = maxBytes;
        Recover();
        _written = (StdoutOffset, StderrOffset);
        _writer = new LineFileWriter(_current);
    }

    /// <summary>The offset up to which standard output has been consumed.</summary>
    public long StdoutOffset { get; private set; }

    /// <summary>The offset up to which standard error has been consumed.</summary>
    public long StderrOffset { get; private set; }

    /// <summary>The start of the last non-empty stderr line, without control characters, or an empty string if there is none.</summary>
    public string LastError
    {
        get
        {
            lock (_lock)
            {
                // Truncation may have split a UTF-8 sequence.
                string text = Encoding.UTF8.GetString(_lastError, 0, _lastErrorLength).TrimEnd('\uFFFD');
                return string.Concat(text.Select(static c => char.IsControl(c) ? ' ' : c)).Trim();
            }
        }
    }

    private long OldestGeneration => _generation - _olderLengths.Count;

    /// <summary>Adds a line without its line break, or a block of verbatim output. Readers see it after <see cref="Flush"/>.</summary>
    /// <exception cref="IOException">The write failed. Both offsets roll back to the last successful write.</exception>
    public void Append(DateTimeOffset time, LogStream stream, long offset, ReadOnlySpan<byte> data, bool isBlock = false)
    {
        lock (_lock)
        {
            SetOffset(stream, offset);
            if (stream == LogStream.Stderr)
            {
                KeepError(data);
            }

            char kind = KindOf(stream);
            _writer.Add(time, isBlock ? char.ToUpperInvariant(kind) : kind, offset, data);
            while (_olderLengths.Count > 1 && _olderBytes + _writer.Length > _maxBytes)
            {
                File.Delete(PathOf(OldestGeneration));
                _olderBytes -= _olderLengths.Dequeue();
            }

            if (_writer.Length >= _maxBytes / Segments)
            {
                Rotate(time);
            }
            else if (_writer.IsFull)
            {
                Write();
            }
        }
    }

    /// <summary>Resets the offset of a stream after its raw output was truncated.</summary>
    public void ResetOffset(DateTimeOffset time, LogStream stream)
    {
        lock (_lock)
        {
            SetOffset(stream, 0);
            AddOffsets(time);
        }
    }

    /// <summary>Makes the added lines visible to readers.</summary>
    /// <exception cref="IOException">The write failed. Both offsets roll back to the last successful write.</exception>
    public void Flush()
    {
        lock (_lock)
        {
            Write();
        }

        _waiters.WakeAll(_lock);
    }

    /// <summary>Tells readers that the end of the output is missing. The notice stays in memory, because the disk may be full.</summary>
    public void MarkIncomplete(DateTimeOffset time, string reason)
    {
        lock (_lock)
        {
            _finalNotice = new LineFileEntry(time, 'e', 0, Encoding.UTF8.GetBytes($"[later output was dropped: {reason}]"));
        }
    }

    /// <summary>Marks the end of the output, closes the file, and completes any reads that are following the log.</summary>
    public void Complete()
    {
        lock (_lock)
        {
            _complete = true;
            try
            {
                Write();
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The producer has already seen this error when it called Flush.
            }

            _writer.Dispose();
        }

        _waiters.WakeAll(_lock);
    }

    public void Dispose() => Complete();

    /// <summary>Reads the log, applying the stream, start time and tail filters.</summary>
    public async IAsyncEnumerable<TaskLogLine> ReadAsync(
        LogSubscriptionOptions options,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        using var cursor = new Cursor(this, options);
        for (bool isFirst = true; ; isFirst = false)
        {
            var changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            bool isLast;
            IEnumerable<LineFileEntry> entries;
            lock (_lock)
            {
                if (isFirst)
                {
                    Write();
                }

                isLast = _complete || !options.Follow;
                entries = cursor.ReadThrough(_generation);
                if (!isLast)
                {
                    _waiters.RemoveAll(static waiter => waiter.Task.IsCompleted);
                    _waiters.Add(changed);
                }
                else if (_finalNotice is { } notice)
                {
                    entries = entries.Append(ToSelectedStream(options, notice));
                }
            }

            // Filter whole blocks, so that lines that were not requested are never split.
            entries = entries.Where(entry => LogSelection.Matches(options, new TaskLogLine(entry.Time, entry.Stream, default)));
            long skip = isFirst ? LogSelection.Skip(options) : 0;
            if (isFirst && LogSelection.Tail(options) is { } tail)
            {
                entries = Last(entries, tail, out skip);
            }

            foreach (LineFileEntry entry in entries)
            {
                foreach (TaskLogLine line in entry.Lines())
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    if (skip-- <= 0)
                    {
                        yield return line;
                    }
                }
            }

            if (isLast)
            {
                yield break;
            }

            await using CancellationTokenRegistration canceled = changed.CancelWith(cancellationToken);
            await changed.Task;
        }
    }

    private static char KindOf(LogStream stream) => stream == LogStream.Stderr ? 'e' : 'o';

    private static LineFileEntry ToSelectedStream(LogSubscriptionOptions options, LineFileEntry notice) =>
        options.Streams.Count == 1 ? notice with { Kind = KindOf(options.Streams[0]) } : notice;

    // Gets the entries that hold the last lines. Consumes all entries even when the count is 0, so that following resumes after them.
    private static Queue<LineFileEntry> Last(IEnumerable<LineFileEntry> entries, int count, out long surplusLines)
    {
        var kept = new Queue<LineFileEntry>();
        surplusLines = -count;
        foreach (LineFileEntry entry in entries)
        {
            kept.Enqueue(entry);
            surplusLines += entry.LineCount;
            while (kept.TryPeek(out LineFileEntry first) && first.LineCount <= surplusLines)
            {
                surplusLines -= kept.Dequeue().LineCount;
            }
        }

        return kept;
    }

    private void KeepError(ReadOnlySpan<byte> line)
    {
        line = line.TrimEnd((byte)'\n');
        line = line[(line.LastIndexOf((byte)'\n') + 1)..];
        if (line.Length > 0)
        {
            _lastErrorLength = Math.Min(line.Length, MaxErrorBytes);
            line[.._lastErrorLength].CopyTo(_lastError);
        }
    }

    private void SetOffset(LogStream stream, long offset)
    {
        if (stream == LogStream.Stderr)
        {
            StderrOffset = offset;
        }
        else
        {
            StdoutOffset = offset;
        }
    }

    private void Write()
    {
        try
        {
            _writer.Flush();
            _written = (StdoutOffset, StderrOffset);
        }
        catch
        {
            (StdoutOffset, StderrOffset) = _written;
            throw;
        }
    }

    private void AddOffsets(DateTimeOffset time) =>
        _writer.Add(time, 'h', StdoutOffset, Encoding.ASCII.GetBytes(StderrOffset.ToString(CultureInfo.InvariantCulture)));

    private void Rotate(DateTimeOffset time)
    {
        Write();
        long length = _writer.Length;
        _writer.Dispose();
        File.Move(_current, PathOf(_generation), overwrite: true);
        _olderLengths.Enqueue(length);
        _olderBytes += length;
        _generation++;
        AddOffsets(time);
    }

    // Restores the raw output offsets, and truncates any partial line left by a crash.
    private void Recover()
    {
        string directory = Path.GetDirectoryName(_current)!;
        foreach (string older in Directory.Exists(directory) ? Directory.GetFiles(directory, "lines*") : [])
        {
            if (long.TryParse(Path.GetExtension(older).TrimStart('.'), NumberStyles.None, CultureInfo.InvariantCulture, out long number))
            {
                _generation = Math.Max(_generation, number + 1);
            }
        }

        long oldest = _generation;
        while (File.Exists(PathOf(oldest - 1)))
        {
            oldest--;
        }

        for (long generation = oldest; generation < _generation; generation++)
        {
            _olderLengths.Enqueue(new FileInfo(PathOf(generation)).Length);
        }

        _olderBytes = _olderLengths.Sum();
        foreach (string path in new[] { PathOf(_generation - 1), _current }.Where(File.Exists))
        {
            using var reader = new LineFileReader(path);
            foreach (LineFileEntry entry in reader.ReadEntries())
            {
                switch (entry.Kind)
                {
                    case 'h':
                        StdoutOffset = entry.Offset;
                        StderrOffset = long.Parse(Encoding.ASCII.GetString(entry.Data.Span), CultureInfo.InvariantCulture);
                        break;
                    case 'e' or 'E':
                        StderrOffset = entry.Offset;
                        KeepError(entry.Data.Span);
                        break;
                    default:
                        StdoutOffset = entry.Offset;
                        break;
                }
            }

            if (path == _current && reader.Position < new FileInfo(path).Length)
            {
                using SafeFileHandle file = File.OpenHandle(path, FileMode.Open, FileAccess.Write);
                RandomAccess.SetLength(file, reader.Position);
            }
        }
    }

    private string PathOf(long generation) => string.Create(CultureInfo.InvariantCulture, $"{_current}.{generation}");

    // One reader's position in the rotating files.
    private sealed class Cursor(LineLog log, LogSubscriptionOptions options) : IDisposable
    {
        private LineFileReader? _reader;
        private long _generation = 1;
        private bool _hasGap;

        public IEnumerable<LineFileEntry> ReadThrough(long lastGeneration)
        {
            while (true)
            {
                _reader ??= Open();
                foreach (LineFileEntry entry in _reader?.ReadEntries().Where(static entry => entry.Kind != 'h') ?? [])
                {
                    if (_hasGap)
                    {
                        _hasGap = false;
                        LineFileEntry notice = entry with { Kind = KindOf(entry.Stream), Data = LogSelection.DroppedNotice };
                        yield return ToSelectedStream(options, notice);
                    }

                    yield return entry;
                }

                if (_generation >= lastGeneration)
                {
                    yield break;
                }

                _reader?.Dispose();
                _reader = null;
                _generation++;
            }
        }

        public void Dispose() => _reader?.Dispose();

        private LineFileReader? Open()
        {
            lock (log._lock)
            {
                _hasGap |= _generation < log.OldestGeneration;
                _generation = Math.Max(_generation, log.OldestGeneration);
                string path = _generation == log._generation ? log._current : log.PathOf(_generation);

                // The current file does not exist until its first write. An older one is missing only if the task was removed mid-read.
                return path == log._current && !File.Exists(path) ? null : new LineFileReader(path);
            }
        }
    }
}
