// SPDX-License-Identifier: Apache-2.0
using System.Runtime.ExceptionServices;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>
/// Sorts the lines of several tasks by time. Each node sends the lines of its tasks when it can, so they arrive in any order. Lines wait in
/// memory until the stream ends. If they need too much memory, the oldest line continues first: only very long logs can then have lines in a
/// wrong order.
/// </summary>
internal sealed class LogSorter
{
    // The memory of an object and its text in addition to the content of a line.
    private const int BytesPerLine = 300;

    private readonly PriorityQueue<LogMessage, (long Seconds, int Nanos, long Number)> _waiting = new();
    private readonly Dictionary<string, (long Seconds, int Nanos)> _last = new(StringComparer.Ordinal);
    private long _number;
    private long _bytes;

    /// <summary>Sorts the lines of a stream that ends.</summary>
    /// <param name="messages">The lines. The lines of one task must be in order.</param>
    /// <param name="maxBytes">The maximum memory for waiting lines.</param>
    /// <returns>The lines, ordered by time. A message of the manager does not wait.</returns>
    /// <exception cref="SwarmException">The stream ended with an error. All lines before it were returned.</exception>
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

    // The clock of a node can go back. The lines of a task still keep their order.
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
