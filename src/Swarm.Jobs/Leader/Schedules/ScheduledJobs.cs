// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Store;
using Misfire = Swarm.Api.Ext.ScheduleRule.Types.Misfire;
using Outcome = Swarm.Api.Ext.ScheduleOccurrence.Types.Outcome;
using Overlap = Swarm.Api.Ext.ScheduleRule.Types.Overlap;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

/// <summary>
/// Plans one schedule's jobs. Each occurrence enqueues at most one job, whose id contains the scheduled time. Valid for one plan.
/// </summary>
internal sealed class ScheduledJobs(JobSchedule schedule, WorkIndex work, IStoreReader head) : CronPlanner
{
    private const int MaxShortReason = 200;

    private static readonly TimeSpan NoDeadline = TimeSpan.FromDays(100 * 365);

    private CronSchedule? _rule;

    protected override string Rule => $"{schedule.Rule.Expression} ({schedule.Rule.TimeZone})";

    // Switching to an expression that never fires silences earlier failures, as a pause does. No later occurrence could clear them.
    protected override bool IsPaused => schedule.IsPaused || (schedule.IsDeclared && work.Status!.IsKindOrQueuePaused()) || NeverFires;

    protected override DateTimeOffset? ChangedAt => DateTimeOffset.FromUnixTimeMilliseconds(schedule.ChangedMs);

    protected override bool IsRunning => work.Schedules.CountOpenJobs(schedule.Id) >= (IsParallel ? ClaimLimits.MaxOverlappingRuns : 1);

    // Schedules set at run time enqueue even without a host, because their workers may be scaled to zero.
    protected override bool LacksHost => schedule.IsDeclared && work.UnusedSince is not null;

    protected override ulong NextRunNumber => schedule.Runs + 1;

    protected override int MaxCatchUp => schedule.Rule.Misfire == Misfire.RunAll ? (int)schedule.Rule.MaxMisfires : 1;

    // An application can set a schedule per customer, so those must stay small, and cheap after a long outage.
    protected override bool HasShortHistory => !schedule.IsDeclared;

    protected override bool IsParallel => schedule.Rule.Overlap == Overlap.Allow;

    private bool NeverFires => Status.Next is null && _rule?.GetNext(ChangedAt!.Value) is null;

    /// <summary>Gets whether a schedule runs a handler without arguments, whose job kind is named after it.</summary>
    public static bool HasDedicatedKind(JobSchedule stored) => stored is { IsDeclared: true, Job.Arguments.IsEmpty: true };

    /// <summary>Fills in the last job of a schedule for a response, preferring the latest one that has started.</summary>
    public static JobSchedule AddLastJob(IStoreReader state, JobSchedule copy)
    {
        List<JobRun> runs = [.. HistoryRecords.FindRuns(state, copy)];
        JobRun? started = runs.Where(static run => run.StartedMs > 0).MaxBy(static run => run.StartedMs);
        Claim? job = ClaimRecords.FindClaim(state, ClaimIds.Of(copy.Work, copy.LastJobKey));
        if (job is not null && (started is null || job.Job.LastRun?.StartedMs > 0))
        {
            copy.LastJobState = job.State;
            copy.LastJob = new JobRun
            {
                Key = job.Key,
                Occurrence = job.Job.Occurrence,
                AddedMs = ClaimExplanation.GetAddedMs(job),
                StartedMs = job.Job.LastRun?.StartedMs ?? 0,
                EndedMs = job.State is State.Waiting or State.Running ? 0 : job.SinceMs,
                Error = UntrustedText.Truncate(job.Error, MaxShortReason),
                ErrorType = job.Job.ErrorType,
            };
            return copy;
        }

        copy.LastJob = started ?? runs.Find(run => run.Key == copy.LastJobKey) ?? runs.FirstOrDefault();
        copy.LastJobState = copy.LastJob?.Outcome switch
        {
            JobRun.Types.Outcome.Succeeded => State.Succeeded,
            JobRun.Types.Outcome.Failed => State.Failed,
            JobRun.Types.Outcome.Canceled => State.Canceled,
            _ => State.Waiting,
        };
        return copy;
    }

