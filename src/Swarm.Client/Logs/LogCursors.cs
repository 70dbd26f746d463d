// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>
/// Remembers how far a reader has read each stream of each task, and drops the lines that a later subscription sends again. A deterministic
/// state machine, not thread-safe.
/// </summary>
/// <remarks>
/// A subscription has only one start time for all tasks, and any task can be behind the others. So a later subscription starts early
/// enough for all of them.
/// </remarks>
/// <param name="options">The options of the reader.</param>
/// <param name="start">The time of the first subscription.</param>
internal sealed class LogCursors(LogSubscriptionOptions options, DateTimeOffset start)
{
    private const int MaxCursors = 100_000;

    // After this time, all nodes have sent the last lines that their tasks had at the start.
    private static readonly TimeSpan TailTime = TimeSpan.FromMinutes(1);

    private readonly Dictionary<(string TaskId, LogStream Stream), Cursor> _cursors = [];
    private readonly int? _tail = options.GetLastLines();

    // Lines before this time are not part of the tail, unless their task has already sent earlier lines.
    private DateTimeOffset _newSince = DateTimeOffset.MinValue;

    /// <summary>Checks whether tasks without lines may not have sent their tail yet.</summary>
    public bool MayMissTail(DateTimeOffset now) => _tail > 0 && now - start < TailTime;

    /// <summary>Prepares a subscription that requests only the tail again.</summary>
    /// <returns>The function that replaces <see cref="Accept"/> for this subscription.</returns>
    public Func<LogMessage, bool> ResumeTail()
    {
        HashSet<string> known = [.. _cursors.Keys.Select(static key => key.TaskId)];
        _newSince = DateTimeOffset.MinValue;
        return line => !IsNotice(line) && !known.Contains(line.Context.TaskId) && TimeOf(line) < start && Accept(line);
    }

    /// <summary>Prepares a subscription that contains all missing lines, and returns its options.</summary>
    public LogSubscriptionOptions Resume()
    {
        DateTimeOffset since = start;
        foreach (Cursor cursor in _cursors.Values)
        {
            cursor.Repeated = 0;
            since = cursor.Latest < since ? cursor.Latest : since;
        }

        if (_tail is null)
        {
            return options;
        }

        _newSince = start;
        return options.WithTail(0).WithSince(options.Since.ToTime() > since ? options.Since : Timestamp.FromDateTimeOffset(since));
    }

    /// <summary>Processes a line.</summary>
    /// <returns>False if the reader already has the line, or has not requested it.</returns>
    public bool Accept(LogMessage line)
    {
        if (IsNotice(line))
        {
            return true;
        }

        DateTimeOffset time = TimeOf(line);
        if (!_cursors.TryGetValue((line.Context.TaskId, line.Stream), out Cursor? cursor))
        {
            LogStream other = line.Stream == LogStream.Stdout ? LogStream.Stderr : LogStream.Stdout;
            bool followsOther = time > _cursors.GetValueOrDefault((line.Context.TaskId, other))?.Latest;
            if (time < _newSince && !followsOther)
            {
                return false;
            }

            RemoveOldest();
            cursor = new Cursor();
            _cursors.Add((line.Context.TaskId, line.Stream), cursor);
        }

        return cursor.Accept(time, line.Data.GetHashCode());
    }

    // The manager writes these lines itself.
    private static bool IsNotice(LogMessage line) => line.Context is not { TaskId.Length: > 0, NodeId.Length: > 0 };

    private static DateTimeOffset TimeOf(LogMessage line) => line.Timestamp.ToTime() ?? DateTimeOffset.UnixEpoch;

    private void RemoveOldest()
    {
        if (_cursors.Count >= MaxCursors)
        {
            foreach (var oldest in _cursors.OrderBy(static c => c.Value.Latest).Take(MaxCursors / 10).ToList())
            {
                _cursors.Remove(oldest.Key);
            }
        }
    }

    // Lines can have the same time, and a clock can go back. So a position is the latest time, and the lines since its first line.
    private sealed class Cursor
    {
        private long _count;
        private int _lastHash;

        public DateTimeOffset Latest { get; private set; }

        // The number of these lines that the current subscription has sent again. Null after it has reached the position.
        public long? Repeated { get; set; }

        public bool Accept(DateTimeOffset time, int hash)
        {
            if (time > Latest)
            {
                Latest = time;
                Repeated = null;
                _count = 0;
            }

            if (Repeated is not { } repeated)
            {
                _count++;
                _lastHash = hash;
                return true;
            }

            if (repeated > 0 || time == Latest)
            {
                // A tail can start between two lines with the same time. Then the count is too low, so the text must match, too.
                Repeated = repeated + 1 >= _count && hash == _lastHash ? null : repeated + 1;
            }

            return false;
        }
    }
}
