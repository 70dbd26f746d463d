// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using Outcome = Swarm.Api.Ext.PlannedRun.Types.Outcome;

namespace Swarm.Manager;

/// <summary>The next step of a schedule. It depends only on the store and the time.</summary>
internal sealed class NextRunPlan
{
    private const string PreviousRuns = "the previous run had not ended";

    // The clocks of two managers differ by less than this. It is not a problem if the new leader is a little behind.
    private static readonly TimeSpan MaxClockSkew = TimeSpan.FromMinutes(1);

    private readonly ICronTarget _target;
    private readonly ScheduleStatus _stored;
    private readonly DateTimeOffset _now;

    /// <summary>Decides the next step.</summary>
    public NextRunPlan(ICronTarget target, ScheduleStatus stored, DateTimeOffset now)
    {
        _target = target;
        _stored = stored;
        _now = now;
        Status = stored.Clone();
        if (ReadSchedule(out string? problem) is { } schedule)
        {
            RunPolicy policy = target.GetPolicy(schedule);
            var history = new ScheduleHistory(Status, schedule, policy.MaxEntries);
            EndRuns();
            Advance(schedule, policy, history);
            problem ??= FindProblem(schedule, history);
        }

        Status.Problem = problem ?? "";
    }

    /// <summary>Gets the status to store.</summary>
    public ScheduleStatus Status { get; }

    /// <summary>Gets whether <see cref="Status"/> differs from the stored status.</summary>
    public bool HasChanged => !Status.Equals(_stored);

    /// <summary>Gets the run that must start now, in the transaction that stores <see cref="Status"/>. Null if there is none.</summary>
    public PlannedRun? Starting { get; private set; }

    /// <summary>Gets the time of the next decision. Null if there is no planned time.</summary>
    public DateTimeOffset? Due { get; private set; }

    /// <summary>Gets whether the end of the current run changes the decision.</summary>
    public bool WaitsForEnd { get; private set; }

    /// <summary>Counts the new entries of the history. Call it after the write.</summary>
    /// <returns>The problems for the log. Null if there are none.</returns>
    public string? Report(IControllerContext context)
    {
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

    private CronRule? ReadSchedule(out string? problem)
    {
        if (_target.TryReadRule(zone: null, out CronRule? schedule, out problem))
        {
            return schedule;
        }

        // The leader that has accepted the schedule knew its time zone. Its last offset is right until the next change of daylight saving time.
        TimeZoneInfo offset = TimeZoneInfo.CreateCustomTimeZone("offset", TimeSpan.FromMinutes(Status.UtcOffsetMinutes), null, null);
        if (Status.Rule == _target.Rule && _target.TryReadRule(offset, out schedule, out _))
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
            if (entry.Outcome == Outcome.Running && _target.HasEnded(entry, out string? error))
            {
                (entry.Outcome, entry.Reason) = error is null ? (Outcome.Ran, "") : (Outcome.Failed, error);
            }
        }
    }

    private void Advance(CronRule schedule, RunPolicy policy, ScheduleHistory history)
    {
        DateTimeOffset? next = FindFirstOpen(schedule, history);
        if (next <= _now)
        {
            next = HandleDueTimes(policy, history, next.Value);
        }

        Status.Next = next?.ToTimestamp();
        Status.UtcOffsetMinutes = (int)schedule.TimeZone.GetUtcOffset(next ?? _now).TotalMinutes;
        Due ??= next;
        WaitsForEnd |= history.Running is not null;
    }

    private DateTimeOffset? FindFirstOpen(CronRule schedule, ScheduleHistory history)
    {
        string rule = _target.Rule;
        if (Status.Rule != rule)
        {
            // A schedule applies from the last change of its target. So a new schedule starts no run for a time in the past.
            Status.Rule = rule;
            Status.Handled.Clear();
            return schedule.GetNext(_target.ChangedAt is { } changed && changed < _now ? changed : _now);
        }

        // If the clock was set back, times before the stored one are still to come.
        DateTimeOffset? coming = history.GetNext(_now);
        return Status.Next.ToTime() is { } stored && !(coming < stored) ? stored : coming;
    }

