// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>Options for one job. Immutable.</summary>
public sealed record EnqueueOptions
{
    /// <summary>Gets the key that deduplicates jobs of the same kind. The job's id is <c>kind:key</c>.</summary>
    /// <value>Default: null, which generates a key. A case-sensitive string of 1 to 256 characters.</value>
    public string? UniqueKey { get; init; }

    /// <summary>Gets how long an existing job with the same <see cref="UniqueKey"/> conflicts with this one.</summary>
    /// <value>Default: <see cref="UniqueUntil.Expired"/>. Other values require a unique key.</value>
    public UniqueUntil UniqueUntil { get; init; }

    /// <summary>Gets what happens if an existing job conflicts with this one.</summary>
    /// <value>Default: <see cref="OnConflict.Keep"/>. Other values require a unique key.</value>
    public OnConflict OnConflict { get; init; }

    /// <summary>Gets the group. Jobs of one kind with the same group run in order, one at a time.</summary>
    /// <value>Default: null, which means no order. A case-sensitive text of 1 to 256 characters.</value>
    public string? Group { get; init; }

    /// <summary>Gets the partition, such as a tenant. The partitions of a queue take turns, and each has its own <c>JobQueueOptions.Limits</c>.</summary>
    /// <value>Default: null. All jobs without one share a partition. A case-sensitive text of 1 to 256 characters.</value>
    public string? Partition { get; init; }

    /// <summary>Gets the priority among the jobs of the queue that can start. It does not change the order of a group.</summary>
    /// <value>Default: null, which uses the kind's <c>JobOptions.Priority</c>.</value>
    public JobPriority? Priority { get; init; }

    /// <summary>Gets the time before the first attempt. With <see cref="After"/> or for the job of a batch, it counts from their end.</summary>
    /// <value>Default: 0. At most 366 days. A negative time counts as 0.</value>
    public TimeSpan Delay { get; init; }

    /// <summary>Gets the time of the first attempt, by the clock of the leader. Use it instead of <see cref="Delay"/>.</summary>
    /// <value>Default: null. Before the year 2200. A past time means now.</value>
    public DateTimeOffset? RunAt { get; init; }

    /// <summary>
    /// Gets the id of a job, of any kind, that must succeed first. If that job fails, this one keeps waiting. If it is canceled or
    /// deleted, this one is canceled. A succeeded job can be followed during its retention or, if it has no unique key, while the history
    /// has it. After that, the enqueue fails with NotFound.
    /// </summary>
    /// <value>Default: null. Pass an <see cref="EnqueueResult.Id"/>.</value>
    public string? After { get; init; }

    /// <summary>Gets the batch in which the job counts.</summary>
    /// <value>Default: null. Pass the result of <see cref="IJobBatches.StartAsync"/>, or <see cref="JobAttempt.Batch"/>.</value>
    public JobBatch? Batch { get; init; }

    /// <summary>Gets values that <see cref="JobAttempt.Headers"/> has in each attempt. <see cref="JobMiddleware"/> can add more.</summary>
    /// <value>Default: null. All names and values together have at most 4 KiB. Names are case-sensitive.</value>
    public IReadOnlyDictionary<string, string>? Headers { get; init; }
}
