// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>Options for one job. Immutable.</summary>
public sealed record EnqueueOptions
{
    /// <summary>Gets the id of the job. A queue has at most one job with this id: see <see cref="IfExists"/>.</summary>
    /// <value>Default: null, which means a new id. A case-sensitive text of 1 to 256 characters.</value>
    public string? Id { get; init; }

    /// <summary>Gets what happens if the queue has a job with this <see cref="Id"/>.</summary>
    /// <value>Default: <see cref="ExistingJob.Keep"/>. The other values need an id.</value>
    public ExistingJob IfExists { get; init; }

    /// <summary>Gets the group. Jobs of one queue with the same group run in order, one at a time.</summary>
    /// <value>Default: null, which means no order. A case-sensitive text of 1 to 256 characters.</value>
    public string? Group { get; init; }

    /// <summary>Gets the partition, such as a tenant. The partitions of a queue take turns, and each has its own <c>JobQueueOptions.Limits</c>.</summary>
    /// <value>Default: null. All jobs without one share a partition. A case-sensitive text of 1 to 256 characters.</value>
    public string? Partition { get; init; }

    /// <summary>Gets the priority among the jobs of the queue that can start. It does not change the order of a group.</summary>
    /// <value>Default: <see cref="JobPriority.Normal"/>.</value>
    public JobPriority Priority { get; init; }

    /// <summary>Gets the time before the first attempt. With <see cref="After"/> or for the job of a batch, it counts from their end.</summary>
    /// <value>Default: 0. At most 366 days. A negative time counts as 0.</value>
    public TimeSpan Delay { get; init; }

    /// <summary>Gets the time of the first attempt, by the clock of the leader. Use it instead of <see cref="Delay"/>.</summary>
    /// <value>Default: null. Before the year 2200. A past time means now.</value>
    public DateTimeOffset? RunAt { get; init; }

    /// <summary>
    /// Gets the job whose success this one waits for, in any queue. While that job is failed, this one continues to wait. If that job is
    /// cancelled or deleted, this one is cancelled.
    /// </summary>
    /// <value>Default: null. Pass the result of its enqueue, or a reference to a job that the cluster still has.</value>
    public JobReference? After { get; init; }

    /// <summary>Gets the batch in which the job counts.</summary>
    /// <value>Default: null. Pass the result of <c>JobBatches.StartAsync</c>, or <see cref="JobAttempt.Batch"/>.</value>
    public JobReference? Batch { get; init; }

    /// <summary>Gets values that <see cref="JobAttempt.Headers"/> has in each attempt. <see cref="JobMiddleware"/> can add more.</summary>
    /// <value>Default: null. All names and values together have at most 4 KiB. Names are case-sensitive.</value>
    public IReadOnlyDictionary<string, string>? Headers { get; init; }
}
