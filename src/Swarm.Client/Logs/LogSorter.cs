// SPDX-License-Identifier: Apache-2.0
using System.Runtime.ExceptionServices;
using Swarm.Api;
using Swarm.Core;
using SortKey = (long Ticks, long Number);

namespace Swarm.Client;

/// <summary>
/// Sorts log lines from several tasks by timestamp. Nodes send lines independently, so they are buffered until the stream completes. If the
/// buffer fills up, the oldest lines are emitted early, which can leave very large logs partly out of order.
/// </summary>
internal sealed class LogSorter
{
    // The estimated memory overhead per line, on top of its content.
    private const int BytesPerLine = 300;

    // Each task's lines are already in order, so only its first line competes with those of other tasks.
    private readonly PriorityQueue<TaskLines, SortKey> _waiting = new();
    private readonly Dictionary<string, TaskLines> _tasks = new(StringComparer.Ordinal);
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
        if (!_tasks.TryGetValue(message.Context.TaskId, out TaskLines? task))
        {
            task = new TaskLines();
            _tasks.Add(message.Context.TaskId, task);
        }

        long ticks = (message.Timestamp.ToTime() ?? DateTimeOffset.UnixEpoch).UtcTicks;
        task.LatestTicks = Math.Max(task.LatestTicks, ticks);
        SortKey key = (task.LatestTicks, _number++);
        if (task.Lines.Count == 0)
        {
            _waiting.Enqueue(task, key);
        }

        task.Lines.Enqueue((message, key));
        _bytes += SizeOf(message);
    }

    private LogMessage Take()
    {
        TaskLines task = _waiting.Dequeue();
        LogMessage message = task.Lines.Dequeue().Message;
        if (task.Lines.TryPeek(out (LogMessage Message, SortKey Key) next))
        {
            _waiting.Enqueue(task, next.Key);
        }
        else
        {
            task.Lines.TrimExcess();
        }

        _bytes -= SizeOf(message);
        return message;
    }

    private sealed class TaskLines
    {
        public Queue<(LogMessage Message, SortKey Key)> Lines { get; } = new();

        public long LatestTicks { get; set; }
    }
}
