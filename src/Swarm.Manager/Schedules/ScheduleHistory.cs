// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Core;
using Outcome = Swarm.Api.Ext.ScheduleOccurrence.Types.Outcome;

namespace Swarm.Manager;

/// <summary>Records the outcome of each occurrence of a schedule, regardless of how runs are executed. Not thread-safe.</summary>
/// <param name="status">The schedule status, which is modified in place.</param>
/// <param name="maxEntries">The maximum history length. Unfinished runs are kept even beyond this limit.</param>
internal sealed class ScheduleHistory(ScheduleStatus status, CronSchedule schedule, int maxEntries)
{
    public const int MaxEntries = 20;

    private const int MaxRanges = 8;

    // The number of consecutive skips that suggests a hung run rather than just a slow one.
    private const int MaxSkipped = 3;

    /// <summary>Gets the entry for the unfinished run, or null if there is none.</summary>
    public ScheduleOccurrence? Running => status.History.FirstOrDefault(static entry => entry.Outcome == Outcome.Running);

    /// <summary>Gets the next occurrence after a given time, skipping any that already ran before the clock was set back.</summary>
    public DateTimeOffset? GetNext(DateTimeOffset after)
    {
        DateTimeOffset? next = schedule.GetNext(after);
        while (next is { } time && FindHandledUntil(time) is { } last)
        {
            next = schedule.GetNext(last);
        }

        return next;
    }

    /// <summary>Finds the earliest of the last <c>count</c> occurrences in a range, without enumerating the whole range.</summary>
    /// <param name="first">The first occurrence in the range.</param>
    /// <param name="now">The end of the range.</param>
    /// <param name="count">The number of trailing occurrences to consider.</param>
    public DateTimeOffset FindEarliestOfLast(DateTimeOffset first, DateTimeOffset now, int count)
    {
        for (TimeSpan window = TimeSpan.FromMinutes(1); ; window *= 4)
        {
            bool isWholeRange = now - first <= window;
            var last = new Queue<DateTimeOffset>();
            for (DateTimeOffset? time = isWholeRange ? first : GetNext(now - window); time <= now; time = GetNext(time.Value))
            {
                last.Enqueue(time.Value);
                if (last.Count > count)
                {
                    last.Dequeue();
                }
            }

            if (isWholeRange || last.Count == count)
            {
                return last.Peek();
            }
        }
    }

    /// <summary>Gets the end of the handled range that contains an occurrence, or null if it hasn't been handled.</summary>
    public DateTimeOffset? FindHandledUntil(DateTimeOffset time) =>
        status.Handled.FirstOrDefault(range => range.First.ToTime() <= time && time <= range.Last.ToTime())?.Last.ToTime();

    /// <summary>Records an occurrence. One that starts no run is merged into the previous entry if the outcome and reason match.</summary>
    public ScheduleOccurrence Add(DateTimeOffset time, Outcome outcome, string reason = "")
    {
        // Mark only occurrences that ran. If the clock is ahead, the others must be able to run once it is corrected.
        if (outcome == Outcome.Running)
        {
            MarkHandled(time);
        }

        if (
            outcome != Outcome.Running
            && status.History is [.., var last]
            && last.Outcome == outcome
            && last.Reason == reason
            && last.Times?.Last.ToTime() < time
        )
        {
            last.Count++;
            last.Times.Last = time.ToTimestamp();
            return last;
        }

        var entry = new ScheduleOccurrence
        {
            Outcome = outcome,
            Times = new OccurrenceRange { First = time.ToTimestamp(), Last = time.ToTimestamp() },
            Count = 1,
            Reason = reason,
        };
        status.History.Add(entry);
        while (status.History.Count > maxEntries && status.History.SkipLast(1).FirstOrDefault(HasFinished) is { } oldest)
        {
            status.History.Remove(oldest);
        }

        return entry;
    }

    /// <summary>Gets the entry that shows the schedule is failing or stuck, or null if it is healthy.</summary>
    public ScheduleOccurrence? FindProblem()
    {
        if (Running is not null && status.History[^1] is { Outcome: Outcome.Skipped, Count: >= MaxSkipped } skipped)
        {
            return skipped;
        }

        var latest = status.History.LastOrDefault(static e => e.Outcome is Outcome.Ran or Outcome.Failed or Outcome.Missed);
        if (latest is not null && latest.Outcome != Outcome.Ran)
        {
            return latest;
        }

        return null;
    }

    private static bool HasFinished(ScheduleOccurrence entry) => entry.Outcome != Outcome.Running;

    private bool FollowsHandled(DateTimeOffset time) =>
        status.Handled.Count > 0 && status.Handled[^1].Last.ToTime() is { } last && schedule.GetNext(last) == time;

    private void MarkHandled(DateTimeOffset time)
    {
        if (!FollowsHandled(time))
        {
            status.Handled.Add(new OccurrenceRange { First = time.ToTimestamp() });
        }

        status.Handled[^1].Last = time.ToTimestamp();
        if (status.Handled.Count > MaxRanges)
        {
            status.Handled.RemoveAt(0);
        }
    }
}
