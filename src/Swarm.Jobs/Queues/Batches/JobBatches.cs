// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

internal sealed class JobBatches(JobClient client) : IJobBatches
{
    public async Task<JobBatch> StartAsync<TJob>(
        TJob finalJob,
        EnqueueOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        if (options?.After is not null || options?.UniqueUntil == UniqueUntil.Started || options?.OnConflict == OnConflict.Replace)
        {
            throw new ArgumentException(
                "A batch's final job cannot use After, UniqueUntil.Started or OnConflict.Replace.",
                nameof(options)
            );
        }

        EnqueueResult result = await client.EnqueueAsync(finalJob, options, static c => c.Enqueue.WaitsForBatch = true, cancellationToken);
        return Get(result.Id);
    }

    public JobBatch Get(string id)
    {
        ArgumentNullException.ThrowIfNull(id);
        return JobId.TryParse(id, out string? kind, out string? key)
            ? new BatchHandle(kind, key, client.Catalog.Root)
            : throw new ArgumentException($"'{id}' is not a batch ID. Pass the value of JobBatch.Id.", nameof(id));
    }
}
