// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Api;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime;

/// <summary>Keeps a task's most recent output lines in memory. This type is thread-safe, and slow readers never hold up writers.</summary>
internal sealed class BoundedTaskLog(int maxLines, int maxLineBytes, TimeProvider time)
{
    private readonly Lock _lock = new();

    // A ring buffer, so that a follower finds the new lines without passing over the old ones.
    private readonly List<TaskLogLine> _lines = [];
    private readonly List<TaskCompletionSource> _waiters = [];
    private readonly SortedDictionary<LogStream, (long Index, TaskLogLine Notice)> _lastDropped = [];
    private long _first;
    private bool _complete;

    public void Append(LogStream stream, ReadOnlyMemory<byte> text)
    {
        DateTimeOffset now = time.GetUtcNow();
        lock (_lock)
        {
            foreach ((ReadOnlyMemory<byte> line, bool isPartial) in Split(text))
            {
                var added = new TaskLogLine(now, stream, line) { IsPartial = isPartial };
                if (_lines.Count < maxLines)
                {
                    _lines.Add(added);
                    continue;
                }

                int oldest = (int)(_first % maxLines);
                TaskLogLine dropped = _lines[oldest];
                _lastDropped[dropped.Stream] = (_first, new TaskLogLine(dropped.Timestamp, dropped.Stream, LogSelection.DroppedNotice));
                _lines[oldest] = added;
                _first++;
            }
        }

        _waiters.WakeAll(_lock);
    }

    /// <summary>Marks the end of the output, completing any readers that are following the log.</summary>
    public void Complete()
    {
        lock (_lock)
        {
            _complete = true;
        }

        _waiters.WakeAll(_lock);
    }

    public async IAsyncEnumerable<TaskLogLine> ReadAsync(
        LogSubscriptionOptions options,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        long next = 0;
        for (bool begun = false; ; begun = true)
        {
            var changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            List<TaskLogLine> batch;
            List<TaskLogLine> notices;
            bool complete;
            lock (_lock)
            {
                batch = [.. LinesFrom(next).Where(line => LogSelection.Matches(options, line))];
                notices = [.. _lastDropped.Values.Where(last => last.Index >= next).Select(static last => last.Notice)];
                next = _first + _lines.Count;
                complete = _complete;
                if (options.Follow && !complete)
                {
                    _waiters.Add(changed);
                }
            }

            int skip = begun ? 0 : LogSelection.Skip(options);
            int from = begun || LogSelection.Tail(options) is not { } tail ? skip : Math.Max(skip, batch.Count - tail);
            bool wantsEarlier = begun || (from == 0 && LogSelection.Tail(options) != batch.Count);
            notices.RemoveAll(notice => !wantsEarlier || !LogSelection.Matches(options, notice));
            foreach (TaskLogLine line in notices.Concat(batch.Skip(from)))
            {
                cancellationToken.ThrowIfCancellationRequested();
                yield return line;
            }

            if (complete || !options.Follow)
            {
                yield break;
            }

            await using CancellationTokenRegistration canceled = changed.CancelWith(cancellationToken);
            await changed.Task;
        }
    }

    private IEnumerable<TaskLogLine> LinesFrom(long start)
    {
        for (long index = Math.Max(start, _first); index < _first + _lines.Count; index++)
        {
            yield return _lines[(int)(index % maxLines)];
        }
    }

    private IEnumerable<(ReadOnlyMemory<byte> Line, bool IsPartial)> Split(ReadOnlyMemory<byte> text)
    {
        do
        {
            int end = text.Span.IndexOf((byte)'\n');
            ReadOnlyMemory<byte> line = end < 0 ? text : text[..end];
            while (line.Length > maxLineBytes)
            {
                int length = LogSelection.FragmentLength(line.Span, maxLineBytes);
                yield return (line[..length], true);
                line = line[length..];
            }

            yield return (line, false);
            text = end < 0 ? ReadOnlyMemory<byte>.Empty : text[(end + 1)..];
        } while (!text.IsEmpty);
    }
}
