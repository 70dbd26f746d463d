// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>
/// Runs a final job after a set of other jobs has completed. This service is thread-safe and available from dependency injection.
/// </summary>
/// <remarks>Start a batch, enqueue jobs of any kind with <see cref="EnqueueOptions.Batch"/>, and then close it.</remarks>
public interface IJobBatches
{
    /// <summary>
    /// Starts a batch. Its final job runs once the batch is closed and every job in it has succeeded, failed permanently or been canceled.
    /// </summary>
    /// <typeparam name="TJob">The final job's type, which determines its kind.</typeparam>
    /// <param name="finalJob">The final job. Its handler can read the outcomes from <see cref="JobAttempt.BatchResult"/>.</param>
    /// <param name="options">The final job's options. With a unique key, retrying this call continues the same batch.</param>
    /// <param name="cancellationToken">Cancels the call. The batch may still be created.</param>
    /// <exception cref="ArgumentException">
    /// The options use <see cref="EnqueueOptions.After"/>, <see cref="UniqueUntil.Started"/> or <see cref="OnConflict.Replace"/>.
    /// </exception>
    /// <remarks>
    /// If a batch is left open with no pending jobs, its final job fails an hour after the last job was added. For other errors, see
    /// <see cref="IJobClient.EnqueueAsync"/>.
    /// </remarks>
    Task<JobBatch> StartAsync<TJob>(TJob finalJob, EnqueueOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Gets a handle from a stored <see cref="JobBatch.Id"/>, without checking that the batch exists.</summary>
    /// <exception cref="ArgumentException">The ID is malformed.</exception>
    JobBatch Get(string id);
}
