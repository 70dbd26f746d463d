// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

/// <summary>Implements job management for nodes and remote clients alike. Thread-safe.</summary>
internal sealed partial class JobManager(JobConnection connection) : IJobManager
{
    public async Task<JobChangeOutcome> CancelAsync(string id, CancellationToken cancellationToken = default)
    {
        if (ToTarget(id) is not { } target)
        {
            return JobChangeOutcome.NotFound;
        }

        // Most jobs are removed as soon as they succeed, so only the history can tell a late call from a wrong id.
        JobChangeOutcome outcome = await ChangeAsync(target.WithCancel(new()), cancellationToken);
        return outcome == JobChangeOutcome.NotFound && await FindDetailsAsync(target, cancellationToken) is { IsStored: false }
            ? JobChangeOutcome.Unchanged
            : outcome;
    }

    // The job is retained briefly, so that the caller can wait for its result.
    public Task<JobChangeOutcome> RetryAsync(string id, CancellationToken cancellationToken = default) =>
        ChangeAsync(ToTarget(id)?.WithRetry(new() { KeepMs = TimeSpan.MillisecondsPerMinute }), cancellationToken);

    public Task<JobChangeOutcome> DeleteAsync(string id, CancellationToken cancellationToken = default) =>
        ChangeAsync(ToTarget(id)?.WithDelete(new()), cancellationToken);

    public Task<int> RetryManyAsync(IEnumerable<string> ids, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(ids);
        return ChangeManyAsync(ids.Select(static id => ToTarget(id)?.WithRetry(new())), cancellationToken);
    }

    public async Task<int> RetryFailedAsync(string kind, CancellationToken cancellationToken = default) =>
        await RetryManyAsync(await ListFailedAsync(kind, cancellationToken), cancellationToken);

    public async Task<int> DeleteFailedAsync(string kind, CancellationToken cancellationToken = default) =>
        await DeleteFailedAsync(await ListFailedAsync(kind, cancellationToken), cancellationToken);

    public Task<int> DeleteFailedAsync(IEnumerable<string> ids, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(ids);
        return ChangeManyAsync(ids.Select(static id => ToTarget(id)?.WithDeleteIfFailed(new())), cancellationToken);
    }

    public Task PauseQueueAsync(string queue, CancellationToken cancellationToken = default) =>
        connection.SendAsync(new ClaimCommand { Queue = ToQueue(queue), Pause = new() }, cancellationToken);

    public Task ResumeQueueAsync(string queue, CancellationToken cancellationToken = default) =>
        connection.SendAsync(new ClaimCommand { Queue = ToQueue(queue), Resume = new() }, cancellationToken);

    public Task PauseKindAsync(string kind, CancellationToken cancellationToken = default) =>
        connection.SendAsync(new ClaimCommand { Work = ToWork(kind), Pause = new() }, cancellationToken);

    public Task ResumeKindAsync(string kind, CancellationToken cancellationToken = default) =>
        connection.SendAsync(new ClaimCommand { Work = ToWork(kind), Resume = new() }, cancellationToken);

    private static string ToQueue(string queue)
    {
        ArgumentException.ThrowIfNullOrEmpty(queue);
        return queue.ToLowerInvariant();
    }

    private static string ToWork(string kind)
    {
        ArgumentException.ThrowIfNullOrEmpty(kind);
        return ClaimIds.OfWork(WorkKind.Job, kind);
    }

    // Returns null for a malformed id.
    private static ClaimCommand? ToTarget(string id)
    {
        ArgumentNullException.ThrowIfNull(id);
        return JobId.TryParse(id, out string? kind, out string? key) ? new ClaimCommand { Work = ToWork(kind), Key = key } : null;
    }

    private static string GetId(Claim job) => JobId.Create(ClaimIds.GetName(job.Work), job.Key);

    private static bool IsMissing(SwarmException error) => error.Reason is ClaimReasons.ClaimNotFound or ClaimReasons.WorkNotFound;

    private async Task<JobChangeOutcome> ChangeAsync(ClaimCommand? command, CancellationToken cancellationToken)
    {
        if (command is null)
        {
            return JobChangeOutcome.NotFound;
        }

        try
        {
            return (JobChangeOutcome)(await connection.SendAsync(command, cancellationToken)).Change;
        }
        catch (SwarmException e) when (IsMissing(e))
        {
            return JobChangeOutcome.NotFound;
        }
    }

    private async Task<int> ChangeManyAsync(IEnumerable<ClaimCommand?> commands, CancellationToken cancellationToken)
    {
        int changed = 0;
        foreach (ClaimCommand?[] batch in commands.Chunk(ClaimLimits.MaxBatch))
        {
            SwarmException? failure = null;
            foreach (Task<JobChangeOutcome> call in Array.ConvertAll(batch, command => ChangeAsync(command, cancellationToken)))
            {
                try
                {
                    changed += await call == JobChangeOutcome.Changed ? 1 : 0;
                }
                catch (SwarmException e)
                {
                    // A job can change state after it was selected. Other errors are thrown once every call has been observed.
                    failure ??= e.Code == SwarmErrorCode.FailedPrecondition ? null : e;
                }
            }

            if (failure is not null)
            {
                throw failure;
            }
        }

        return changed;
    }

    private async Task<string[]> ListFailedAsync(string kind, CancellationToken cancellationToken)
    {
        var request = new ListClaimsRequest { Work = ToWork(kind), States = { State.Failed } };
        IReadOnlyList<Claim> failed = await connection.ListAsync(request, cancellationToken);
        if (failed.Count == 0 && !(await ListKindsAsync(cancellationToken)).Exists(known => known.Work == request.Work))
        {
            throw new SwarmException(
                SwarmErrorCode.NotFound,
                $"the job kind '{UntrustedText.Sanitize(kind)}' does not exist. Check its name"
            )
            {
                Reason = ClaimReasons.WorkNotFound,
            };
        }

        return [.. failed.OrderBy(static job => job.Position).Select(GetId)];
    }
}
