// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Rows;
using Swarm.Jobs;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Dashboard.Actions;

/// <summary>Plans the actions of queues, keyed work, leader-only work and locks. Thread-safe.</summary>
/// <param name="client">Calls the leader.</param>
/// <param name="history">Finds schedules, and the jobs of a cause.</param>
internal sealed class WorkActions(WorkOperations client, JobHistoryOperations history)
{
    /// <summary>Plans an action. Changes nothing.</summary>
    /// <returns>The plan. Null if this is no action of work.</returns>
    /// <exception cref="SwarmException">The action is not possible, or a call failed.</exception>
    public async Task<WorkPlan?> PlanAsync(ActionRequest request, CancellationToken cancellationToken)
    {
        return request.Kind switch
        {
            "pauseQueue" => Pause(await GetQueueAsync()),
            "resumeQueue" => Resume(await GetQueueAsync()),
            "triggerSchedule" => await TriggerAsync(await GetScheduleAsync(), cancellationToken),
            "pauseSchedule" => Pause(await GetScheduleAsync()),
            "resumeSchedule" => Resume(await GetScheduleAsync()),
            "retryJobs" or "retryFailed" => RetryJobs(await SelectAsync(await GetQueueAsync(), request, cancellationToken)),
            "deleteJobs" or "deleteFailed" => DeleteJobs(await SelectAsync(await GetQueueAsync(), request, cancellationToken)),
            "retry" => Retry(await GetClaimAsync()),
            "cancel" => Cancel(await GetClaimAsync()),
            "delete" => Delete(await GetClaimAsync()),
            "revoke" => Revoke(await GetClaimAsync()),
            _ => null,
        };

        // The JSON can contain null for each text.
        Task<Claim> GetClaimAsync() => client.GetClaimAsync(request.Id ?? "", request.Key ?? "", cancellationToken);

        Task<JobSchedule> GetScheduleAsync() => history.GetScheduleAsync(request.Id ?? "", cancellationToken);

        async Task<WorkSummary> GetQueueAsync()
        {
            WorkSummary work = await client.ResolveAsync(request.Id ?? "", cancellationToken);
            Require(work.Kind == WorkKind.Job, $"{ClaimIds.Describe(work.Id)} has no jobs. Select a queue");
            return work;
        }
    }

