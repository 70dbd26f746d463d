// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using Outcome = Swarm.Api.Ext.PlannedRun.Types.Outcome;

namespace Swarm.Manager;

/// <summary>Decides when a controller starts recurring work, handling overlaps, misfires and clock changes. Not thread-safe.</summary>
/// <remarks>
/// Derive from this class to describe one schedule, and call <see cref="Plan"/>. Store <see cref="Status"/> in the same transaction that
/// starts the run, so that no occurrence runs twice after a failover.
/// </remarks>
public abstract class CronPlanner
{
    private const int ShortHistoryEntries = 5;
    private const int ShortHistoryMisfires = 100;
    private const int MaxCountedMisfires = 10_000;
    private const string PreviousRuns = "the previous run had not ended";

    // The clocks of two managers differ by less than this. It is not a problem if the new leader is a little behind.
    private static readonly TimeSpan MaxClockSkew = TimeSpan.FromMinutes(1);

    private ScheduleStatus _stored = new();
    private DateTimeOffset _now;

    /// <summary>Gets the status to store.</summary>
    public ScheduleStatus Status { get; private set; } = new();

    /// <summary>Gets whether <see cref="Status"/> differs from the stored status.</summary>
    public bool HasChanged => !Status.Equals(_stored);

    /// <summary>Gets the run that must start now, in the transaction that stores <see cref="Status"/>. Null if there is none.</summary>
    public PlannedRun? Starting { get; private set; }

    /// <summary>Gets when to plan again, or null if no occurrence is left.</summary>
    public DateTimeOffset? Due { get; private set; }

    /// <summary>Gets whether the end of the current run changes the decision.</summary>
    internal bool WaitsForEnd { get; private set; }

    /// <summary>Gets the expression and time zone as a nonempty display string. When it changes, the schedule starts over.</summary>
    protected abstract string Rule { get; }

    /// <summary>Gets whether an unfinished run is in the way of the next one, so that <see cref="CronRule.Overlap"/> applies.</summary>
    protected abstract bool IsRunning { get; }

    /// <summary>Gets the number to assign to the next run.</summary>
    protected abstract ulong NextRunNumber { get; }

    /// <summary>Gets whether occurrences are recorded as paused instead of started. Default: false.</summary>
    protected virtual bool IsPaused => false;

    /// <summary>Gets when the current rule took effect. Default: null, which means when it is first planned.</summary>
    protected virtual DateTimeOffset? ChangedAt => null;

    /// <summary>Gets whether no host can run the work, so that occurrences wait until their deadline. Default: false.</summary>
    protected virtual bool LacksHost => false;

    /// <summary>Gets whether a new run leaves earlier ones running, rather than replacing them. Default: false.</summary>
    protected virtual bool IsParallel => false;

    /// <summary>Gets how many of the most recent overdue occurrences can still run. Default and minimum: 1.</summary>
    protected virtual int MaxCatchUp => 1;

    /// <summary>Gets whether to keep only 5 history entries and count only 100 misfires, for many schedules. Default: false.</summary>
    protected virtual bool HasShortHistory => false;

    /// <summary>Gets the last run's number and start time, for work that can also be started by hand.</summary>
    private protected virtual (ulong Number, DateTimeOffset Start)? LastRun => null;

    /// <summary>Plans at most one run. Call it again at <see cref="Due"/>, when a run finishes, and when the schedule changes.</summary>
    /// <param name="stored">The last stored status, or an empty one for a new schedule. It is not modified.</param>
    /// <param name="now">The controller's current time.</param>
    public void Plan(ScheduleStatus stored, DateTimeOffset now)
    {
        ArgumentNullException.ThrowIfNull(stored);
        _stored = stored;
        _now = now;
        Status = stored.Clone();
        Starting = null;
        Due = null;
        WaitsForEnd = false;
        if (ReadSchedule(out string? problem) is { } schedule)
        {
            var history = new ScheduleHistory(Status, schedule, HasShortHistory ? ShortHistoryEntries : ScheduleHistory.MaxEntries);
            EndRuns();
            Advance(schedule, history);
            problem ??= FindProblem(schedule, history);
        }

        Status.Problem = problem ?? "";
    }

