// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Jobs;
using Swarm.Dashboard.Rows;
using Swarm.Jobs;
using Swarm.Jobs.Internal;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Dashboard.Actions;

/// <summary>Plans actions on jobs, queues, keyed work, leader-only work and locks. Thread-safe.</summary>
internal sealed class WorkActions(SwarmClient client)
{
    private const int MaxListedErrors = 100;
    private const string TriggerPrefix = "manual-";

    /// <summary>Plans an action without applying it.</summary>
    /// <returns>The plan, or null for other kinds of action.</returns>
    /// <exception cref="SwarmException">The action cannot be performed, or a manager call failed.</exception>
    public async Task<WorkPlan?> PlanAsync(ActionRequest request, JobPrivacy privacy, CancellationToken cancellationToken)
    {
        return request.Kind switch
        {
            "pauseQueue" => await SetQueuePauseAsync(request.Id ?? "", isPaused: true, cancellationToken),
            "resumeQueue" => await SetQueuePauseAsync(request.Id ?? "", isPaused: false, cancellationToken),
            "pauseKind" => Pause(await GetKindAsync()),
            "resumeKind" => Resume(await GetKindAsync()),
            "triggerSchedule" => await TriggerAsync(await GetScheduleAsync(), request.Version, cancellationToken),
            "pauseSchedule" => Pause(await GetScheduleAsync()),
            "resumeSchedule" => Resume(await GetScheduleAsync()),
            "retryJobs" or "retryFailed" => RetryJobs(await SelectAsync(await GetKindAsync(), request, privacy, cancellationToken)),
            "deleteJobs" or "deleteFailed" => DeleteJobs(await SelectAsync(await GetKindAsync(), request, privacy, cancellationToken)),
            "retry" => Retry(await GetClaimAsync(), request.Version),
            "cancel" => Cancel(await GetClaimAsync()),
            "delete" => Delete(await GetClaimAsync()),
            "revoke" => Revoke(await GetClaimAsync()),
            _ => null,
        };

        // Any string in the JSON request may be null.
        async Task<Claim> GetClaimAsync()
        {
            (string work, string key) = JobId.TryParse(request.Id, out string? kind, out string? name)
                ? (ClaimIds.OfWork(WorkKind.Job, kind), name)
                : (request.Id ?? "", request.Key ?? "");
            try
            {
                return await client.Work.GetClaimAsync(work, key, cancellationToken);
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound && ClaimIds.GetKind(work) == WorkKind.Job)
            {
                // Most jobs are removed as soon as they succeed.
                var job = new GetJobRequest { Work = work, Key = key };
                JobDetails archived = await client.ReadHistoryAsync((api, call) => api.GetJobAsync(job, call), cancellationToken);
                if (archived.Job.State != State.Succeeded)
                {
                    throw;
                }

                return archived.Job;
            }
        }

        Task<JobSchedule> GetScheduleAsync() => client.ReadScheduleAsync(request.Id ?? "", cancellationToken);

        async Task<WorkSummary> GetKindAsync()
        {
            WorkSummary work = await client.Work.ResolveAsync(request.Id ?? "", cancellationToken);
            Require(work.Kind == WorkKind.Job, $"{ClaimIds.Describe(work.Id)} has no jobs. Select a job kind");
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
        Require(condition, $"cannot {verb} {ClaimIds.Describe(claim)} in state '{RowText.Of(claim.State)}'");

    // Keep job counts out of the version: on a busy queue they change so often that no confirmation would match.
    private static ActionPreview Preview(WorkSummary kind, string title, string button, string effect, params string[] warnings) =>
        new(title, button, [effect], warnings, [], kind.IsPaused ? "paused" : "active");

    private static ActionPreview Preview(Claim claim, string verb, string button, string effect, params string[] warnings) =>
        new($"{verb} {ClaimIds.Describe(claim)}?", button, [effect], warnings, [], GetVersion(claim));

    private static string GetVersion(Claim claim) => $"{claim.State} {claim.Job?.AddedMs} {claim.FencingToken} {claim.Position}";

    private static string[] FindObstacles(WorkSummary kind) =>
        kind switch
        {
            { Hosts: 0 } => ["Nothing will start until a host registers this job kind."],
            { IsPaused: true } => ["Nothing will start until you resume this job kind."],
            { IsQueuePaused: true } => [$"Nothing will start until you resume queue {kind.Queue}."],
            _ => [],
        };

    // The target can change between the preview's version check and the command.
    private static WorkPlan Plan(
        ActionPreview preview,
        Func<string, CancellationToken, Task<JobChangeOutcome>> change,
        string id,
        string done,
        string unchanged = "is in a state to which the action does not apply"
    ) => new(preview, async cancel => (await change(id, cancel)) switch
            {
                JobChangeOutcome.Changed => done,
                JobChangeOutcome.NotFound => throw new SwarmException(SwarmErrorCode.NotFound, $"'{id}' no longer exists"),
                _ => $"Nothing changed: '{id}' {unchanged}.",
            });

    private static string DescribeContinuations(Claim claim) =>
        claim.Job?.HasContinuations == true && claim.State != State.Succeeded ? " Its continuations are canceled too." : "";

    private static string GetId(Claim job) => JobId.Create(ClaimIds.GetName(job.Work), job.Key);

    private async Task<WorkPlan> SetQueuePauseAsync(string queue, bool isPaused, CancellationToken cancellationToken)
    {
        IReadOnlyList<WorkSummary> all = await client.Work.ListAsync(cancellationToken);
        WorkSummary[] kinds = [.. all.Where(work => queue.Length > 0 && work.Queue == queue)];
        Require(kinds.Length > 0, $"queue '{UntrustedText.Sanitize(queue)}' does not exist");
        Require(kinds.Any(kind => kind.IsQueuePaused != isPaused), $"queue {queue} is {(isPaused ? "already" : "not")} paused");
        string verb = isPaused ? "Pause" : "Resume";
        string effect = isPaused ? "Running jobs continue, but no new jobs start." : "Waiting jobs can start, unless their kind is paused.";
        string[] effects = [$"Affects {PhraseFormatter.Count(kinds.Length, "job kind")}.", effect];
        var preview = new ActionPreview($"{verb} queue {queue}?", verb, effects, [], [], isPaused ? "active" : "paused");
        return isPaused
            ? new WorkPlan(preview, cancel => client.Jobs.PauseQueueAsync(queue, cancel), $"Paused queue {queue}.")
            : new WorkPlan(preview, cancel => client.Jobs.ResumeQueueAsync(queue, cancel), $"Resumed queue {queue}.");
    }

    private WorkPlan Pause(WorkSummary kind)
    {
        Require(!kind.IsPaused, $"{kind.Name} is already paused");
        ActionPreview preview = Preview(kind, $"Pause {kind.Name}?", "Pause", "Running jobs continue, but no new jobs start.");
        return new WorkPlan(preview, cancel => client.Jobs.PauseKindAsync(kind.Name, cancel), $"Paused {kind.Name}.");
    }

    private WorkPlan Resume(WorkSummary kind)
    {
        Require(kind.IsPaused, $"{kind.Name} is not paused");
        string effect = $"{PhraseFormatter.Count(kind.Waiting, "waiting job")} can start.";
        ActionPreview preview = Preview(kind, $"Resume {kind.Name}?", "Resume", effect, FindObstacles(kind with { IsPaused = false }));
        return new WorkPlan(preview, cancel => client.Jobs.ResumeKindAsync(kind.Name, cancel), $"Resumed {kind.Name}.");
    }

    private static ActionPreview Preview(JobSchedule schedule, string title, string button, string effect, params string[] warnings) =>
        new(title, button, [effect], warnings, [], schedule.IsPaused ? "paused" : "active");

    // The preview's version is the key of the new job, so confirming it twice, as after a lost response, enqueues one job.
    private async Task<WorkPlan> TriggerAsync(JobSchedule schedule, string? version, CancellationToken cancellationToken)
    {
        bool isConfirmed = version?.StartsWith(TriggerPrefix, StringComparison.Ordinal) == true && ClaimIds.IsValidKey(version);
        string key = isConfirmed ? version! : TriggerPrefix + IIdGenerator.Default.NewId();
        List<string> warnings = [.. FindObstacles(await client.Work.ResolveAsync(schedule.Work, cancellationToken))];
        IReadOnlyList<Claim> open = await ScheduleJobs.FindOpenAsync(client, schedule, cancellationToken);
        if (open.Count > 0)
        {
            warnings.Add($"{schedule.Id} already has {PhraseFormatter.Count(open.Count, "unfinished run")}. This adds another.");
        }

        bool waits = schedule.Rule.Overlap != ScheduleRule.Types.Overlap.Allow;
        string effect = waits ? "Enqueues one run, which starts after earlier runs finish." : "Enqueues one run.";
        var preview = new ActionPreview($"Run {schedule.Id} now?", "Run now", [effect], warnings, [], key);
        return new WorkPlan(preview, EnqueueAsync, $"Triggered {schedule.Id}.");

        async Task EnqueueAsync(CancellationToken cancel)
        {
            // The leader ignores a key that it still stores. Only the history knows one whose job finished long ago.
            if (await client.Jobs.FindAsync(JobId.Create(ClaimIds.GetName(schedule.Work), key), cancel) is null)
            {
                await new KeyedTrigger(client, key).TriggerAsync(schedule.Id, cancel);
            }
        }
    }

    private WorkPlan Pause(JobSchedule schedule)
    {
        Require(!schedule.IsPaused, $"{schedule.Id} is already paused");
        ActionPreview preview = Preview(
            schedule,
            $"Pause {schedule.Id}?",
            "Pause",
            "Occurrences are skipped while the schedule is paused. Jobs it has already enqueued still run."
        );
        return Plan(preview, client.Schedules.PauseAsync, schedule.Id, $"Paused {schedule.Id}.");
    }

    private WorkPlan Resume(JobSchedule schedule)
    {
        Require(schedule.IsPaused, $"{schedule.Id} is not paused");
        ActionPreview preview = Preview(schedule, $"Resume {schedule.Id}?", "Resume", "The next occurrence will enqueue a job.");
        return Plan(preview, client.Schedules.ResumeAsync, schedule.Id, $"Resumed {schedule.Id}.");
    }

    // Jobs may keep failing after the preview, so the version is a cutoff time that excludes later failures.
    private async Task<Selection> SelectAsync(
        WorkSummary kind,
        ActionRequest request,
        JobPrivacy privacy,
        CancellationToken cancellationToken
    )
    {
        bool selectsAll = request.Kind is "retryFailed" or "deleteFailed";
        bool isRetrying = request.IsRetrying && !selectsAll;
        HashSet<string>? keys = request.Keys is null || selectsAll ? null : [.. request.Keys];
        var list = new ListJobsRequest
        {
            Work = kind.Id,
            List = isRetrying ? ListJobsRequest.Types.List.Retrying : ListJobsRequest.Types.List.Failed,
            Cause = selectsAll ? 0 : ClaimRows.ParseCause(request.Cause),
            UntilMs = long.TryParse(request.Version, NumberStyles.None, CultureInfo.InvariantCulture, out long until) ? until : 0,
            Limit = ClaimLimits.MaxBatch,
        };
        Require(selectsAll || keys?.Count > 0 || list.Cause != 0, "select one or more jobs, or a cause");

        // Messages are compared after redaction, so that guessing one reveals nothing.
        List<(long Position, long SinceMs, string Id)> jobs = [];
        var errors = new Dictionary<string, int>(StringComparer.Ordinal);
        do
        {
            ListJobsResponse page = await client.ReadHistoryAsync((api, call) => api.ListJobsAsync(list, call), cancellationToken);
            foreach (Claim job in page.Jobs)
            {
                string error = privacy.Error(job.Error) ?? "";
                if (keys?.Contains(job.Key) != false && (request.Error is null || request.Error == error))
                {
                    jobs.Add((job.Position, job.SinceMs, GetId(job)));
                    errors[error] = errors.GetValueOrDefault(error) + 1;
                }
            }

            list.PageToken = page.NextPageToken;
        } while (list.PageToken.Length > 0 && jobs.Count != keys?.Count);

        string reason = until > 0 ? " anymore. Those in the preview were already retried or deleted" : "";
        Require(jobs.Count > 0, $"{kind.Name} has no matching {(isRetrying ? "retrying" : "failed")} jobs{reason}");
        string version = (until > 0 ? until : jobs.Max(static job => job.SinceMs) + 1).ToString(CultureInfo.InvariantCulture);
        IEnumerable<ErrorCount> listed = errors
            .Select(static error => new ErrorCount(error.Key, error.Value))
            .OrderByDescending(static error => error.Jobs)
            .ThenBy(static error => error.Error, StringComparer.Ordinal)
            .Take(MaxListedErrors);
        return new Selection(
            kind,
            isRetrying,
            [.. jobs.OrderBy(static job => job.Position).Select(static job => job.Id)],
            [.. listed],
            version
        );
    }

    // A cause is a guess at which errors belong together, so the user must see what it contains.
    private static ActionPreview Preview(Selection jobs, string title, string button, string effect, params string[] warnings) =>
        new(title, button, [effect], warnings, [], jobs.Version)
        {
            Errors = jobs.Errors,
            UnlistedJobs = jobs.Ids.Count - jobs.Errors.Sum(static error => error.Jobs),
        };

    private WorkPlan RetryJobs(Selection jobs)
    {
        string count = PhraseFormatter.Count(jobs.Ids.Count, "job");
        string effect = jobs.IsRetrying ? $"Skips the retry delay for {count}." : $"Requeues {count} with a reset retry count.";
        ActionPreview preview = Preview(jobs, $"Retry {count} in {jobs.Kind.Name}?", "Retry", effect, FindObstacles(jobs.Kind));
        return new WorkPlan(preview, async cancel =>
            $"Retried {PhraseFormatter.Count(await client.Jobs.RetryManyAsync(jobs.Ids, cancel), "job")}."
        );
    }

    private WorkPlan DeleteJobs(Selection jobs)
    {
        Require(!jobs.IsRetrying, "these jobs are still being retried. Cancel them individually instead");
        string count = PhraseFormatter.Count(jobs.Ids.Count, "failed job");
        string effect = $"Deletes {count} and their arguments, and cancels their continuations.";
        ActionPreview preview = Preview(jobs, $"Delete {count} in {jobs.Kind.Name}?", "Delete", effect, "You cannot retry them later.");
        return new WorkPlan(preview, async cancel =>
            $"Deleted {PhraseFormatter.Count(await client.Jobs.DeleteFailedAsync(jobs.Ids, cancel), "failed job")}."
        );
    }

    private WorkPlan Retry(Claim claim, string? confirmed)
    {
        // Only a retry takes a failed or canceled job any further, so this confirmation has worked before, as when its response was lost.
        bool wasEnded =
            claim.Job is not null
            && Array.Exists([State.Failed, State.Canceled], state =>
                confirmed?.StartsWith($"{state} {claim.Job.AddedMs} ", StringComparison.Ordinal) == true
            );
        if (wasEnded && confirmed != GetVersion(claim) && claim is not { State: State.Canceled, Job.KeepMs: 0 })
        {
            string result =
                $"Nothing changed: {ClaimIds.Describe(claim)} was already retried. Its state is now '{RowText.Of(claim.State)}'.";
            return new WorkPlan(Preview(claim, "Retry", "Retry", result) with { Version = confirmed! }, _ => Task.FromResult(result));
        }

        Require(claim.State is not (State.Running or State.Succeeded), claim, "retry");
        string effect = claim.State == State.Waiting ? "Skips the remaining delay." : "Requeues it with a reset retry count.";
        if (claim is { State: State.Failed, Crashes.Quarantines: > 0 })
        {
            effect = "Releases it from quarantine. Unless the cause is fixed, it will crash another host.";
        }

        ActionPreview preview = Preview(claim, "Retry", "Retry", effect);
        string done = $"Retried {ClaimIds.Describe(claim)}.";
        return claim.Job is null
            ? new WorkPlan(preview, cancel => client.Work.RetryAsync(claim.Work, claim.Key, cancel), done)
            : Plan(
                preview,
                client.Jobs.RetryAsync,
                GetId(claim),
                done,
                "is already queued or running. If you retried it before, that worked"
            );
    }

    private WorkPlan Cancel(Claim claim)
    {
        WorkKind? kind = ClaimIds.GetKind(claim.Work);
        Require(kind is WorkKind.Job or WorkKind.Keyed, "only jobs and keys can be canceled");
        Require(kind == WorkKind.Keyed || claim.State is State.Waiting or State.Running, claim, "cancel");
        string effect = claim.State == State.Running ? "Asks its host to stop it." : "It will not start.";
        ActionPreview preview =
            kind == WorkKind.Keyed
                ? Preview(claim, "Remove", "Remove key", effect, "Its checkpoint will be deleted.")
                : Preview(claim, "Cancel", "Cancel job", effect + DescribeContinuations(claim));
        string target = ClaimIds.Describe(claim);
        string done = claim.State == State.Running ? $"Asked {target} to stop. It runs until its handler returns." : $"Canceled {target}.";
        return kind == WorkKind.Keyed
            ? new WorkPlan(preview, cancel => client.Work.RemoveKeyAsync(claim.Work, claim.Key, cancel), $"Removed {target}.")
            : Plan(preview, client.Jobs.CancelAsync, GetId(claim), done);
    }

    private WorkPlan Delete(Claim claim)
    {
        Require(ClaimIds.GetKind(claim.Work) == WorkKind.Job, "only jobs can be deleted");
        Require(claim.State != State.Running, claim, "delete");
        string effect = $"Deletes the job with its arguments and result. The history keeps its attempts.{DescribeContinuations(claim)}";
        ActionPreview preview = Preview(claim, "Delete", "Delete", effect, "You cannot retry it later.");
        return Plan(preview, client.Jobs.DeleteAsync, GetId(claim), $"Deleted {ClaimIds.Describe(claim)}.");
    }

    private WorkPlan Revoke(Claim claim)
    {
        const string Warning = "The code may keep running on its host. If it does, only the fencing token protects your data.";
        Require(claim.State == State.Running, claim, "revoke");
        string next = ClaimIds.GetKind(claim.Work) switch
        {
            _ when claim.Stop == Claim.Types.Stop.Cancel => "It will not restart.",
            WorkKind.Job => "The job will fail.",
            WorkKind.Lock => "The next waiter gets the lock.",
            _ => "It will restart, on another host if possible.",
        };
        ActionPreview preview = Preview(claim, "Revoke", "Revoke", $"Revokes the claim immediately. {next}", Warning);
        return new WorkPlan(preview, cancel => client.Work.RevokeClaimAsync(claim, cancel), $"Revoked {ClaimIds.Describe(claim)}.");
    }

    private sealed class KeyedTrigger(SwarmClient client, string key) : JobScheduleClient(JobConnection.Create(client))
    {
        protected override string CreateJobKey() => key;
    }

    private sealed record Selection(
        WorkSummary Kind,
        bool IsRetrying,
        IReadOnlyList<string> Ids,
        IReadOnlyList<ErrorCount> Errors,
        string Version
    );
}

/// <summary>An action on work or on a sandbox, with its preview. Immutable.</summary>
/// <param name="Preview">What the user confirms.</param>
/// <param name="ExecuteAsync">Makes the change, and returns a message that describes its outcome.</param>
internal sealed record WorkPlan(ActionPreview Preview, Func<CancellationToken, Task<string>> ExecuteAsync)
{
    public WorkPlan(ActionPreview preview, Func<CancellationToken, Task> execute, string result)
        : this(preview, async cancel =>
        {
            await execute(cancel);
            return result;
        }) { }
}
