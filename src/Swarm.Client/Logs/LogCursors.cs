// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>
/// Tracks a reader's position in each task's log streams, and drops duplicate lines after resubscribing. Deterministic. Not thread-safe.
/// </summary>
/// <remarks>
/// A subscription has a single start time for all tasks, so a resumed one must start at the task that is furthest behind.
/// </remarks>
/// <param name="options">The original subscription options.</param>
/// <param name="start">When the first subscription started.</param>
internal sealed class LogCursors(LogSubscriptionOptions options, DateTimeOffset start)
{
    private const int MaxCursors = 100_000;

    // All nodes are assumed to have sent their initial tail within this time.
    private static readonly TimeSpan TailTime = TimeSpan.FromMinutes(1);

    private readonly Dictionary<(string TaskId, LogStream Stream), Cursor> _cursors = [];
    private readonly int? _tail = options.GetLastLines();

    // Lines older than this fall outside the requested tail, unless their task has already sent earlier lines.
    private DateTimeOffset _newSince = DateTimeOffset.MinValue;

    // Saves a lookup for each further line of a block.
    private (LogMessage Line, DateTimeOffset Time, Cursor Cursor)? _last;

    /// <summary>Checks whether some tasks may not have sent their initial tail yet.</summary>
    public bool MayMissTail(DateTimeOffset now) => _tail > 0 && now - start < TailTime;

    /// <summary>Prepares to request the tail again for tasks that have not sent any lines.</summary>
    /// <returns>The filter to use instead of <see cref="Accept"/> for that subscription.</returns>
    public Func<LogMessage, bool> ResumeTail()
    {
        HashSet<string> known = [.. _cursors.Keys.Select(static key => key.TaskId)];
        _newSince = DateTimeOffset.MinValue;
        return line => !IsNotice(line) && !known.Contains(line.Context.TaskId) && TimeOf(line) < start && Accept(line);
    }

    /// <summary>Prepares to resubscribe, and returns options that cover all missed lines.</summary>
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

    /// <summary>Advances the cursor for a line and decides whether to deliver it.</summary>
    /// <returns>False if the line is a duplicate or was not requested.</returns>
    public bool Accept(LogMessage line)
    {
        if (IsNotice(line))
        {
            return true;
        }

        if (_last is { } last && IsSameBlock(last.Line, line))
        {
            return last.Cursor.Accept(last.Time, line.Data.GetHashCode());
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

        _last = (line, time, cursor);
        return cursor.Accept(time, line.Data.GetHashCode());
    }

    private static bool IsSameBlock(LogMessage a, LogMessage b) =>
        ReferenceEquals(a.Context, b.Context) && ReferenceEquals(a.Timestamp, b.Timestamp) && a.Stream == b.Stream;

    // Notices come from the manager rather than from a task.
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

    // Timestamps can repeat or go backward, so a position is the highest timestamp plus the number of lines since it first appeared.
    private sealed class Cursor
    {
        private long _count;
        private int _lastHash;

        public DateTimeOffset Latest { get; private set; }

        // How many of the counted lines the current subscription has replayed, or null once it has caught up.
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
                // A tail can start between lines that share a timestamp, leaving the count too low, so the content must match too.
                Repeated = repeated + 1 >= _count && hash == _lastHash ? null : repeated + 1;
            }

            return false;
        }
    }
}