    /// <summary>Records the new history entries in the controller's metrics. Call it after storing <see cref="Status"/>.</summary>
    /// <returns>The new problems to log, or null if there are none.</returns>
    public string? Report(IControllerContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        List<string> warnings = [];
        foreach (PlannedRun entry in Status.History.Where(entry => !_stored.History.Contains(entry)))
        {
            context.CountEvent(entry.Outcome == Outcome.Running ? "run" : entry.Outcome.ToString().ToLowerInvariant());
            if (entry.Outcome is Outcome.Failed or Outcome.Skipped or Outcome.Missed)
            {
                warnings.Add(ScheduleRecords.Describe(entry));
            }
        }

        if (Status.Problem.Length > 0 && Status.Problem != _stored.Problem && !warnings.Contains(Status.Problem))
        {
            warnings.Add(Status.Problem);
        }

        return warnings.Count == 0 ? null : ForeignText.Clean(string.Join("; ", warnings));
    }

    /// <summary>Parses the rule, typically with <see cref="CronRule.TryParse"/>. A non-null zone overrides the rule's time zone.</summary>
    protected abstract bool TryReadRule(
        TimeZoneInfo? zone,
        [NotNullWhen(true)] out CronRule? rule,
        [NotNullWhen(false)] out string? problem
    );

    /// <summary>Checks whether a run has finished. The failure is null if it succeeded.</summary>
    protected abstract bool HasEnded(PlannedRun run, out string? failure);

    /// <summary>Gets when the last run finished, or the minimum time if unknown.</summary>
    private protected virtual DateTimeOffset GetLastEnd(DateTimeOffset now) => DateTimeOffset.MinValue;

    private CronRule? ReadSchedule(out string? problem)
    {
        if (TryReadRule(zone: null, out CronRule? schedule, out problem))
        {
            return schedule;
        }

        // The leader that has accepted the schedule knew its time zone. Its last offset is right until the next change of daylight saving time.
        TimeZoneInfo offset = TimeZoneInfo.CreateCustomTimeZone("offset", TimeSpan.FromMinutes(Status.UtcOffsetMinutes), null, null);
        if (Status.Rule == Rule && TryReadRule(offset, out schedule, out _))
        {
            problem = $"the leader starts the runs with the last known offset from UTC, because {problem}";
            return schedule;
        }

        problem = $"the leader starts no runs, because {problem}";
        Status.Next = null;
        Status.Rule = "";
        return null;
    }

    private void EndRuns()
    {
        foreach (PlannedRun entry in Status.History)
        {
            if (entry.Outcome == Outcome.Running && HasEnded(entry, out string? error))
            {
                (entry.Outcome, entry.Reason) = error is null ? (Outcome.Ran, "") : (Outcome.Failed, error);
            }
        }
    }

    private void Advance(CronRule schedule, ScheduleHistory history)
    {
        DateTimeOffset? next = FindFirstOpen(schedule, history);
        if (next <= _now)
        {
            next = HandleDueTimes(schedule, history, next.Value);
        }

        Status.Next = next?.ToTimestamp();
        Status.UtcOffsetMinutes = (int)schedule.TimeZone.GetUtcOffset(next ?? _now).TotalMinutes;
        Due ??= next;
        WaitsForEnd |= history.Running is not null;
    }

    private DateTimeOffset? FindFirstOpen(CronRule schedule, ScheduleHistory history)
    {
        string rule = Rule;
        if (Status.Rule != rule)
        {
            // A schedule applies from the last change of its target. So a new schedule starts no run for a time in the past.
            Status.Rule = rule;
            Status.Handled.Clear();
            return schedule.GetNext(ChangedAt is { } changed && changed < _now ? changed : _now);
        }

        // If the clock was set back, times before the stored one are still to come.
        DateTimeOffset? coming = history.GetNext(_now);
        return Status.Next.ToTime() is { } stored && !(coming < stored) ? stored : coming;
    }

