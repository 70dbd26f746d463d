// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

internal sealed class WorkManager(SwarmClient client) : IWorkManager
{
    public async Task<IReadOnlyList<WorkSummary>> ListAsync(CancellationToken cancellationToken = default)
    {
        CallOptions options = SwarmClient.MarkAsRead(new CallOptions(cancellationToken: cancellationToken));
        ListWorkResponse response = await JobCalls.CallAsync(
            new Claims.ClaimsClient(client.Invoker).ListWorkAsync(new ListWorkRequest(), options),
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
                    Problem = UntrustedText.Sanitize(
                        string.Join("; ", response.Problems.Where(p => p.Work == status.Work).Select(static p => p.Message))
                    ),
                    ScheduleProblem = UntrustedText.Sanitize(status.ScheduleProblem),
                }
            );
        }

        return all;
    }

    public async Task<WorkSummary> ResolveAsync(string work, CancellationToken cancellationToken = default)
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
                $"the work '{work}' does not exist. 'swarmctl work ls' lists all work, and 'swarmctl service ls' lists replicated work "
                    + "(in C#: IWorkManager.ListAsync and Services.ListAsync)"
            );
        }

        if (named.Length > 1)
        {
            string ids = string.Join(" or ", named.Select(static w => w.Id));
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"the name '{work}' is ambiguous. Use {ids}");
        }

        return named[0];
    }

    public async Task<IReadOnlyList<Claim>> ListClaimsAsync(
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

    public async Task<Claim> GetClaimAsync(string work, string key = "", CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(key);
        WorkSummary found = await ResolveAsync(work, cancellationToken);
        return found.Kind == WorkKind.Lock
            ? await GetHeldLockAsync(found, key, cancellationToken)
            : await ReadClaimAsync(found, key, cancellationToken);
    }

    public async Task RetryAsync(string work, string key, CancellationToken cancellationToken = default) =>
        await ExecuteAsync((await TargetKeyAsync(work, key, cancellationToken)).WithRetry(new()), cancellationToken);

    public async Task RemoveKeyAsync(string work, string key, CancellationToken cancellationToken = default) =>
        await ExecuteAsync((await TargetKeyAsync(work, key, cancellationToken)).WithCancel(new()), cancellationToken);

    public async Task RevokeAsync(string work, string key = "", CancellationToken cancellationToken = default) =>
        await RevokeClaimAsync(await GetClaimAsync(work, key, cancellationToken), cancellationToken);

    public Task RevokeClaimAsync(Claim claim, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(claim);
        return ExecuteAsync(Target(claim).WithFencingToken(claim.FencingToken).WithRevoke(new()), cancellationToken);
    }

    public Task RemoveAsync(string work, CancellationToken cancellationToken = default) =>
        ChangeWorkAsync(new ClaimCommand { RemoveWork = new() }, work, cancellationToken);

    private static ClaimCommand Target(Claim claim) => new() { Work = claim.Work, Key = claim.Key };

    private static SwarmException NotFound(WorkSummary work, string problem) =>
        new(SwarmErrorCode.NotFound, $"{problem}. Check it with 'swarmctl work ps {work.Id}' (in C#: IWorkManager.ListClaimsAsync)");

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

        return [.. await JobConnection.Create(client).ListAsync(request, cancellationToken)];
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
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                "this action does not apply to locks. A held lock can only be revoked"
            );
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
        JobConnection.Create(client).SendAsync(command, cancellationToken);
}
