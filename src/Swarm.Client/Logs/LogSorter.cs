// SPDX-License-Identifier: Apache-2.0
using System.Runtime.ExceptionServices;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>
/// Sorts log lines from several tasks by timestamp. Nodes send lines independently, so they are buffered until the stream completes. If the
/// buffer fills up, the oldest lines are emitted early, which can leave very large logs partly out of order.
/// </summary>
internal sealed class LogSorter
{
    // The estimated memory overhead per line, on top of its content.
    private const int BytesPerLine = 300;

    private readonly PriorityQueue<LogMessage, (long Seconds, int Nanos, long Number)> _waiting = new();
    private readonly Dictionary<string, (long Seconds, int Nanos)> _last = new(StringComparer.Ordinal);
    private long _number;
    private long _bytes;

    /// <summary>Sorts a finite stream of lines.</summary>
    /// <param name="messages">The lines, which must already be in order within each task.</param>
    /// <param name="maxBytes">The buffer size limit.</param>
    /// <returns>The lines in timestamp order. Manager notices are passed through immediately.</returns>
    /// <exception cref="SwarmException">The source stream failed. Thrown after all buffered lines have been returned.</exception>
    public static async IAsyncEnumerable<LogMessage> SortAsync(IAsyncEnumerable<LogMessage> messages, long maxBytes)
    {
        var sorter = new LogSorter();
        ExceptionDispatchInfo? error = null;
        await using IAsyncEnumerator<LogMessage> source = messages.GetAsyncEnumerator();
        while (true)
        {
            try
            {
                if (!await source.MoveNextAsync())
                {
                    break;
                }
            }
            catch (SwarmException e)
            {
                error = ExceptionDispatchInfo.Capture(e);
                break;
            }

            if (source.Current.Context.TaskId.Length == 0)
            {
                yield return source.Current;
                continue;
            }

            sorter.Add(source.Current);
            while (sorter._bytes > maxBytes)
            {
                yield return sorter.Take();
            }
        }

        while (sorter._waiting.Count > 0)
        {
            yield return sorter.Take();
        }

        error?.Throw();
    }

    private static long SizeOf(LogMessage message) => message.Data.Length + BytesPerLine;

    // Clamp the sort key so that a task's lines stay in order even if its node's clock goes backward.
    private void Add(LogMessage message)
    {
        Timestamp time = message.Timestamp ?? new Timestamp();
        (long Seconds, int Nanos) key = (time.Seconds, time.Nanos);
        if (_last.TryGetValue(message.Context.TaskId, out (long Seconds, int Nanos) last) && last.CompareTo(key) > 0)
        {
            key = last;
        }

        _last[message.Context.TaskId] = key;
        _waiting.Enqueue(message, (key.Seconds, key.Nanos, _number++));
        _bytes += SizeOf(message);
    }

    private LogMessage Take()
    {
        LogMessage message = _waiting.Dequeue();
        _bytes -= SizeOf(message);
        return message;
    }
}
