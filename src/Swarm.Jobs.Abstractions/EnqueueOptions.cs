// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>Immutable options for enqueuing a job.</summary>
public sealed record EnqueueOptions
{
    /// <summary>Gets the key that deduplicates jobs of the same kind. The job ID is <c>kind:key</c>.</summary>
    /// <value>A case-sensitive string of 1 to 256 characters, or null (the default) to generate a key.</value>
    public string? UniqueKey { get; init; }

    /// <summary>Gets how long an existing job with the same <see cref="UniqueKey"/> conflicts with this one.</summary>
    /// <value>The default is <see cref="UniqueUntil.Expired"/>. Other values require a unique key.</value>
    public UniqueUntil UniqueUntil { get; init; }

    /// <summary>Gets what happens if an existing job conflicts with this one.</summary>
    /// <value>The default is <see cref="OnConflict.Keep"/>. Other values require a unique key.</value>
    /// <remarks>
    /// A job with <see cref="After"/> or <see cref="Batch"/> can't use <c>OnConflict.Replace</c> or <c>UniqueUntil.Started</c>.
    /// </remarks>
    public OnConflict OnConflict { get; init; }

    /// <summary>Gets the ordering group. Jobs of the same kind and group run in order, one at a time.</summary>
    /// <value>A case-sensitive string of 1 to 256 characters, or null (the default) for no ordering.</value>
    public string? Group { get; init; }

    /// <summary>
    /// Gets the partition, such as a tenant. A queue serves its partitions round-robin and applies <c>JobQueueOptions.Limits</c> to each
    /// separately.
    /// </summary>
    /// <value>
    /// A case-sensitive string of 1 to 256 characters, or null (the default) to share a partition with all other unpartitioned jobs.
    /// </value>
    public string? Partition { get; init; }

    /// <summary>Gets the job's priority among the runnable jobs in its queue. Priority doesn't affect ordering within a group.</summary>
    /// <value>From -1,000 to 1,000; higher priorities start first. Default: null, which uses the kind's <c>JobOptions.Priority</c>.</value>
    public int? Priority { get; init; }

    /// <summary>
    /// Gets the delay before the first attempt. With <see cref="After"/>, or for a batch's final job, the delay starts when the preceding
    /// jobs complete.
    /// </summary>
    /// <value>At most 366 days. The default is zero, and negative values are treated as zero.</value>
    public TimeSpan Delay { get; init; }

    /// <summary>
    /// Gets when the first attempt is due, according to the leader's clock. This is an alternative to <see cref="Delay"/>.
    /// </summary>
    /// <value>A time before the year 2200, or null (the default). A time in the past makes the job due immediately.</value>
    public DateTimeOffset? RunAt { get; init; }

    /// <summary>
    /// Gets the ID of a job, of any kind, that must succeed first. If that job fails, this one keeps waiting. If it is canceled or deleted,
    /// this one is canceled. A job that already succeeded can be referenced while it is retained or, if it has no unique key, while it
    /// remains in the history. After that, enqueuing fails with NotFound.
    /// </summary>
    /// <value>An <see cref="EnqueueResult.Id"/>, or null (the default).</value>
    public string? After { get; init; }

    /// <summary>Gets the batch to add the job to.</summary>
    /// <value>A batch from <see cref="IJobBatches.StartAsync"/> or <see cref="JobAttempt.Batch"/>, or null (the default).</value>
    /// <remarks>
    /// If the job's unique key matches a waiting or running job, that job joins the batch. A matching job that has finished isn't counted.
    /// A member that is a continuation of a failed member blocks the batch until you retry or delete the failed job.
    /// </remarks>
    public JobBatch? Batch { get; init; }

    /// <summary>
    /// Gets the headers passed to every attempt in <see cref="JobAttempt.Headers"/>. <see cref="JobMiddleware"/> can add more.
    /// </summary>
    /// <value>The default is null. Names are case-sensitive. The limit is 4 KiB in total, including up to 9 extra bytes per header.</value>
    public IReadOnlyDictionary<string, string>? Headers { get; init; }
}