    private static void Require(bool condition, string problem)
    {
        if (!condition)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, problem);
        }
    }

    private static void Require(bool condition, Claim claim, string verb) =>
        Require(condition, $"you cannot {verb} {ClaimIds.Describe(claim)}. Its state is '{Texts.Of(claim.State)}'");

    // The numbers of a busy queue change all the time. With them in the version, nobody could confirm an action.
    private static ActionPreview Preview(WorkSummary queue, string title, string button, string effect, params string[] warnings) =>
        new(title, button, [effect], warnings, [], queue.IsPaused ? "paused" : "active");

    private static ActionPreview Preview(Claim claim, string verb, string button, string effect, params string[] warnings) =>
        new($"{verb} {ClaimIds.Describe(claim)}?", button, [effect], warnings, [], $"{claim.State} {claim.FencingToken} {claim.Position}");

    private static string[] FindObstacles(WorkSummary queue) =>
        queue switch
        {
            { Hosts: 0 } => ["Nothing starts until a host has this queue."],
            { IsPaused: true } => ["Nothing starts until you resume this queue."],
            _ => [],
        };

    private WorkPlan Pause(WorkSummary queue)
    {
        Require(!queue.IsPaused, $"{queue.Name} is already paused");
        ActionPreview preview = Preview(queue, $"Pause {queue.Name}?", "Pause", "Running jobs continue. All others wait.");
        return new WorkPlan(preview, cancel => client.PauseAsync(queue.Id, cancel), $"{queue.Name} is paused.");
    }

    private WorkPlan Resume(WorkSummary queue)
    {
        Require(queue.IsPaused, $"{queue.Name} is not paused");
        string effect = $"{Words.Count(queue.Waiting, "waiting job")} can start.";
        ActionPreview preview = Preview(queue, $"Resume {queue.Name}?", "Resume", effect, FindObstacles(queue with { IsPaused = false }));
        return new WorkPlan(preview, cancel => client.ResumeAsync(queue.Id, cancel), $"{queue.Name} is no longer paused.");
    }

    private static ActionPreview Preview(JobSchedule schedule, string title, string button, string effect, params string[] warnings) =>
        new(title, button, [effect], warnings, [], schedule.IsPaused ? "paused" : "active");

    private async Task<WorkPlan> TriggerAsync(JobSchedule schedule, CancellationToken cancellationToken)
    {
        string[] obstacles = FindObstacles(await client.ResolveAsync(schedule.Work, cancellationToken));
        bool waits = schedule.Rule.Overlap != ScheduleRule.Types.Overlap.Allow;
        string effect = waits ? "Adds one run. It starts after the earlier runs have ended." : "Adds one run.";
        ActionPreview preview = Preview(schedule, $"Run {schedule.Id} now?", "Run now", effect, obstacles);
        return new WorkPlan(preview, cancel => client.TriggerScheduleAsync(schedule.Id, cancel), $"Requested a run of {schedule.Id}.");
    }

    private WorkPlan Pause(JobSchedule schedule)
    {
        Require(!schedule.IsPaused, $"{schedule.Id} is already paused");
        ActionPreview preview = Preview(
            schedule,
            $"Pause {schedule.Id}?",
            "Pause",
            "Its planned times are skipped. Jobs that it has added continue."
        );
        return new WorkPlan(preview, cancel => client.PauseScheduleAsync(schedule.Id, cancel), $"{schedule.Id} is paused.");
    }

    private WorkPlan Resume(JobSchedule schedule)
    {
        Require(schedule.IsPaused, $"{schedule.Id} is not paused");
        ActionPreview preview = Preview(schedule, $"Resume {schedule.Id}?", "Resume", "Its next planned time adds a job.");
        return new WorkPlan(preview, cancel => client.ResumeScheduleAsync(schedule.Id, cancel), $"{schedule.Id} is no longer paused.");
    }

    // A queue can fail all the time. So the version is the time of the newest failure in the preview, and later failures are not selected.
    private async Task<Selection> SelectAsync(WorkSummary queue, ActionRequest request, CancellationToken cancellationToken)
    {
        bool selectsAll = request.Kind is "retryFailed" or "deleteFailed";
        bool isRetrying = request.IsRetrying && !selectsAll;
        HashSet<string>? keys = request.Keys is null || selectsAll ? null : [.. request.Keys];
        var list = new ListJobsRequest
        {
            Work = queue.Id,
            List = isRetrying ? ListJobsRequest.Types.List.Retrying : ListJobsRequest.Types.List.Failed,
            Cause = selectsAll ? 0 : ClaimRows.ParseCause(request.Cause),
            UntilMs = long.TryParse(request.Version, NumberStyles.None, CultureInfo.InvariantCulture, out long until) ? until : 0,
            Limit = ClaimLimits.MaxBatch,
        };
        Require(selectsAll || keys?.Count > 0 || list.Cause != 0, "select jobs, or a cause");

        List<(long Position, long SinceMs, string Id)> jobs = [];
        do
        {
            ListJobsResponse page = await history.ListJobsAsync(list, cancellationToken);
            jobs.AddRange(
                page.Jobs.Where(job => keys?.Contains(job.Key) != false).Select(static job => (job.Position, job.SinceMs, job.Key))
            );
            list.PageToken = page.NextPageToken;
        } while (list.PageToken.Length > 0 && jobs.Count != keys?.Count);

        Require(jobs.Count > 0, $"{queue.Name} has no such {(isRetrying ? "retrying" : "failed")} jobs any more");
        string version = (until > 0 ? until : jobs.Max(static job => job.SinceMs) + 1).ToString(CultureInfo.InvariantCulture);
        return new Selection(queue, isRetrying, [.. jobs.OrderBy(static job => job.Position).Select(static job => job.Id)], version);
    }

    private WorkPlan RetryJobs(Selection jobs)
    {
        string count = Words.Count(jobs.Ids.Count, "job");
        string effect = jobs.IsRetrying ? $"Ends the delay of {count}." : $"Adds {count} to the end of the queue, with all their retries.";
        var preview = new ActionPreview(
            $"Retry {count} of {jobs.Queue.Name}?",
            "Retry",
            [effect],
            FindObstacles(jobs.Queue),
            [],
            jobs.Version
        );
        return new WorkPlan(preview, cancel => client.RetryJobsAsync(jobs.Queue.Id, jobs.Ids, cancel), $"Retried {count}.");
    }

    private WorkPlan DeleteJobs(Selection jobs)
    {
        Require(!jobs.IsRetrying, "these jobs have not failed for good. Cancel each of them");
        string count = Words.Count(jobs.Ids.Count, "failed job");
        var preview = new ActionPreview(
            $"Delete {count} of {jobs.Queue.Name}?",
            "Delete",
            [$"Deletes {count} with their arguments. Jobs that follow them are cancelled."],
            ["You cannot retry them later."],
            [],
            jobs.Version
        );
        return new WorkPlan(preview, cancel => client.DeleteFailedJobsAsync(jobs.Queue.Id, jobs.Ids, cancel), $"Deleted {count}.");
    }

    private WorkPlan Retry(Claim claim)
    {
        Require(claim.State is not (State.Running or State.Succeeded), claim, "retry");
        string effect = claim.State == State.Waiting ? "Ends its delay." : "Adds it to the end of the queue, with all its retries.";
        if (claim is { State: State.Failed, Crashes.Quarantines: > 0 })
        {
            effect = "Ends its quarantine. Unless the cause is fixed, it will crash another host.";
        }

        ActionPreview preview = Preview(claim, "Retry", "Retry", effect);
        return new WorkPlan(preview, cancel => client.RetryAsync(claim.Work, claim.Key, cancel), $"Retried {ClaimIds.Describe(claim)}.");
    }

    private WorkPlan Cancel(Claim claim)
    {
        WorkKind? kind = ClaimIds.GetKind(claim.Work);
        Require(kind is WorkKind.Job or WorkKind.Keyed, "you can cancel only jobs and keys");
        Require(kind == WorkKind.Keyed || claim.State is State.Waiting or State.Running, claim, "cancel");
        string effect = claim.State == State.Running ? "Its host is requested to stop it." : "It will not start.";
        ActionPreview preview =
            kind == WorkKind.Keyed
                ? Preview(claim, "Remove", "Remove the key", effect, "Its checkpoint is deleted.")
                : Preview(claim, "Cancel", "Cancel the job", effect);
        string done = kind == WorkKind.Keyed ? "Removed" : "Cancelled";
        return new WorkPlan(preview, cancel => client.CancelAsync(claim.Work, claim.Key, cancel), $"{done} {ClaimIds.Describe(claim)}.");
    }

    private WorkPlan Delete(Claim claim)
    {
        Require(ClaimIds.GetKind(claim.Work) == WorkKind.Job, "you can delete only jobs");
        Require(claim.State != State.Running, claim, "delete");
        string continuations = claim.Job is { HasFollowers: true } ? " Jobs that follow it are cancelled." : "";
        string effect =
            claim.State == State.Succeeded
                ? "Frees its id. The history keeps its attempts, and can keep its arguments and its result."
                : $"Deletes the job with its arguments. The history keeps its attempts.{continuations}";
        ActionPreview preview = Preview(claim, "Delete", "Delete", effect, "You cannot retry it later.");
        return new WorkPlan(preview, cancel => client.DeleteAsync(claim.Work, claim.Key, cancel), $"Deleted {ClaimIds.Describe(claim)}.");
    }

    private WorkPlan Revoke(Claim claim)
    {
        const string Warning = "The code on this host can still run. Only the fencing token then protects your data.";
        Require(claim.State == State.Running, claim, "revoke");
        string next = ClaimIds.GetKind(claim.Work) switch
        {
            _ when claim.Stop == Claim.Types.Stop.Cancel => "It does not start again.",
            WorkKind.Job => "The job fails.",
            WorkKind.Lock => "The next waiter gets the lock.",
            _ => "It starts again, if possible on another host.",
        };
        ActionPreview preview = Preview(claim, "Revoke", "Revoke", $"Takes it from its host at once. {next}", Warning);
        return new WorkPlan(preview, cancel => client.RevokeClaimAsync(claim, cancel), $"Revoked {ClaimIds.Describe(claim)}.");
    }

    private sealed record Selection(WorkSummary Queue, bool IsRetrying, IReadOnlyList<string> Ids, string Version);
}

/// <summary>An action on work or on a sandbox, with its preview. Immutable.</summary>
/// <param name="ExecuteAsync">Makes the change.</param>
/// <param name="Result">The text after the change.</param>
internal sealed record WorkPlan(ActionPreview Preview, Func<CancellationToken, Task> ExecuteAsync, string Result);
