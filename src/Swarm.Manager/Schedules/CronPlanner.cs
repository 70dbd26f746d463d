// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using Outcome = Swarm.Api.Ext.ScheduleOccurrence.Types.Outcome;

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
    private const string PreviousRuns = "the previous run was still in progress";

    // The assumed maximum clock skew between managers. A new leader that lags by less than this isn't reported as a problem.
    private static readonly TimeSpan MaxClockSkew = TimeSpan.FromMinutes(1);

    private ScheduleStatus _stored = new();
    private DateTimeOffset _now;

    /// <summary>Gets the status to store.</summary>
    public ScheduleStatus Status { get; private set; } = new();

    /// <summary>Gets whether <see cref="Status"/> differs from the stored status.</summary>
    public bool HasChanged => !Status.Equals(_stored);

    /// <summary>Gets the run to start in the transaction that stores <see cref="Status"/>, or null if there is none.</summary>
    public ScheduleOccurrence? Starting { get; private set; }

    /// <summary>Gets the time when to plan again, or null if no occurrence is left.</summary>
    public DateTimeOffset? Due { get; private set; }

    /// <summary>Gets whether to plan again when the current run finishes.</summary>
    internal bool WaitsForCompletion { get; private set; }

    /// <summary>Gets the expression and time zone as a nonempty display string. When it changes, the schedule starts over.</summary>
    protected abstract string Rule { get; }

    /// <summary>Gets whether an unfinished run would overlap the next one, in which case <see cref="CronSchedule.Overlap"/> applies.</summary>
    protected abstract bool IsRunning { get; }

    /// <summary>Gets the number to assign to the next run.</summary>
    protected abstract ulong NextRunNumber { get; }

    /// <summary>Gets whether occurrences are recorded as paused instead of started. The default is false.</summary>
    protected virtual bool IsPaused => false;

    /// <summary>Gets the time when the current rule took effect. The default is null, meaning when it is first planned.</summary>
    protected virtual DateTimeOffset? ChangedAt => null;

    /// <summary>Gets whether no host can run the work, in which case occurrences wait until their deadline. The default is false.</summary>
    protected virtual bool LacksHost => false;

    /// <summary>Gets whether a new run leaves earlier ones running instead of replacing them. The default is false.</summary>
    protected virtual bool IsParallel => false;

    /// <summary>Gets how many of the most recent overdue occurrences can still run. The default and minimum is 1.</summary>
    protected virtual int MaxCatchUp => 1;

    /// <summary>
    /// Gets whether to keep only 5 history entries and count at most 100 misfires, which helps when there are many schedules. The default
    /// is false.
    /// </summary>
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
        WaitsForCompletion = false;
        if (ReadSchedule(out string? problem) is { } schedule)
        {
            var history = new ScheduleHistory(Status, schedule, HasShortHistory ? ShortHistoryEntries : ScheduleHistory.MaxEntries);
            RecordFinishedRuns();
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
        foreach (ScheduleOccurrence entry in Status.History.Where(entry => !_stored.History.Contains(entry)))
        {
            context.CountEvent(entry.Outcome == Outcome.Running ? "run" : entry.Outcome.ToString().ToLowerInvariant());
            if (entry.Outcome is Outcome.Failed or Outcome.Skipped or Outcome.Missed)
            {
                warnings.Add(BatchJobSchedule.Describe(entry));
            }
        }

        if (Status.Problem.Length > 0 && Status.Problem != _stored.Problem && !warnings.Contains(Status.Problem))
        {
            warnings.Add(Status.Problem);
        }

        return warnings.Count == 0 ? null : UntrustedText.Sanitize(string.Join("; ", warnings));
    }

    /// <summary>Parses the rule, typically with <see cref="CronSchedule.TryParse"/>. A non-null zone overrides the rule's time zone.</summary>
    protected abstract bool TryReadRule(
        TimeZoneInfo? zone,
        [NotNullWhen(true)] out CronSchedule? rule,
        [NotNullWhen(false)] out string? problem
    );

    /// <summary>Checks whether a run has finished. The failure is null if it succeeded.</summary>
    protected abstract bool HasFinished(ScheduleOccurrence run, out string? failure);

    /// <summary>Gets the time when the last run finished, or the minimum time if unknown.</summary>
    private protected virtual DateTimeOffset GetLastFinishTime(DateTimeOffset now) => DateTimeOffset.MinValue;

    private CronSchedule? ReadSchedule(out string? problem)
    {
        if (TryReadRule(zone: null, out CronSchedule? schedule, out problem))
        {
            return schedule;
        }

        // This leader may lack the time zone that an earlier leader accepted. The last known UTC offset stays correct until the next
        // daylight saving transition.
        TimeZoneInfo offset = TimeZoneInfo.CreateCustomTimeZone("offset", TimeSpan.FromMinutes(Status.UtcOffsetMinutes), null, null);
        if (Status.Rule == Rule && TryReadRule(offset, out schedule, out _))
        {
            problem = $"the leader is scheduling runs with the last known UTC offset because {problem}";
            return schedule;
        }

        problem = $"the leader is not starting any runs because {problem}";
        Status.Next = null;
        Status.Rule = "";
        return null;
    }

    private void RecordFinishedRuns()
    {
        foreach (ScheduleOccurrence entry in Status.History)
        {
            if (entry.Outcome == Outcome.Running && HasFinished(entry, out string? error))
            {
                (entry.Outcome, entry.Reason) = error is null ? (Outcome.Ran, "") : (Outcome.Failed, error);
            }
        }
    }

    private void Advance(CronSchedule schedule, ScheduleHistory history)
    {
        DateTimeOffset? next = FindFirstUnhandled(schedule, history);
        if (next <= _now)
        {
            next = HandleDueOccurrences(schedule, history, next.Value);
        }

        Status.Next = next?.ToTimestamp();
        Status.UtcOffsetMinutes = (int)schedule.TimeZone.GetUtcOffset(next ?? _now).TotalMinutes;
        Due ??= next;
        WaitsForCompletion |= history.Running is not null;
    }

    private DateTimeOffset? FindFirstUnhandled(CronSchedule schedule, ScheduleHistory history)
    {
        string rule = Rule;
        if (Status.Rule != rule)
        {
            // A schedule takes effect when its target was last changed, so earlier occurrences never run.
            Status.Rule = rule;
            Status.Handled.Clear();
            return schedule.GetNext(ChangedAt is { } changed && changed < _now ? changed : _now);
        }

        // If the clock was set back, the next occurrence may be earlier than the stored one.
        DateTimeOffset? coming = history.GetNext(_now);
        return Status.Next.ToTime() is { } stored && !(coming < stored) ? stored : coming;
    }

    // Returns the first occurrence that is still unhandled.
    private DateTimeOffset? HandleDueOccurrences(CronSchedule schedule, ScheduleHistory history, DateTimeOffset first)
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
            busyUntil = GetLastFinishTime(_now);
        }

        DateTimeOffset tooLate = _now - schedule.Deadline;
        DateTimeOffset firstKept = history.FindEarliestOfLast(first, _now, Math.Max(1, MaxCatchUp));
        DateTimeOffset lastLost = tooLate < firstKept ? firstKept.AddSeconds(-1) : tooLate;
        DateTimeOffset? next = first;
        for (int count = 1; next is { } scheduledAt && scheduledAt <= _now; count++)
        {
            next = history.GetNext(scheduledAt);
            bool wasBusy = scheduledAt <= busyUntil && (runs || !(scheduledAt < LastRun?.Start));

            // Time spent waiting for the previous run doesn't count toward the deadline.
            DateTimeOffset possible = wasBusy && schedule.Overlap == CronOverlap.Wait ? busyUntil : scheduledAt;
            if (
                FindObstacle(schedule, scheduledAt, wasBusy, isLate: possible <= tooLate || scheduledAt < firstKept) is
                ({ } outcome, { } reason)
            )
            {
                ScheduleOccurrence entry = history.Add(scheduledAt, outcome, reason);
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
                WaitsForCompletion = true;
                return scheduledAt;
            }
            else
            {
                // Start at most one run per plan. Any other due occurrences wait for the next call.
                Start(history, scheduledAt);
                return next;
            }
        }

        return next;
    }

    private (Outcome? Outcome, string? Reason) FindObstacle(CronSchedule schedule, DateTimeOffset scheduledAt, bool wasBusy, bool isLate)
    {
        if (IsPaused)
        {
            return (Outcome.Paused, "the schedule was paused");
        }

        // The last run was started manually or by a SwarmKit leader, which keeps no history.
        if (LastRun is { } last && scheduledAt <= last.Start && last.Start <= _now && !IsPlanned(last.Number))
        {
            return (Outcome.Skipped, "another run started at or after this time");
        }

        if (wasBusy && (isLate || schedule.Overlap == CronOverlap.Skip))
        {
            return (Outcome.Skipped, PreviousRuns);
        }

        if (isLate && LacksHost)
        {
            return (Outcome.Missed, "no running host had the code to run it");
        }

        return isLate ? (Outcome.Missed, "the cluster had no leader that could run it at the time, or the leader's clock jumped") : default;
    }

    private bool IsPlanned(ulong run) => Status.History.Any(e => e.Outcome <= Outcome.Failed && e.Run == run);

    private void Start(ScheduleHistory history, DateTimeOffset scheduledAt)
    {
        if (!IsParallel && history.Running is { } replaced)
        {
            replaced.Outcome = Outcome.Failed;
            replaced.Reason = "stopped by a later run";
        }

        Starting = history.Add(scheduledAt, Outcome.Running);
        Starting.Run = NextRunNumber;
    }

    private string? FindProblem(CronSchedule schedule, ScheduleHistory history)
    {
        if (schedule.GetNext(_now) is { } coming && history.FindHandledUntil(coming) is { } until && until > _now + MaxClockSkew)
        {
            return $"the occurrences up to {BatchJobSchedule.Format(until.ToTimestamp())} have already run and will not run again. "
                + "The leader's clock is behind, or a clock was previously ahead";
        }

        return !IsPaused && history.FindProblem() is { } entry ? BatchJobSchedule.Describe(entry) : null;
    }
}