    /// <summary>Makes a new job the schedule's last one, unless that would hide a started job that is not yet in its history.</summary>
    public static void TrackEnqueued(ClaimTransaction claims, JobSchedule changed, string key)
    {
        Claim? last = ClaimRecords.FindClaim(claims.Store, ClaimIds.Of(changed.Work, changed.LastJobKey));
        if (last?.Job?.LastRun is null || last.State is not (State.Waiting or State.Running))
        {
            changed.LastJobKey = key;
        }
    }

    /// <summary>Cancels the occurrences that no host has ever received. The overlap limit bounds their number.</summary>
    public static void CancelUnstarted(ClaimTransaction claims, JobSchedule stored)
    {
        foreach (ScheduleOccurrence run in stored.Status.History.Where(static run => run.Outcome == Outcome.Running))
        {
            if (claims.Find(ClaimIds.Of(stored.Work, FormatKey(stored, run))) is { State: State.Waiting, FencingToken: 0 } job)
            {
                claims.Cancel(job);
            }
        }
    }

    /// <summary>Validates a rule and returns a copy without unknown fields.</summary>
    /// <exception cref="SwarmException">The rule is not valid.</exception>
    public static ScheduleRule Validate(ScheduleRule? rule)
    {
        ClaimErrors.Require(
            rule?.MaxMisfires <= ClaimLimits.MaxMisfires
                && ClaimIds.IsValidKey(rule.Expression)
                && ClaimIds.IsValidKey(rule.TimeZone)
                && Enum.IsDefined(rule.Dialect)
                && Enum.IsDefined(rule.Misfire)
                && Enum.IsDefined(rule.Overlap),
            "the schedule is not valid"
        );
        return new ScheduleRule
        {
            Expression = rule.Expression,
            Dialect = rule.Dialect,
            TimeZone = rule.TimeZone,
            Misfire = rule.Misfire,
            MaxMisfires = rule.MaxMisfires,
            Overlap = rule.Overlap,
        };
    }

    /// <summary>Returns a schedule with the given rule and job, preserving its paused state and any history that still applies.</summary>
    public static JobSchedule Change(JobSchedule? stored, string id, ScheduleRule rule, string work, JobSpec job, long nowMs)
    {
        JobSchedule changed = stored?.Clone() ?? new JobSchedule { Id = id, Status = new() };
        changed.CreatedMs = stored?.CreatedMs ?? nowMs;
        if (stored?.Rule.Expression != rule.Expression || stored.Rule.TimeZone != rule.TimeZone || stored.Rule.Dialect != rule.Dialect)
        {
            changed.ChangedMs = nowMs;
            changed.Status.Rule = "";
        }

        if (stored?.Work != work)
        {
            // The existing history refers to jobs of a different kind.
            changed.Status.History.Clear();
            changed.LastJobKey = "";
        }

        changed.Rule = rule;
        changed.Work = work;
        changed.Job = job;
        return changed;
    }

    /// <summary>Creates a job for a schedule. Call this after planning the next occurrence.</summary>
    public static Claim CreateJob(JobSchedule schedule, string key, DateTimeOffset? scheduledAt)
    {
        Claim claim = JobClaims.Create(schedule.Work, key, schedule.Job);
        claim.Job.Group = schedule.Rule.Overlap == Overlap.Allow ? "" : "schedule/" + schedule.Id;
        claim.Job.Occurrence = new()
        {
            ScheduleId = schedule.Id,
            TimeMs = scheduledAt?.ToUnixTimeMilliseconds() ?? 0,
            RetryUntilMs = schedule.Status.Next.ToTime()?.ToUnixTimeMilliseconds() ?? 0,
        };
        return claim;
    }

    protected override bool TryReadRule(
        TimeZoneInfo? zone,
        [NotNullWhen(true)] out CronSchedule? rule,
        [NotNullWhen(false)] out string? problem
    )
    {
        var dialect = (CronDialect)schedule.Rule.Dialect;
        if (
            !CronSchedule.TryParse(schedule.Rule.Expression, dialect, schedule.Rule.TimeZone, ChangedAt!.Value, out rule, out problem, zone)
        )
        {
            return false;
        }

        CronOverlap overlap = schedule.Rule.Overlap switch
        {
            _ when schedule.Rule.Misfire == Misfire.RunAll => CronOverlap.Wait,
            Overlap.Wait => CronOverlap.Wait,
            Overlap.Replace => CronOverlap.Replace,
            _ => CronOverlap.Skip,
        };
        rule = rule.With(overlap, schedule.Rule.Misfire == Misfire.Skip ? rule.Deadline : NoDeadline);
        _rule = rule;
        return true;
    }

