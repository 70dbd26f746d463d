// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using Swarm.Rpc;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

/// <summary>Shows and controls the queues, keyed work, leader-only work and locks of applications. Thread-safe.</summary>
/// <remarks>
/// A claim is one job, key or caller of a lock. Leader-only work has one claim. Methods with the parameter <c>work</c> also have the
/// errors of <see cref="ResolveAsync"/>. They throw InvalidArgument if this kind of work does not have the action.
/// </remarks>
public class WorkOperations
{
    private readonly SwarmClient _client;

    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
    protected WorkOperations()
        : this(null!) { }

    internal WorkOperations(SwarmClient client) => _client = client;

    private Claims.ClaimsClient ClaimsApi => new(_client.Invoker);

    /// <summary>Lists all work, with the numbers of its claims and hosts.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The queues, and then the other work, each in the order of the ids.</returns>
    /// <exception cref="SwarmException">The call failed.</exception>
    public virtual async Task<IReadOnlyList<WorkSummary>> ListAsync(CancellationToken cancellationToken = default)
    {
        ListWorkResponse response = await JobCalls.CallAsync(
            ClaimsApi.ListWorkAsync(new ListWorkRequest(), cancellationToken: cancellationToken),
            cancellationToken
        );
        var all = new List<WorkSummary>();
        WorkStatus[] byId = [.. response.Work.OrderBy(static w => w.Work, StringComparer.Ordinal)];
        foreach (WorkStatus status in byId.OrderBy(static w => ClaimIds.GetKind(w.Work) != WorkKind.Job))
        {
            // A later version can have more kinds.
            if (ClaimIds.GetKind(status.Work) is not { } kind)
            {
                continue;
            }

            string name = kind == WorkKind.Lock ? "locks" : ClaimIds.GetName(status.Work);
            all.Add(
                new WorkSummary(status.Work, kind, name)
                {
                    Hosts = response.Hosts.TryGetValue(status.Work, out uint hosts) ? hosts : 0,
                    Waiting = status.Waiting,
                    Running = status.Running,
                    Failed = status.Failed,
                    IsPaused = status.IsPaused,
                    Schedule = status.Schedule,
                    Schedules = status.Schedules,
                    Problem = ForeignText.Clean(
                        string.Join("; ", response.Problems.Where(p => p.Work == status.Work).Select(static p => p.Message))
                    ),
                    ScheduleProblem = ForeignText.Clean(status.ScheduleProblem),
                }
            );
        }

        return all;
    }

    /// <summary>Finds work by its id or its name. Both ignore case.</summary>
    /// <param name="work">An id such as <c>job/sendmail</c> or <c>lock/</c>, or a name such as <c>sendmail</c> or <c>locks</c>.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="SwarmException">NotFound: the work does not exist. InvalidArgument: several kinds of work have this name.</exception>
    public virtual async Task<WorkSummary> ResolveAsync(string work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        string wanted = work.ToLowerInvariant();
        IReadOnlyList<WorkSummary> all = await ListAsync(cancellationToken);
        if (all.FirstOrDefault(w => w.Id == wanted) is { } exact)
        {
            return exact;
        }

        WorkSummary[] named = [.. all.Where(w => w.Name == wanted)];
        if (named.Length == 0)
        {
            throw new SwarmException(
                SwarmErrorCode.NotFound,
                $"the work '{work}' does not exist. 'swarmctl work ls' lists all work, and 'swarmctl service ls' lists replicated work"
            );
        }

        if (named.Length > 1)
        {
            string ids = string.Join(" or ", named.Select(static w => w.Id));
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"the name '{work}' is ambiguous. Use {ids}");
        }

