// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using Action = Swarm.Api.Ext.ClaimCommand.ActionOneofCase;

namespace Swarm.Jobs;

// The commands that change schedules.
internal sealed partial class ClaimCommandBatch
{
    private static SwarmException Declared(JobSchedule schedule) =>
        new(
            SwarmErrorCode.FailedPrecondition,
            $"the code of the hosts has the schedule '{schedule.Id}'. Change it there, or use another id"
        );

    private ClaimResult ChangeSchedule(ClaimCommand command)
    {
        string id = command.ScheduleId;
        ClaimErrors.Require(ClaimIds.IsValidKey(id) && id.Length <= ClaimLimits.MaxScheduleIdLength, "the id of the schedule is not valid");
        JobSchedule? stored = claims.FindSchedule(id);
        if (stored is { IsDeclared: true } && command.ActionCase is Action.SetSchedule or Action.RemoveSchedule)
        {
            throw Declared(stored);
        }

        switch (command.ActionCase)
        {
            case Action.SetSchedule:
                return SetSchedule(command, stored);
            case Action.RemoveSchedule:
                if (stored is not null)
                {
                    claims.RemoveSchedule(stored);
                }

                return Success;
            case Action.TriggerSchedule when stored is not null:
                return Trigger(stored, command.Key, command.TriggerSchedule.KeepMs);
            case Action.PauseSchedule or Action.ResumeSchedule when stored is not null:
                stored.IsPaused = command.ActionCase == Action.PauseSchedule;
                claims.Write(stored);
                return Success;
            default:
                throw new SwarmException(SwarmErrorCode.NotFound, $"the schedule '{id}' does not exist. Its id is case-sensitive")
                {
                    Reason = ClaimReasons.ScheduleNotFound,
                };
        }
    }

    private ClaimResult SetSchedule(ClaimCommand command, JobSchedule? stored)
    {
        ClaimRules rules = ValidateTarget(command);
        ClaimErrors.Require(rules.IsJob, "a schedule needs a queue");
        ScheduleRule rule = ScheduledJobs.Validate(command.SetSchedule.Rule);
        if (!CronRule.TryParse(rule.Expression, rule.TimeZone, default, out _, out string? error))
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"the leader cannot read the schedule '{command.ScheduleId}': {error}"
            );
        }

        JobSpec sent = ValidateJob(command.SetSchedule.Job);
        var job = new JobSpec
        {
            Arguments = sent.Arguments,
            Headers = sent.Headers,
            Partition = sent.Partition,
            Priority = sent.Priority,
        };
        WorkStatus work = GetQueue(command.Work);
        JobSchedule schedule = ScheduledJobs.Change(stored, command.ScheduleId, rule, work.Work, job, claims.NowMs);
        if (schedule.Equals(stored))
        {
            return Success;
        }

        bool isNew = stored?.Work != work.Work;
        int growth = schedule.CalculateSize() - (isNew ? 0 : stored!.CalculateSize());
        if (growth > 0 && FindByteLimit(work, rules) is { } limit)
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
        ClaimErrors.Require(ClaimIds.IsValidKey(jobId), "the id of the job is not valid");
        ValidateDelay(keepMs);
        WorkStatus work = GetWork(schedule.Work);
        Claim claim = ScheduledJobs.CreateJob(schedule, jobId, planned: null);
        claim.Job.KeepMs = Math.Max(claim.Job.KeepMs, keepMs);
        if (claims.Find(ClaimIds.Of(claim)) is null)
        {
            if (FindLimit(work, ClaimRules.Of(work.Work)) is { } limit)
            {
                return ToResult(limit);
            }

            AddBytes(work, claims.Enqueue(claim));
            work.Waiting++;
        }

        return new ClaimResult { Work = claim.Work };
    }
}
