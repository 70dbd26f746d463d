// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Swarm.Api;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Process;

/// <summary>
/// Stores the output of a task as lines with time and stream. Uses two files of limited size: "lines" for new lines and "lines.1" for older
/// lines. Each line also contains the offset that was reached in the raw output. So after a crash or a full disk, no line is lost or stored
/// twice. Thread-safe.
/// </summary>
/// <remarks>
/// Format of a line: time, one letter for the stream ("o" or "e"), offset, text. Each file starts with a line "h" that contains both
/// offsets.
/// </remarks>
internal sealed class LineLog : IDisposable
{
    private const int MaxErrorBytes = 200;

    private readonly Lock _lock = new();
    private readonly string _current;
    private readonly string _older;
    private readonly long _maxFileBytes;
    private readonly List<TaskCompletionSource> _waiters = [];
    private readonly LineFileWriter _writer;
    private readonly byte[] _lastError = new byte[MaxErrorBytes];
    private int _lastErrorLength;
    private (long Stdout, long Stderr) _written;
    private long _generation;
    private bool _complete;

    public LineLog(string directory, long maxBytes)
    {
        _current = Path.Combine(directory, "lines");
        _older = Path.Combine(directory, "lines.1");
        _maxFileBytes = maxBytes / 2;
        Recover();
        _written = (StdoutOffset, StderrOffset);
        _writer = new LineFileWriter(_current);
    }

    /// <summary>The offset up to which standard output was read.</summary>
    public long StdoutOffset { get; private set; }

    /// <summary>The offset up to which error output was read.</summary>
    public long StderrOffset { get; private set; }

    /// <summary>The beginning of the last line of error output that is not empty, without control characters. Can be empty.</summary>
    public string LastError
    {
        get
        {
            lock (_lock)
            {
                // The text can end within a character.
                string text = Encoding.UTF8.GetString(_lastError, 0, _lastErrorLength).TrimEnd('\uFFFD');
                return string.Concat(text.Select(static c => char.IsControl(c) ? ' ' : c)).Trim();
            }
        }
    }

    /// <summary>Adds a line. Readers see it after <see cref="Flush"/>.</summary>
    /// <exception cref="IOException">The write failed. Both offsets return to their values at the last successful write.</exception>
    public void Append(DateTimeOffset time, LogStream stream, long offset, ReadOnlySpan<byte> data)
    {
        lock (_lock)
        {
            SetOffset(stream, offset);
            if (stream == LogStream.Stderr)
            {
                KeepError(data);
            }

            _writer.Add(time, stream == LogStream.Stderr ? 'e' : 'o', offset, data);
            if (_writer.Length >= _maxFileBytes)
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
    /// <exception cref="IOException">The write failed. Both offsets return to their values at the last successful write.</exception>
    public void Flush()
    {
        lock (_lock)
        {
            Write();
        }

        _waiters.WakeAll(_lock);
    }

    /// <summary>Marks the end of the output. Readers that follow the log end, and the file is closed.</summary>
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
                // The writer of the lines has already called Flush and received this error.
            }

            _writer.Dispose();
        }

        _waiters.WakeAll(_lock);
    }

    public void Dispose() => Complete();

    /// <summary>Reads the log, with the selected streams, start time and tail.</summary>
    public async IAsyncEnumerable<TaskLogLine> ReadAsync(
        LogSubscriptionOptions options,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        (LineFileReader? older, LineFileReader? reader, long generation) = OpenBoth();
        try
        {
            foreach (TaskLogLine line in Select(options, (older?.ReadToEnd() ?? []).Concat(reader?.ReadToEnd() ?? [])))
            {
                cancellationToken.ThrowIfCancellationRequested();
                yield return line;
            }

            while (options.Follow)
            {
                var changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                (bool complete, long latest) = Register(changed);
                foreach (TaskLogLine line in (reader?.ReadToEnd() ?? []).Where(line => LogSelection.Matches(options, line)))
                {
                    yield return line;
                }

                if (latest > generation || reader is null)
                {
                    reader?.Dispose();
                    (reader, generation) = OpenAfter(generation);
                    if (reader is not null)
                    {
                        continue;
                    }
                }

                if (complete)
                {
                    yield break;
                }

                await using CancellationTokenRegistration cancelled = changed.CancelWith(cancellationToken);
                await changed.Task;
            }
        }
        finally
        {
            older?.Dispose();
            reader?.Dispose();
        }
    }

    private static IEnumerable<TaskLogLine> Select(LogSubscriptionOptions options, IEnumerable<TaskLogLine> lines)
    {
        lines = lines.Where(line => LogSelection.Matches(options, line)).Skip(LogSelection.Skip(options));
        return LogSelection.Tail(options) is { } tail ? Last(lines, tail) : lines;
    }

    // With a count of 0, the lines are still read, so that a reader that follows the log continues after them.
    private static IEnumerable<TaskLogLine> Last(IEnumerable<TaskLogLine> lines, int count) =>
        count > 0 ? lines.TakeLast(count) : lines.Where(static _ => false);

    private void KeepError(ReadOnlySpan<byte> line)
    {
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
        _writer.Dispose();
        File.Move(_current, _older, overwrite: true);
        _generation++;
        AddOffsets(time);
    }

    // Reads the offsets of the raw output, and removes an incomplete last line after a crash.
    private void Recover()
    {
        foreach (string path in new[] { _older, _current }.Where(File.Exists))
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
                    case 'e':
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

    private (LineFileReader? Older, LineFileReader? Current, long Generation) OpenBoth()
    {
        lock (_lock)
        {
            Write();
            return (TryOpen(_older), TryOpen(_current), _generation);
        }
    }

    private (LineFileReader? Reader, long Generation) OpenAfter(long generation)
    {
        lock (_lock)
        {
            // A reader that is more than one file behind has missed the lines of the files in between.
            return generation + 1 < _generation ? (TryOpen(_older), _generation - 1) : (TryOpen(_current), _generation);
        }
    }

    private static LineFileReader? TryOpen(string path) => File.Exists(path) ? new LineFileReader(path) : null;

    private (bool Complete, long Generation) Register(TaskCompletionSource changed)
    {
        lock (_lock)
        {
            _waiters.RemoveAll(static waiter => waiter.Task.IsCompleted);
            _waiters.Add(changed);
            return (_complete, _generation);
        }
    }
}
