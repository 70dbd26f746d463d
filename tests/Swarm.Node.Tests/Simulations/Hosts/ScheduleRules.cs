// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Outcome = Swarm.Api.Ext.ScheduleOccurrence.Types.Outcome;

namespace Swarm.Hosting.Tests.Hosts;

/// <summary>Checks a schedule that is due every minute: no occurrence runs twice, and each one either ran or was reported.</summary>
/// <param name="hasCompleted">Returns whether a run's code actually completed.</param>
internal sealed class ScheduleRules(Func<ScheduleOccurrence, bool> hasCompleted)
{
    // The occurrences that started a run, and everything reported about occurrences.
    private readonly Dictionary<DateTimeOffset, ScheduleOccurrence> _runs = [];
    private readonly HashSet<(DateTimeOffset First, DateTimeOffset Last)> _reported = [];
    private DateTimeOffset? _firstOccurrence;
    private ScheduleStatus? _schedule;

    public string? Observe(ScheduleStatus stored)
    {
        _schedule = stored;
        foreach (ScheduleOccurrence entry in stored.History)
        {
            DateTimeOffset first = entry.Times.First.ToDateTimeOffset();
            DateTimeOffset last = entry.Times.Last.ToDateTimeOffset();
            _reported.Add((first, last));
            _firstOccurrence ??= first;
            if (entry.Outcome is Outcome.Running or Outcome.Ran or Outcome.Failed)
            {
                if (_runs.TryGetValue(first, out ScheduleOccurrence? known) && known.Run != entry.Run)
                {
                    return $"occurrence {first:u} started both runs {known.Run} and {entry.Run}";
                }

                _runs[first] = entry;
            }

            if (entry.Outcome == Outcome.Ran && !hasCompleted(entry))
            {
                return $"the history says that {first:u} ran, but run {entry.Run} never completed";
            }
        }

        return null;
    }

    public string? FindLostRun(DateTimeOffset faultsEnded, DateTimeOffset now)
    {
        DateTimeOffset last = now.AddTicks(-(now.Ticks % TimeSpan.TicksPerMinute));
        if (last <= faultsEnded || _runs.GetValueOrDefault(last)?.Outcome != Outcome.Ran)
        {
            return $"occurrence {last:u} has not run: {_schedule}";
        }

        for (DateTimeOffset due = last; due >= _firstOccurrence && due >= last.Date; due = due.AddMinutes(-1))
        {
            if (!_reported.Any(range => range.First <= due && due <= range.Last))
            {
                return $"occurrence {due:u} was neither run nor reported: {_schedule}";
            }
        }

        return null;
    }
}
