// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>Finds, awaits and changes jobs. Resolve it from dependency injection, or use <c>SwarmClient.Jobs</c>. Thread-safe.</summary>
/// <remarks>
/// Jobs are identified by <see cref="EnqueueResult.Id"/>, and a malformed ID is treated as unknown. Kind and queue names are
/// case-insensitive and need not be registered in this process. Operational errors are reported as a <c>SwarmException</c> with an error
/// code. A change may still be committed if the call is canceled or fails with Unavailable (no leader responded).
/// </remarks>
public interface IJobManager
{
    /// <summary>Finds a job, falling back to the history if it is no longer retained. Enqueue-only clients see no history.</summary>
    /// <returns>The most recent job with this ID, or null if there is none.</returns>
    Task<JobInfo?> FindAsync(string id, CancellationToken cancellationToken = default);

    /// <summary>Gets a job's current attempt and up to 500 earlier ones, newest first.</summary>
    /// <remarks>
    /// The list is incomplete if it has fewer entries than its highest <see cref="JobAttemptInfo.Number"/>. An attempt records its
    /// exception and up to nine inner exceptions, with at most 8,000 characters of messages and 16,000 of stack traces.
    /// </remarks>
    /// <returns>The attempts, or null if the job is unknown.</returns>
    Task<IReadOnlyList<JobAttemptInfo>?> GetAttemptsAsync(string id, CancellationToken cancellationToken = default);

    /// <summary>Lists waiting, running, failed and retained jobs, in ordinal order by kind and then by key.</summary>
    /// <remarks>A job without a unique key is not retained after it succeeds. Use <see cref="ListHistoryAsync"/> for those.</remarks>
    /// <exception cref="ArgumentException">An option is out of range, or <see cref="JobListOptions.After"/> is not a job ID.</exception>
    Task<IReadOnlyList<JobInfo>> ListAsync(JobListOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Streams the completed jobs of one kind, newest first. An unknown kind fails with NotFound.</summary>
    /// <remarks>Use <see cref="FindAsync"/> for a job's arguments and result.</remarks>
    /// <exception cref="ArgumentException">The requested state is not a final state.</exception>
    IAsyncEnumerable<JobInfo> ListHistoryAsync(JobHistoryOptions options, CancellationToken cancellationToken = default);

    /// <summary>Gets statistics for every job kind, ordered by name.</summary>
    /// <param name="period">
    /// How far to look back: positive, and at most 31 days. It is rounded up to whole minutes, or to hours if it exceeds a day, and
    /// includes the current minute or hour.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <remarks>Deferred and interrupted attempts are excluded.</remarks>
    Task<IReadOnlyList<JobKindStatistics>> GetStatisticsAsync(TimeSpan period, CancellationToken cancellationToken = default);

    /// <summary>Waits for a job to complete, including all its retries, and returns the handler's result.</summary>
    /// <remarks>
    /// Throws <c>JobFailedException</c> if the job fails. Fails with Aborted if the job is canceled, and with NotFound if the job is
    /// unknown or its result was not retained. A process without a node polls, at least once per second.
    /// </remarks>
    Task<JobResult> WaitAsync(string id, CancellationToken cancellationToken = default);

    /// <summary>Like <see cref="WaitAsync(string, CancellationToken)"/>, but can give up at the first failed attempt.</summary>
    Task<JobResult> WaitAsync(string id, JobWaitUntil until, CancellationToken cancellationToken = default);

    /// <summary>Cancels a waiting job, or signals the cancellation token of a running one, which may still succeed.</summary>
    /// <returns><c>Unchanged</c> if the job has already completed or been canceled.</returns>
    Task<JobChangeOutcome> CancelAsync(string id, CancellationToken cancellationToken = default);

    /// <summary>Requeues a failed or canceled job with a fresh retry budget, or skips the delay of a waiting one.</summary>
    /// <remarks>
    /// Fails with FailedPrecondition if the job has succeeded, is still stopping, or is a continuation of a job that was canceled or no
    /// longer exists.
    /// </remarks>
    /// <returns><c>Unchanged</c> if the job is running, or is waiting without a delay.</returns>
    Task<JobChangeOutcome> RetryAsync(string id, CancellationToken cancellationToken = default);

    /// <summary>
    /// Deletes a job and frees its unique key. Its arguments, headers and result are erased, also from the history, which keeps only its
    /// attempts. Fails with FailedPrecondition if it is running.
    /// </summary>
    Task<JobChangeOutcome> DeleteAsync(string id, CancellationToken cancellationToken = default);

    /// <summary>Retries jobs in the given order, skipping those that are unknown or cannot be retried. Not atomic.</summary>
    /// <returns>The number of jobs retried.</returns>
    Task<int> RetryManyAsync(IEnumerable<string> ids, CancellationToken cancellationToken = default);

    /// <summary>Retries all failed jobs of a kind in their original order. Not atomic. An unknown kind fails with NotFound.</summary>
    /// <returns>The number of jobs retried.</returns>
    Task<int> RetryFailedAsync(string kind, CancellationToken cancellationToken = default);

    /// <summary>Deletes all failed jobs of a kind. Not atomic. An unknown kind fails with NotFound.</summary>
    /// <returns>The number of jobs deleted. A job that is retried concurrently is kept.</returns>
    Task<int> DeleteFailedAsync(string kind, CancellationToken cancellationToken = default);

    /// <summary>Deletes the given jobs, skipping any that are not in the failed state. Not atomic.</summary>
    /// <returns>The number of jobs deleted.</returns>
    Task<int> DeleteFailedAsync(IEnumerable<string> ids, CancellationToken cancellationToken = default);

    /// <summary>Stops a queue from starting jobs of any kind. Running jobs continue. An unknown queue fails with NotFound.</summary>
    Task PauseQueueAsync(string queue, CancellationToken cancellationToken = default);

    /// <summary>Resumes a queue. Kinds that were paused individually stay paused. An unknown queue fails with NotFound.</summary>
    Task ResumeQueueAsync(string queue, CancellationToken cancellationToken = default);

    /// <summary>Stops jobs of one kind from starting. Running jobs continue. An unknown kind fails with NotFound.</summary>
    Task PauseKindAsync(string kind, CancellationToken cancellationToken = default);

    /// <summary>Resumes a kind. Its jobs still wait if its queue is paused. An unknown kind fails with NotFound.</summary>
    Task ResumeKindAsync(string kind, CancellationToken cancellationToken = default);
}