        return named[0];
    }

    /// <summary>Lists the claims of one work, without their data.</summary>
    /// <param name="work">The id or the name of the work.</param>
    /// <param name="state">The state of the claims. Default: all states.</param>
    /// <param name="limit">The maximum number of claims. Default: 0, which means all.</param>
    /// <param name="after">The key after which the list begins. Default: empty, which means the first.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The claims, in the order of their keys. The name of a lock is in <see cref="Claim.Lock"/>.</returns>
    /// <exception cref="SwarmException">The call failed.</exception>
    public virtual async Task<IReadOnlyList<Claim>> ListClaimsAsync(
        string work,
        State? state = null,
        int limit = 0,
        string after = "",
        CancellationToken cancellationToken = default
    )
    {
        ArgumentOutOfRangeException.ThrowIfNegative(limit);
        WorkSummary found = await ResolveAsync(work, cancellationToken);
        return await ReadClaimsAsync(found, state, limit, after, cancellationToken);
    }

    /// <summary>Gets one claim. For a lock, this is the claim of its holder.</summary>
    /// <param name="work">The id or the name of the work.</param>
    /// <param name="key">The key, the id of the job, or the name of the lock. Default: empty, for leader-only work.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The claim, with its data.</returns>
    /// <exception cref="SwarmException">
    /// NotFound: the key does not exist, or nobody holds the lock. PermissionDenied: a read-only client can get only locks.
    /// </exception>
    public virtual async Task<Claim> GetClaimAsync(string work, string key = "", CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(key);
        WorkSummary found = await ResolveAsync(work, cancellationToken);
        return found.Kind == WorkKind.Lock
            ? await GetHeldLockAsync(found, key, cancellationToken)
            : await ReadClaimAsync(found, key, cancellationToken);
    }

    /// <summary>Requests one more run of a queue with a schedule. It starts after the earlier runs have ended.</summary>
    /// <param name="work">The id or the name of the work.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The id of the job, when it is stored. The job stays for one hour after its success.</returns>
    /// <exception cref="SwarmException">FailedPrecondition: the work has no schedule. ResourceExhausted: the queue is full.</exception>
    public virtual async Task<string> RunAsync(string work, CancellationToken cancellationToken = default)
    {
        WorkSummary found = await ResolveAsync(work, cancellationToken);
        if (found.Schedule is null)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{ClaimIds.Describe(found.Id)} has no schedule. Select a queue for which 'swarmctl work ls' shows one"
            );
        }

        return await TriggerScheduleAsync(found.Name, cancellationToken);
    }

    /// <summary>Adds one more job of a schedule, also while it is paused.</summary>
    /// <param name="id">The id of the schedule. It is case-sensitive.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The id of the job, when it is stored.</returns>
    /// <exception cref="SwarmException">NotFound: the schedule does not exist. ResourceExhausted: its queue is full.</exception>
    public virtual async Task<string> TriggerScheduleAsync(string id, CancellationToken cancellationToken = default)
    {
        var command = new ClaimCommand
        {
            ScheduleId = id,
            Key = SystemIdGenerator.Instance.NewId(),
            TriggerSchedule = new(),
        };
        await ExecuteAsync(command, cancellationToken);
        return command.Key;
    }

    /// <summary>Pauses a schedule: its planned times are skipped.</summary>
    /// <param name="id">The id of the schedule. It is case-sensitive.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the change is stored.</returns>
    /// <exception cref="SwarmException">NotFound: the schedule does not exist.</exception>
    public virtual Task PauseScheduleAsync(string id, CancellationToken cancellationToken = default) =>
        ExecuteAsync(new ClaimCommand { ScheduleId = id, PauseSchedule = new() }, cancellationToken);

    /// <summary>Ends the pause of a schedule.</summary>
    /// <param name="id">The id of the schedule. It is case-sensitive.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the change is stored.</returns>
    /// <exception cref="SwarmException">NotFound: the schedule does not exist.</exception>
    public virtual Task ResumeScheduleAsync(string id, CancellationToken cancellationToken = default) =>
        ExecuteAsync(new ClaimCommand { ScheduleId = id, ResumeSchedule = new() }, cancellationToken);

    /// <summary>Starts a failed or cancelled job again, or ends the delay of a job or key. A running one does not change.</summary>
    /// <param name="work">The id or the name of the work.</param>
    /// <param name="key">The key, or the id of the job.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the change is stored.</returns>
    /// <exception cref="SwarmException">NotFound: the key does not exist. FailedPrecondition: the job has succeeded.</exception>
    public virtual async Task RetryAsync(string work, string key, CancellationToken cancellationToken = default)
    {
        Claim claim = await ReadClaimAsync(await ResolveAsync(work, cancellationToken), key, cancellationToken);
        await ExecuteAsync(Target(claim).WithRetry(new()), cancellationToken);
    }

    /// <summary>Starts all failed jobs of a queue again, in their original order.</summary>
    /// <param name="work">The id or the name of the work.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The number of these jobs.</returns>
    /// <exception cref="SwarmException">A call failed. Some jobs can already have started.</exception>
    public virtual Task<int> RetryFailedAsync(string work, CancellationToken cancellationToken = default) =>
        ChangeFailedAsync(new ClaimCommand { Retry = new() }, work, cancellationToken);

    /// <summary>Deletes all failed jobs of a queue. One that is retried meanwhile stays.</summary>
    /// <param name="work">The id or the name of the work.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The number of jobs that were failed at the time of the call.</returns>
    /// <exception cref="SwarmException">A call failed. Some jobs can already be deleted.</exception>
    public virtual Task<int> DeleteFailedAsync(string work, CancellationToken cancellationToken = default) =>
        ChangeFailedAsync(new ClaimCommand { DeleteIfFailed = new() }, work, cancellationToken);

    /// <summary>Starts failed jobs again, or ends the delays of their retries. It skips the jobs that have succeeded or are gone.</summary>
    /// <param name="work">The id or the name of the queue.</param>
    /// <param name="ids">The ids of the jobs, in the order in which they start.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The number of jobs that it has not skipped.</returns>
    /// <exception cref="SwarmException">A call failed. Some jobs can already have started.</exception>
    public virtual async Task<int> RetryJobsAsync(string work, IEnumerable<string> ids, CancellationToken cancellationToken = default) =>
        await ChangeJobsAsync(
            new ClaimCommand { Retry = new() },
            await ResolveQueueAsync(work, cancellationToken),
            [.. ids],
            cancellationToken
        );

    /// <summary>Deletes some failed jobs. One that is not failed stays.</summary>
    /// <param name="work">The id or the name of the queue.</param>
    /// <param name="ids">The ids of the jobs.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The number of ids.</returns>
    /// <exception cref="SwarmException">A call failed. Some jobs can already be deleted.</exception>
    public virtual async Task<int> DeleteFailedJobsAsync(
        string work,
        IEnumerable<string> ids,
        CancellationToken cancellationToken = default
    ) =>
        await ChangeJobsAsync(
            new ClaimCommand { DeleteIfFailed = new() },
            await ResolveQueueAsync(work, cancellationToken),
            [.. ids],
            cancellationToken
        );

    /// <summary>Cancels a job, or removes a key with its checkpoint. The holder is requested to stop first.</summary>
    /// <param name="work">The id or the name of the work.</param>
    /// <param name="key">The key, or the id of the job.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the change is stored.</returns>
    /// <exception cref="SwarmException">
    /// NotFound: the key does not exist. FailedPrecondition: the job has failed or succeeded, or the work has fixed keys.
    /// </exception>
    public virtual async Task CancelAsync(string work, string key, CancellationToken cancellationToken = default)
    {
        Claim claim = await ReadClaimAsync(await ResolveAsync(work, cancellationToken), key, cancellationToken);
        if (claim is { State: State.Failed or State.Succeeded, Job: not null })
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"{ClaimIds.Describe(claim)} has already ended. You can delete it");
        }

        await ExecuteAsync(Target(claim).WithCancel(new()), cancellationToken);
    }

    /// <summary>Deletes a job that does not run.</summary>
    /// <param name="work">The id or the name of the work.</param>
    /// <param name="key">The id of the job.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the change is stored.</returns>
    /// <exception cref="SwarmException">NotFound: the job does not exist. FailedPrecondition: it is running.</exception>
    public virtual async Task DeleteAsync(string work, string key, CancellationToken cancellationToken = default)
    {
        Claim claim = await ReadClaimAsync(await ResolveAsync(work, cancellationToken), key, cancellationToken);
        await ExecuteAsync(Target(claim).WithDelete(new()), cancellationToken);
    }

    /// <summary>
    /// Takes a claim from its holder, without a confirmation. A job fails, and other work gets its next holder. The code of the old holder
    /// can still run, with a lower fencing token.
    /// </summary>
    /// <param name="work">The id or the name of the work.</param>
    /// <param name="key">The key, the id of the job, or the name of the lock. Default: empty, for leader-only work.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the change is stored.</returns>
    /// <exception cref="SwarmException">
    /// NotFound: the key does not exist, or nobody holds the lock. FailedPrecondition: the claim has no holder. PermissionDenied: the caller is
    /// a worker.
    /// </exception>
    public virtual async Task RevokeAsync(string work, string key = "", CancellationToken cancellationToken = default) =>
        await RevokeClaimAsync(await GetClaimAsync(work, key, cancellationToken), cancellationToken);

    /// <summary>Does the same as <see cref="RevokeAsync"/>, but only if the holder has not changed since the claim was read.</summary>
    /// <param name="claim">A result of <see cref="GetClaimAsync"/> or <see cref="ListClaimsAsync"/>.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the change is stored.</returns>
    /// <exception cref="SwarmException">
    /// NotFound: the claim has ended. FailedPrecondition: it has no holder, or another one. PermissionDenied: the caller is a worker.
    /// </exception>
    public virtual Task RevokeClaimAsync(Claim claim, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(claim);
        return ExecuteAsync(Target(claim).WithFencingToken(claim.FencingToken).WithRevoke(new()), cancellationToken);
    }

    /// <summary>Pauses a queue: no job starts. Running jobs continue.</summary>
    /// <param name="work">The id or the name of the work.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the change is stored.</returns>
    /// <exception cref="SwarmException">The call failed.</exception>
    public virtual Task PauseAsync(string work, CancellationToken cancellationToken = default) =>
        ChangeWorkAsync(new ClaimCommand { Pause = new() }, work, cancellationToken);

    /// <summary>Ends the pause of a queue.</summary>
    /// <param name="work">The id or the name of the work.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the change is stored.</returns>
    /// <exception cref="SwarmException">The call failed.</exception>
    public virtual Task ResumeAsync(string work, CancellationToken cancellationToken = default) =>
        ChangeWorkAsync(new ClaimCommand { Resume = new() }, work, cancellationToken);

    /// <summary>Removes work that no host has. This deletes all its jobs, keys and checkpoints.</summary>
    /// <param name="work">The id or the name of the work.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the change is stored.</returns>
    /// <exception cref="SwarmException">FailedPrecondition: a running host has the work. PermissionDenied: the caller is a worker.</exception>
    public virtual Task RemoveAsync(string work, CancellationToken cancellationToken = default) =>
        ChangeWorkAsync(new ClaimCommand { RemoveWork = new() }, work, cancellationToken);

    private static ClaimCommand Target(Claim claim) => new() { Work = claim.Work, Key = claim.Key };

    private static void RequireSuccess(ClaimResult result)
    {
        if (result.Code != 0)
        {
            throw new SwarmException(RpcErrors.ToErrorCode((StatusCode)result.Code), ForeignText.Clean(result.Error));
        }
    }

    private static SwarmException NotFound(WorkSummary work, string problem) =>
        new(SwarmErrorCode.NotFound, $"{problem}. Check it with 'swarmctl work ps {work.Id}'");

    private async Task<WorkSummary> ResolveQueueAsync(string work, CancellationToken cancellationToken)
    {
        WorkSummary found = await ResolveAsync(work, cancellationToken);
        return found.Kind == WorkKind.Job
            ? found
            : throw new SwarmException(SwarmErrorCode.InvalidArgument, $"{ClaimIds.Describe(found.Id)} has no jobs. Select a queue");
    }

    private async Task<int> ChangeFailedAsync(ClaimCommand action, string work, CancellationToken cancellationToken)
    {
        WorkSummary queue = await ResolveQueueAsync(work, cancellationToken);
        List<Claim> failed = await ReadClaimsAsync(queue, State.Failed, limit: 0, after: "", cancellationToken);
        return await ChangeJobsAsync(
            action,
            queue,
            [.. failed.OrderBy(static c => c.Position).Select(static c => c.Key)],
            cancellationToken
        );
    }

    private async Task<int> ChangeJobsAsync(ClaimCommand action, WorkSummary queue, List<string> ids, CancellationToken cancellationToken)
    {
        int done = 0;
        int changed = 0;
        while (done < ids.Count)
        {
            // The leader executes only the commands that fit into one transaction.
            IEnumerable<ClaimCommand> batch = ids.Skip(done).Take(ClaimLimits.MaxBatch).Select(action.WithWork(queue.Id).WithKey);
            ClaimResults response = await WriteAsync(new ClaimCommands { Commands = { batch } }, cancellationToken);
            done += response.Results.Count;
            foreach (ClaimResult result in response.Results)
            {
                // Another caller can have deleted or retried a job since the list was read.
                if ((StatusCode)result.Code is not (StatusCode.NotFound or StatusCode.FailedPrecondition))
                {
                    RequireSuccess(result);
                    changed++;
                }
            }
        }

        return changed;
    }

    private async Task<List<Claim>> ReadClaimsAsync(
        WorkSummary work,
        State? state,
        int limit,
        string after,
        CancellationToken cancellationToken
    )
    {
        var request = new ListClaimsRequest
        {
            Work = work.Id,
            Limit = (uint)limit,
            After = after,
        };
        if (state is { } selected)
        {
            request.States.Add(selected);
        }

        return await _client.RetryAsync(token => ReceiveClaimsAsync(request, token), cancellationToken);
    }

    private async Task<List<Claim>> ReceiveClaimsAsync(ListClaimsRequest request, CancellationToken cancellationToken)
    {
        var claims = new List<Claim>();
        using AsyncServerStreamingCall<ListClaimsResponse> call = ClaimsApi.List(request, cancellationToken: cancellationToken);
        while (await JobCalls.AwaitAsync(call.ResponseStream.MoveNext(cancellationToken), cancellationToken))
        {
            claims.AddRange(call.ResponseStream.Current.Claims);
        }

        return claims;
    }

    private async Task<Claim> GetHeldLockAsync(WorkSummary locks, string name, CancellationToken cancellationToken)
    {
        List<Claim> held = await ReadClaimsAsync(locks, State.Running, limit: 0, after: "", cancellationToken);
        return held.Find(c => c.Lock.Name == name) ?? throw NotFound(locks, $"nobody holds the lock '{name}'");
    }

    // The leader ignores some commands for an unknown key, so that they are idempotent. But an operator must notice a wrong key.
    private async Task<Claim> ReadClaimAsync(WorkSummary work, string key, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(key);
        if (work.Kind == WorkKind.Lock)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, "locks do not have this action. You can revoke a lock that is held");
        }

        // Leader-only work is stored as one shard.
        string storedKey = work.Kind == WorkKind.LeaderOnly && key.Length == 0 ? "0" : key;
        var command = new ClaimCommand
        {
            Work = work.Id,
            Key = storedKey,
            Get = new(),
        };
        ClaimResult result = await ExecuteAsync(command, cancellationToken);
        string noun = work.Kind == WorkKind.Job ? "job" : "key";
        return result.Claim ?? throw NotFound(work, $"{ClaimIds.Describe(work.Id)} has no {noun} '{key}'");
    }

    private async Task ChangeWorkAsync(ClaimCommand action, string work, CancellationToken cancellationToken)
    {
        WorkSummary found = await ResolveAsync(work, cancellationToken);
        await ExecuteAsync(action.WithWork(found.Id), cancellationToken);
    }

    private async Task<ClaimResult> ExecuteAsync(ClaimCommand command, CancellationToken cancellationToken)
    {
        ClaimResults response = await WriteAsync(new ClaimCommands { Commands = { command } }, cancellationToken);
        RequireSuccess(response.Results[0]);
        return response.Results[0];
    }

    private Task<ClaimResults> WriteAsync(ClaimCommands request, CancellationToken cancellationToken) =>
        JobCalls.CallAsync(
            ClaimsApi.WriteAsync(request, SwarmClient.AllowRetries(new(cancellationToken: cancellationToken))),
            cancellationToken
        );
}
