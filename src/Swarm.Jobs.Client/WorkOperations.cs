// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

/// <summary>Lists all work, and controls keys, leader-only work and locks. For jobs, see <see cref="IJobManager"/>.
/// Thread-safe.</summary>
/// <remarks>
/// A claim is a job, key or lock request. Leader-only work has a single claim. Methods with a <c>work</c> parameter can also throw the same
/// errors as <see cref="ResolveAsync"/>, and InvalidArgument if the kind of work does not support the action.
/// </remarks>
public class WorkOperations
{
    /// <summary>Creates an instance for mocking. Override every member that the test uses.</summary>
    protected WorkOperations() { }

    internal WorkOperations(SwarmClient client) => Client = client;

    private SwarmClient Client =>
        field
        ?? throw new NotSupportedException("This test double is not connected to a cluster. Override every member that the test uses.");

    private Claims.ClaimsClient ClaimsApi => new(Client.Invoker);

    /// <summary>Lists all work, with claim and host counts.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Job kinds followed by other work, each ordered by id.</returns>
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
            // Skip kinds introduced by newer versions.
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

    /// <summary>Finds work by id or name, ignoring case.</summary>
    /// <param name="work">An id such as <c>job/sendmail</c> or <c>lock/</c>, or a name such as <c>sendmail</c> or <c>locks</c>.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="SwarmException">NotFound: the work does not exist. InvalidArgument: the name is ambiguous.</exception>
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

    /// <summary>Lists the claims for the specified work, without their data.</summary>
    /// <param name="work">The work id or name.</param>
    /// <param name="state">The state to filter by, or null for all states.</param>
    /// <param name="limit">The maximum number of claims, or 0 for no limit.</param>
    /// <param name="after">The key to start after, or empty to start at the beginning.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The claims, ordered by key. Lock names are in <see cref="Claim.Lock"/>.</returns>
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

    /// <summary>Gets a claim. For a lock, returns the holder's claim.</summary>
    /// <param name="work">The work id or name.</param>
    /// <param name="key">The key, job's unique key or lock name. Leave empty for leader-only work.</param>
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
    /// <param name="work">The work id or name.</param>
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
    /// Revokes a claim without waiting for its holder to stop. A job fails, and other work is reassigned. The previous holder may keep
    /// running with a stale fencing token.
    /// </summary>
    /// <param name="work">The work id or name.</param>
    /// <param name="key">The key, job's unique key or lock name. Leave empty for leader-only work.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the change is committed.</returns>
    /// <exception cref="SwarmException">
    /// NotFound: the key does not exist, or nobody holds the lock. FailedPrecondition: the claim has no holder. PermissionDenied: the caller is
    /// a worker.
    /// </exception>
    public virtual async Task RevokeAsync(string work, string key = "", CancellationToken cancellationToken = default) =>
        await RevokeClaimAsync(await GetClaimAsync(work, key, cancellationToken), cancellationToken);

    /// <summary>Revokes a claim like <see cref="RevokeAsync"/>, but only if its holder has not changed since it was read.</summary>
    /// <param name="claim">A claim returned by <see cref="GetClaimAsync"/> or <see cref="ListClaimsAsync"/>.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the change is committed.</returns>
    /// <exception cref="SwarmException">
    /// NotFound: the claim no longer exists. FailedPrecondition: it has no holder, or the holder changed. PermissionDenied: the caller is a
    /// worker.
    /// </exception>
    public virtual Task RevokeClaimAsync(Claim claim, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(claim);
        return ExecuteAsync(Target(claim).WithFencingToken(claim.FencingToken).WithRevoke(new()), cancellationToken);
    }

    /// <summary>Removes work that is no longer registered on any host, deleting all its jobs, keys and checkpoints.</summary>
    /// <param name="work">The work id or name.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the change is committed.</returns>
    /// <exception cref="SwarmException">
    /// FailedPrecondition: the work is registered on a running host. PermissionDenied: the caller is a worker.
    /// </exception>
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

    // For idempotency, the leader ignores some commands on unknown keys. Read the claim first so that a mistyped key is reported.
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
