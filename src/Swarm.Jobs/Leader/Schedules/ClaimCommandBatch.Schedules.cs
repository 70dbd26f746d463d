// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using Action = Swarm.Api.Ext.ClaimCommand.ActionOneofCase;

namespace Swarm.Jobs;

// The commands that change schedules.
internal sealed partial class ClaimCommandBatch
{
    /// <summary>Checks the schedules that a host declares, and drops the fields that do not apply to them.</summary>
    /// <exception cref="SwarmException">A schedule is not valid.</exception>
    public static void ValidateSchedules(WorkOffer offer)
    {
        foreach (DeclaredSchedule schedule in offer.Schedules)
        {
            ClaimErrors.Require(ClaimRules.Of(offer.Work).IsJob, "a schedule requires a job kind");
            ValidateScheduleId(schedule.Id);
            schedule.Rule = ScheduledJobs.Validate(schedule.Rule);
            schedule.Job = ValidateScheduledJob(schedule.Job).WithKeepMs(schedule.Job.KeepMs);
        }
    }

    private static void ValidateScheduleId(string id) =>
        ClaimErrors.Require(ClaimIds.IsValidKey(id) && id.Length <= ClaimLimits.MaxScheduleIdLength, "the schedule ID is not valid");

    private static JobSpec ValidateScheduledJob(JobSpec? job)
    {
        JobSpec sent = ValidateJob(job);
        return new JobSpec
        {
            Arguments = sent.Arguments,
            Headers = sent.Headers,
            Partition = sent.Partition,
            Priority = sent.Priority,
        };
    }

    private bool IsStillDeclared(string id)
    {
        _leases ??= [.. ClaimRecords.GetAllLeases(claims.Store).Where(static lease => !lease.IsExpired)];
        return _leases.SelectMany(static lease => lease.Offers).Any(offer => offer.Schedules.Any(schedule => schedule.Id == id));
    }

    private ClaimResult ChangeSchedule(ClaimCommand command)
    {
        string id = command.ScheduleId;
        ValidateScheduleId(id);
        JobSchedule? stored = claims.FindSchedule(id);
        if (stored is { IsDeclared: true } && command.ActionCase is Action.SetSchedule or Action.RemoveSchedule && IsStillDeclared(id))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"a running host declares the schedule '{id}' with AddSchedule. Change or remove that call, or pause the schedule"
            );
        }

        switch (command.ActionCase)
        {
            case Action.SetSchedule:
                return SetSchedule(command, stored);
            case Action.RemoveSchedule when stored is not null:
                ScheduledJobs.CancelUnstarted(claims, stored);
                claims.RemoveSchedule(stored);
                return Success;
            case Action.RemoveSchedule:
                return new ClaimResult { Change = ClaimResult.Types.Change.NotFound };
            case Action.PauseSchedule when stored is { IsPaused: true }:
            case Action.ResumeSchedule when stored is { IsPaused: false }:
                return new ClaimResult { Change = ClaimResult.Types.Change.Unchanged };
            case Action.TriggerSchedule when stored is not null:
                return Trigger(stored, command.Key, command.TriggerSchedule.KeepMs);
            case Action.PauseSchedule or Action.ResumeSchedule when stored is not null:
                stored.IsPaused = command.ActionCase == Action.PauseSchedule;
                claims.Write(stored);
                return Success;
            default:
                throw new SwarmException(SwarmErrorCode.NotFound, $"the schedule '{id}' does not exist. Schedule IDs are case-sensitive")
                {
                    Reason = ClaimReasons.ScheduleNotFound,
                };
        }
    }

    private ClaimResult SetSchedule(ClaimCommand command, JobSchedule? stored)
    {
        ClaimRules rules = ValidateTarget(command);
        ClaimErrors.Require(rules.IsJob, "a schedule requires a job kind");
        ScheduleRule rule = ScheduledJobs.Validate(command.SetSchedule.Rule);
        if (!CronSchedule.TryParse(rule.Expression, (CronDialect)rule.Dialect, rule.TimeZone, default, out _, out string? error))
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"the leader cannot parse the schedule '{command.ScheduleId}': {error}"
            );
        }

        JobSpec job = ValidateScheduledJob(command.SetSchedule.Job);
        WorkStatus work = GetQueue(command.Work);
        JobSchedule schedule = ScheduledJobs.Change(stored, command.ScheduleId, rule, work.Work, job, claims.NowMs);
        schedule.IsDeclared = false;
        if (schedule.Equals(stored))
        {
            return Success;
        }

        bool isNew = stored?.Work != work.Work;
        int growth = schedule.CalculateSize() - (isNew ? 0 : stored!.CalculateSize());
        if (growth > 0 && GetByteLimitError(work, rules) is { } limit)
        {
            return ToResult(limit);
        }

        int size = claims.Write(schedule);
        AddBytes(work, isNew ? size : growth);
        work.Schedules += isNew ? 1U : 0;
        return Success;
    }

    private ClaimResult Trigger(JobSchedule schedule, string jobId, long keepMs)
    {
        ClaimErrors.Require(ClaimIds.IsValidKey(jobId), "the job ID is not valid");
        ValidateDelay(keepMs);
        WorkStatus work = GetWork(schedule.Work);
        Claim claim = ScheduledJobs.CreateJob(schedule, jobId, scheduledAt: null);
        claim.Job.IsKeyGenerated = true;
        claim.Job.KeepMs = Math.Max(claim.Job.KeepMs, keepMs);
        if (claims.Find(ClaimIds.Of(claim)) is null)
        {
            if (GetLimitError(work, ClaimRules.Of(work.Work)) is { } limit)
            {
                return ToResult(limit);
            }

            AddBytes(work, claims.Enqueue(claim));
            work.Waiting++;
            ScheduledJobs.TrackEnqueued(claims, schedule, jobId);
            claims.Write(schedule);
        }

        return new ClaimResult { Work = claim.Work };
    }
}
