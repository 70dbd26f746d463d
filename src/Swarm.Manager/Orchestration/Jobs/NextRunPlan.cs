// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;
using Outcome = Swarm.Api.Ext.PlannedRun.Types.Outcome;

namespace Swarm.Manager;

/// <summary>The next step for a job with a schedule. It depends only on the store and the time.</summary>
internal sealed class NextRunPlan
{
    private const string PreviousRuns = "the previous run had not ended";

    // The clocks of two managers differ by less than this. It is not a problem if the new leader is a little behind.
    private static readonly TimeSpan MaxClockSkew = TimeSpan.FromMinutes(1);

    private readonly Service _job;
    private readonly IStoreReader _head;
    private readonly DateTimeOffset _now;

    /// <summary>Decides the next step.</summary>
    public NextRunPlan(Service job, ScheduleStatus stored, IStoreReader head, DateTimeOffset now)
    {
        _job = job;
        _head = head;
        _now = now;
        Status = stored.Clone();
        if (ReadSchedule(out string? problem) is { } schedule)
        {
            var history = new ScheduleHistory(Status, schedule);
            EndRun(history);
            Advance(schedule, history);
            problem ??= FindProblem(schedule, history);
        }

        Status.Problem = problem ?? "";
    }

    /// <summary>Gets the status to store.</summary>
    public ScheduleStatus Status { get; }

    /// <summary>Gets whether a run must start now, in the transaction that stores <see cref="Status"/>.</summary>
    public bool StartsNow { get; private set; }

    /// <summary>Gets the time of the next decision. Null if there is no planned time.</summary>
    public DateTimeOffset? Due { get; private set; }

    /// <summary>Gets whether the end of the current run changes the decision.</summary>
    public bool WaitsForEnd { get; private set; }

    private JobSchedule? ReadSchedule(out string? problem)
    {
        if (JobSchedule.TryRead(_job.Spec.Annotations, out JobSchedule? schedule, out problem))
        {
            return schedule;
        }

        // The leader that has accepted the job knew its time zone. Its last offset is right until the next change of daylight saving time.
        TimeZoneInfo offset = TimeZoneInfo.CreateCustomTimeZone("offset", TimeSpan.FromMinutes(Status.UtcOffsetMinutes), null, null);
        if (Status.Rule == JobSchedule.Describe(_job.Spec) && JobSchedule.TryRead(_job.Spec.Annotations, out schedule, out _, offset))
        {
            problem = $"the leader starts the runs with the last known offset from UTC, because {problem}";
            return schedule;
        }

        problem = $"the leader starts no runs, because {problem}";
        Status.Next = null;
        Status.Rule = "";
        return null;
    }

    private void EndRun(ScheduleHistory history)
    {
        if (history.Running is { } entry && JobProgress.HasRunEnded(_job, entry.Run, _head, out string? error))
        {
            (entry.Outcome, entry.Reason) = error is null ? (Outcome.Ran, "") : (Outcome.Failed, error);
        }
    }

    private void Advance(JobSchedule schedule, ScheduleHistory history)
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

    private DateTimeOffset? FindFirstOpen(JobSchedule schedule, ScheduleHistory history)
    {
        string rule = JobSchedule.Describe(_job.Spec);
        if (Status.Rule != rule)
        {
            // A schedule applies from the last change of the job. So a new schedule starts no run for a time in the past.
            Status.Rule = rule;
            Status.Handled.Clear();
            return schedule.GetNext(_job.Meta?.UpdatedAt.ToTime() is { } changed && changed < _now ? changed : _now);
        }

        // If the clock was set back, times before the stored one are still to come.
        DateTimeOffset? coming = history.GetNext(_now);
        return Status.Next.ToTime() is { } stored && !(coming < stored) ? stored : coming;
    }

    // Returns the first time that stays open.
    private DateTimeOffset? HandleDueTimes(JobSchedule schedule, ScheduleHistory history, DateTimeOffset first)
    {
        bool runs = !JobProgress.Of(_job, _head).HasEnded;
        DateTimeOffset busyUntil;
        if (schedule.Overlap == JobOverlap.Replace)
        {
            busyUntil = DateTimeOffset.MinValue;
        }
        else if (runs)
        {
            busyUntil = _now;
        }
        else
        {
            busyUntil = GetEndOfRun();
        }

        DateTimeOffset tooLate = _now - schedule.Deadline;
        DateTimeOffset? next = first;
        for (int count = 1; next is { } planned && planned <= _now; count++)
        {
            next = history.GetNext(planned);
            bool wasBusy = planned <= busyUntil && (runs || !(planned < _job.JobStatus?.LastExecution.ToTime()));
            if (FindObstacle(schedule, planned, wasBusy, isLate: planned <= tooLate || next <= _now) is ({ } outcome, { } reason))
            {
                PlannedRun entry = history.Add(planned, outcome, reason);
                if (count >= ScheduleRecords.MaxCount && next < tooLate)
                {
                    entry.Times.Last = tooLate.ToTimestamp();
                    next = history.GetNext(tooLate);
                }
            }
            else if (runs && schedule.Overlap == JobOverlap.Wait)
            {
                Due = next < planned + schedule.Deadline ? next : planned + schedule.Deadline;
                WaitsForEnd = true;
                return planned;
            }
            else
            {
                Start(history, planned);
            }
        }

        return next;
    }

    private (Outcome? Outcome, string? Reason) FindObstacle(JobSchedule schedule, DateTimeOffset planned, bool wasBusy, bool isLate)
    {
        if (JobSchedule.IsPaused(_job.Spec.Annotations))
        {
            return (Outcome.Paused, "the schedule was paused");
        }

        // A person has started this run, or a leader of an earlier version, which keeps no history.
        if (_job.JobStatus?.LastExecution.ToTime() is { } started && planned <= started && started <= _now && !IsLastPlannedRun())
        {
            return (Outcome.Skipped, "another run has started at this time or later");
        }

        if (wasBusy && (isLate || schedule.Overlap == JobOverlap.Skip))
        {
            return (Outcome.Skipped, PreviousRuns);
        }

        return isLate ? (Outcome.Missed, "the cluster had no leader at this time, or the clock of the leader has jumped") : default;
    }

    private bool IsLastPlannedRun() => Status.History.Any(e => e.Outcome <= Outcome.Failed && e.Run == _job.GetRun());

    private void Start(ScheduleHistory history, DateTimeOffset planned)
    {
        if (history.Running is { } replaced)
        {
            replaced.Outcome = Outcome.Failed;
            replaced.Reason = "a later run has stopped it";
        }

        history.Add(planned, Outcome.Running).Run = JobRuns.StartNext(_job, _now.ToTimestamp()).JobIteration.Index;
        StartsNow = true;
    }

    private DateTimeOffset GetEndOfRun() =>
        _head
            .TasksByService(_job.Id)
            .Where(task => task.GetRun() == _job.GetRun())
            .Select(static task => task.StatusAt())
            .Where(end => end <= _now)
            .DefaultIfEmpty()
            .Max();

    private string? FindProblem(JobSchedule schedule, ScheduleHistory history)
    {
        if (schedule.GetNext(_now) is { } coming && history.FindHandledUntil(coming) is { } until && until > _now + MaxClockSkew)
        {
            return $"the planned times until {ScheduleRecords.Format(until.ToTimestamp())} have already run, and do not run again. "
                + "The clock of the leader is behind, or a clock was ahead before";
        }

        return !JobSchedule.IsPaused(_job.Spec.Annotations) && history.FindProblem() is { } entry ? ScheduleRecords.Describe(entry) : null;
    }
}