    // Returns the first time that stays open.
    private DateTimeOffset? HandleDueTimes(RunPolicy policy, ScheduleHistory history, DateTimeOffset first)
    {
        bool runs = _target.IsRunning;
        DateTimeOffset busyUntil;
        if (policy.Overlap == CronOverlap.Replace)
        {
            busyUntil = DateTimeOffset.MinValue;
        }
        else if (runs)
        {
            busyUntil = _now;
        }
        else
        {
            busyUntil = _target.GetLastEnd(_now);
        }

        DateTimeOffset tooLate = _now - policy.Deadline;
        DateTimeOffset firstKept = history.FindFirstOfLast(first, _now, policy.CatchUp);
        DateTimeOffset lastLost = tooLate < firstKept ? firstKept.AddSeconds(-1) : tooLate;
        DateTimeOffset? next = first;
        for (int count = 1; next is { } planned && planned <= _now; count++)
        {
            next = history.GetNext(planned);
            bool wasBusy = planned <= busyUntil && (runs || !(planned < _target.LastRun?.Start));

            // The time for which a run must wait for the previous one does not make it late.
            DateTimeOffset possible = wasBusy && policy.Overlap == CronOverlap.Wait ? busyUntil : planned;
            if (FindObstacle(policy, planned, wasBusy, isLate: possible <= tooLate || planned < firstKept) is ({ } outcome, { } reason))
            {
                PlannedRun entry = history.Add(planned, outcome, reason);
                if (count >= policy.MaxCounted && next < lastLost)
                {
                    entry.HasMore = true;
                    entry.Times.Last = lastLost.ToTimestamp();
                    next = history.GetNext(lastLost);
                }
            }
            else if (_target.LacksHost || (runs && policy.Overlap == CronOverlap.Wait))
            {
                DateTimeOffset? coming = history.GetNext(_now);
                Due = !_target.LacksHost || coming < possible + policy.Deadline ? coming : possible + policy.Deadline;
                WaitsForEnd = true;
                return planned;
            }
            else
            {
                // Each plan starts one run. A further time that is due needs the next plan.
                Start(history, policy, planned);
                return next;
            }
        }

        return next;
    }

    private (Outcome? Outcome, string? Reason) FindObstacle(RunPolicy policy, DateTimeOffset planned, bool wasBusy, bool isLate)
    {
        if (_target.IsPaused)
        {
            return (Outcome.Paused, "the schedule was paused");
        }

        // A person has started this run, or a SwarmKit leader, which keeps no history.
        if (_target.LastRun is { } last && planned <= last.Start && last.Start <= _now && !IsPlanned(last.Number))
        {
            return (Outcome.Skipped, "another run has started at this time or later");
        }

        if (wasBusy && (isLate || policy.Overlap == CronOverlap.Skip))
        {
            return (Outcome.Skipped, PreviousRuns);
        }

        if (isLate && _target.LacksHost)
        {
            return (Outcome.Missed, "no running host had the code of the job");
        }

        return isLate ? (Outcome.Missed, "the cluster had no leader at this time, or the clock of the leader has jumped") : default;
    }

    private bool IsPlanned(ulong run) => Status.History.Any(e => e.Outcome <= Outcome.Failed && e.Run == run);

    private void Start(ScheduleHistory history, RunPolicy policy, DateTimeOffset planned)
    {
        if (!policy.IsParallel && history.Running is { } replaced)
        {
            replaced.Outcome = Outcome.Failed;
            replaced.Reason = "a later run has stopped it";
        }

        Starting = history.Add(planned, Outcome.Running);
        Starting.Run = _target.NextRunNumber;
    }

    private string? FindProblem(CronRule schedule, ScheduleHistory history)
    {
        if (schedule.GetNext(_now) is { } coming && history.FindHandledUntil(coming) is { } until && until > _now + MaxClockSkew)
        {
            return $"the planned times until {ScheduleRecords.Format(until.ToTimestamp())} have already run, and do not run again. "
                + "The clock of the leader is behind, or a clock was ahead before";
        }

        return !_target.IsPaused && history.FindProblem() is { } entry ? ScheduleRecords.Describe(entry) : null;
    }
}
