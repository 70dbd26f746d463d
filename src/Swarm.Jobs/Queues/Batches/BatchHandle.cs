// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;

namespace Swarm.Jobs;

/// <summary>
/// A batch, identified by its final job. The sink is resolved lazily, because the runner creates this handle on a dedicated thread.
/// </summary>
internal sealed class BatchHandle(string kind, string key, IServiceProvider services) : JobBatch
{
    public override string Id => $"{kind}:{key}";

    public override Task CloseAsync(CancellationToken cancellationToken = default) =>
        SendAsync(new() { CloseBatch = new() }, cancellationToken);

    public override async Task<JobBatchProgress?> GetProgressAsync(CancellationToken cancellationToken = default)
    {
        ClaimResult result = await SendAsync(new() { GetBatch = new() }, cancellationToken);
        if (result.Batch is not { } batch)
        {
            return null;
        }

        return new JobBatchProgress
        {
            Pending = batch.Open,
            Succeeded = batch.Ended.Succeeded,
            Failed = batch.Ended.Failed,
            Canceled = batch.Ended.Canceled,
            IsClosed = batch.IsClosed,
        };
    }

    public override async Task<JobChangeOutcome> CancelAsync(CancellationToken cancellationToken = default) =>
        (JobChangeOutcome)(await SendAsync(new() { CancelBatch = new() }, cancellationToken)).Change;

    private Task<ClaimResult> SendAsync(ClaimCommand command, CancellationToken cancellationToken)
    {
        command.Work = ClaimIds.OfWork(WorkKind.Job, kind);
        command.Key = key;
        return services.GetRequiredService<JobSink>().SendAsync(command, cancellationToken);
    }
}