    protected override bool HasFinished(ScheduleOccurrence run, out string? failure)
    {
        Claim? job = FindJob(run);
        failure = job?.State switch
        {
            null => "the job was deleted",
            State.Canceled => "the job was canceled",
            State.Failed => schedule.IsDeclared ? job.Error : job.Error[..Math.Min(job.Error.Length, MaxShortReason)],
            _ => null,
        };
        return job?.State is not (State.Waiting or State.Running);
    }

    /// <summary>Decides the next step.</summary>
    /// <returns>Whether the plan must be stored.</returns>
    public bool PlanNext(DateTimeOffset now)
    {
        bool hasChanged = false;

        // Clear the alert for a failed run that an operator has successfully retried.
        foreach (ScheduleOccurrence run in schedule.Status.History)
        {
            if (run.Outcome == Outcome.Failed && FindJob(run)?.State == State.Succeeded)
            {
                run.Outcome = Outcome.Ran;
                run.Reason = "";
                hasChanged = true;
            }
        }

        Plan(schedule.Status, now);
        return hasChanged || HasChanged;
    }

    /// <summary>Stores the plan and enqueues its job.</summary>
    public void Store(ClaimTransaction claims)
    {
        // Delete failed jobs as they leave the schedule's history, or a handler that always fails would fill its queue.
        IEnumerable<ScheduleOccurrence> forgotten = schedule.Status.History.ExceptBy(Status.History.Select(GetKey), GetKey);
        foreach (ScheduleOccurrence run in forgotten.Where(static run => run.Outcome == Outcome.Failed))
        {
            if (FindJob(run, claims.Store) is { State: State.Failed } failed)
            {
                claims.Delete(failed);
            }
        }

        JobSchedule changed = schedule.WithStatus(Status);
        if (Starting is { } starting)
        {
            CancelReplaced(claims);
            changed.Runs = starting.Run;
            TrackEnqueued(claims, changed, GetKey(starting));
            AddJob(claims, changed, starting);
        }

        claims.Write(changed);
    }

    private void CancelReplaced(ClaimTransaction claims)
    {
        foreach (ScheduleOccurrence run in schedule.Status.History.Where(run => run.Outcome == Outcome.Running && !IsParallel))
        {
            if (FindJob(run, claims.Store) is { } job)
            {
                claims.Cancel(job);
            }
        }
    }

    private void AddJob(ClaimTransaction claims, JobSchedule changed, ScheduleOccurrence run)
    {
        if (FindJob(run, claims.Store) is not null)
        {
            return;
        }

        Claim claim = CreateJob(changed, GetKey(run), run.Times.First.ToDateTimeOffset());

        // Retain the job until the schedule has observed its outcome.
        claim.Job.KeepMs = Math.Max(claim.Job.KeepMs, 1);
        if (claim.Job.Occurrence.RetryUntilMs <= claims.NowMs && TryReadRule(zone: null, out CronSchedule? rule, out _))
        {
            // Other misfires are pending, but they must not cut off this job's retries.
            claim.Job.Occurrence.RetryUntilMs = rule.GetNext(DateTimeOffset.FromUnixTimeMilliseconds(claims.NowMs))
                ?.ToUnixTimeMilliseconds()
                ?? 0;
        }

        claims.Enqueue(claim);
    }

    private string GetKey(ScheduleOccurrence run) => FormatKey(schedule, run);

    private static string FormatKey(JobSchedule stored, ScheduleOccurrence run)
    {
        DateTime time = run.Times.First.ToDateTime();
        string text = time.ToString(time.Second == 0 ? "yyyy-MM-dd'T'HH:mm'Z'" : "yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);
        return HasDedicatedKind(stored) ? text : $"{stored.Id}@{text}";
    }

    private Claim? FindJob(ScheduleOccurrence run, IStoreReader? state = null) =>
        ClaimRecords.FindClaim(state ?? head, ClaimIds.Of(work.Id, GetKey(run)));
}
