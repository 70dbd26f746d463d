// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

/// <summary>Lists all work, and controls keys, leader-only work and locks. For jobs, see <see cref="IJobManager"/>.
/// Thread-safe.</summary>
/// <remarks>
/// A claim is one job, key or caller of a lock. Leader-only work has one claim. Methods with the parameter <c>work</c> also have the
/// errors of <see cref="ResolveAsync"/>. They throw InvalidArgument if this kind of work does not have the action.
/// </remarks>
public class WorkOperations
{
    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
    protected WorkOperations() { }

    internal WorkOperations(SwarmClient client) => Client = client;

    private SwarmClient Client =>
        field
        ?? throw new NotSupportedException("This test double is not connected to a cluster. Override every member that the test uses.");

    private Claims.ClaimsClient ClaimsApi => new(Client.Invoker);

    /// <summary>Lists all work, with the numbers of its claims and hosts.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The job kinds, and then the other work, each in the order of the ids.</returns>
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
                    Queue = status.Queue,
                    IsQueuePaused = status.IsQueuePaused,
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
    /// <param name="key">The key, the job's unique key, or the name of the lock. Default: empty, for leader-only work.</param>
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

    /// <summary>Restarts a key or leader-only work now, skipping its backoff or quarantine. Has no effect while it is running.</summary>
    /// <param name="work">The id or the name of the work.</param>
    /// <param name="key">The key. Empty for leader-only work.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="SwarmException">NotFound: the key does not exist. InvalidArgument: the work is a job kind.</exception>
    public virtual async Task RetryAsync(string work, string key, CancellationToken cancellationToken = default) =>
        await ExecuteAsync((await TargetKeyAsync(work, key, cancellationToken)).WithRetry(new()), cancellationToken);

    /// <summary>Removes a key and its checkpoint. Its owner is asked to stop first.</summary>
    /// <exception cref="SwarmException">
    /// NotFound: the key does not exist. FailedPrecondition: the work has fixed keys. InvalidArgument: the work is a job kind.
    /// </exception>
    public virtual async Task RemoveKeyAsync(string work, string key, CancellationToken cancellationToken = default) =>
        await ExecuteAsync((await TargetKeyAsync(work, key, cancellationToken)).WithCancel(new()), cancellationToken);

    /// <summary>
    /// Takes a claim from its holder, without a confirmation. A job fails, and other work gets its next holder. The code of the old holder
    /// can still run, with a lower fencing token.
    /// </summary>
    /// <param name="work">The id or the name of the work.</param>
    /// <param name="key">The key, the job's unique key, or the name of the lock. Default: empty, for leader-only work.</param>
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

    /// <summary>Removes work that no host has. This deletes all its jobs, keys and checkpoints.</summary>
    /// <param name="work">The id or the name of the work.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the change is stored.</returns>
    /// <exception cref="SwarmException">FailedPrecondition: a running host has the work. PermissionDenied: the caller is a worker.</exception>
    public virtual Task RemoveAsync(string work, CancellationToken cancellationToken = default) =>
        ChangeWorkAsync(new ClaimCommand { RemoveWork = new() }, work, cancellationToken);

    private static ClaimCommand Target(Claim claim) => new() { Work = claim.Work, Key = claim.Key };

    private static SwarmException NotFound(WorkSummary work, string problem) =>
        new(SwarmErrorCode.NotFound, $"{problem}. Check it with 'swarmctl work ps {work.Id}'");

    private async Task<ClaimCommand> TargetKeyAsync(string work, string key, CancellationToken cancellationToken)
    {
        WorkSummary found = await ResolveAsync(work, cancellationToken);
        return found.Kind == WorkKind.Job
            ? throw new SwarmException(SwarmErrorCode.InvalidArgument, $"'{found.Name}' is a job kind. Use IJobManager to change its jobs")
            : Target(await ReadClaimAsync(found, key, cancellationToken));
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

        return [.. await JobConnection.Create(Client).ListAsync(request, cancellationToken)];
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

    private Task<ClaimResult> ExecuteAsync(ClaimCommand command, CancellationToken cancellationToken) =>
        JobConnection.Create(Client).SendAsync(command, cancellationToken);
}