    // Returns the first time that stays open.
    private DateTimeOffset? HandleDueTimes(CronRule schedule, ScheduleHistory history, DateTimeOffset first)
    {
        bool runs = IsRunning;
        DateTimeOffset busyUntil;
        if (schedule.Overlap == CronOverlap.Replace)
        {
            busyUntil = DateTimeOffset.MinValue;
        }
        else if (runs)
        {
            busyUntil = _now;
        }
        else
        {
            busyUntil = GetLastEnd(_now);
        }

        DateTimeOffset tooLate = _now - schedule.Deadline;
        DateTimeOffset firstKept = history.FindFirstOfLast(first, _now, Math.Max(1, MaxCatchUp));
        DateTimeOffset lastLost = tooLate < firstKept ? firstKept.AddSeconds(-1) : tooLate;
        DateTimeOffset? next = first;
        for (int count = 1; next is { } planned && planned <= _now; count++)
        {
            next = history.GetNext(planned);
            bool wasBusy = planned <= busyUntil && (runs || !(planned < LastRun?.Start));

            // The time for which a run must wait for the previous one does not make it late.
            DateTimeOffset possible = wasBusy && schedule.Overlap == CronOverlap.Wait ? busyUntil : planned;
            if (FindObstacle(schedule, planned, wasBusy, isLate: possible <= tooLate || planned < firstKept) is ({ } outcome, { } reason))
            {
                PlannedRun entry = history.Add(planned, outcome, reason);
                if (count >= (HasShortHistory ? ShortHistoryMisfires : MaxCountedMisfires) && next < lastLost)
                {
                    entry.HasMore = true;
                    entry.Times.Last = lastLost.ToTimestamp();
                    next = history.GetNext(lastLost);
                }
            }
            else if (LacksHost || (runs && schedule.Overlap == CronOverlap.Wait))
            {
                DateTimeOffset? coming = history.GetNext(_now);
                Due = !LacksHost || coming < possible + schedule.Deadline ? coming : possible + schedule.Deadline;
                WaitsForEnd = true;
                return planned;
            }
            else
            {
                // Each plan starts one run. A further time that is due needs the next plan.
                Start(history, planned);
                return next;
            }
        }

        return next;
    }

    private (Outcome? Outcome, string? Reason) FindObstacle(CronRule schedule, DateTimeOffset planned, bool wasBusy, bool isLate)
    {
        if (IsPaused)
        {
            return (Outcome.Paused, "the schedule was paused");
        }

        // A person has started this run, or a SwarmKit leader, which keeps no history.
        if (LastRun is { } last && planned <= last.Start && last.Start <= _now && !IsPlanned(last.Number))
        {
            return (Outcome.Skipped, "another run has started at this time or later");
        }

        if (wasBusy && (isLate || schedule.Overlap == CronOverlap.Skip))
        {
            return (Outcome.Skipped, PreviousRuns);
        }

        if (isLate && LacksHost)
        {
            return (Outcome.Missed, "no running host had the code to run it");
        }

        return isLate ? (Outcome.Missed, "the cluster had no leader at this time, or the clock of the leader has jumped") : default;
    }

    private bool IsPlanned(ulong run) => Status.History.Any(e => e.Outcome <= Outcome.Failed && e.Run == run);

    private void Start(ScheduleHistory history, DateTimeOffset planned)
    {
        if (!IsParallel && history.Running is { } replaced)
        {
            replaced.Outcome = Outcome.Failed;
            replaced.Reason = "a later run has stopped it";
        }

        Starting = history.Add(planned, Outcome.Running);
        Starting.Run = NextRunNumber;
    }

    private string? FindProblem(CronRule schedule, ScheduleHistory history)
    {
        if (schedule.GetNext(_now) is { } coming && history.FindHandledUntil(coming) is { } until && until > _now + MaxClockSkew)
        {
            return $"the planned times until {ScheduleRecords.Format(until.ToTimestamp())} have already run, and do not run again. "
                + "The clock of the leader is behind, or a clock was ahead before";
        }

        return !IsPaused && history.FindProblem() is { } entry ? ScheduleRecords.Describe(entry) : null;
    }
}
