// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>A set of jobs and the final job that runs after them. Get one from <see cref="IJobBatches"/>. Thread-safe.</summary>
/// <remarks>Methods throw a <c>SwarmException</c> (Unavailable) if no leader responds within 10 seconds, and are safe to retry.</remarks>
public abstract class JobBatch
{
    /// <summary>Gets the batch ID, which is also the ID of its final job.</summary>
    /// <remarks>It stays valid until the batch completes, even if the final job is canceled or deleted.</remarks>
    public abstract string Id { get; }

    /// <summary>Declares that the caller has added all its jobs. Jobs in the batch can still add more.</summary>
    /// <remarks>Has no effect if the batch is already closed or no longer exists.</remarks>
    public abstract Task CloseAsync(CancellationToken cancellationToken = default);

    /// <summary>Counts the jobs in the batch, excluding the final job.</summary>
    /// <returns>
    /// The counts, or null if the batch does not exist. A completed batch is deleted with its final job; to retain both, give that job an
    /// <see cref="EnqueueOptions.UniqueKey"/>.
    /// </returns>
    public abstract Task<JobBatchProgress?> GetProgressAsync(CancellationToken cancellationToken = default);

    /// <summary>Cancels the final job and all waiting and running jobs, including nested batches. The batch accepts no more jobs.</summary>
    /// <returns>The outcome, once the request is committed. Running handlers may not have stopped yet.</returns>
    public abstract Task<JobChangeOutcome> CancelAsync(CancellationToken cancellationToken = default);
}
