// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>Creates, inspects and triggers recurring jobs. This service is thread-safe and available from dependency injection.</summary>
/// <remarks>
/// Schedule IDs are case-sensitive and 1 to 200 characters long. Calls can fail in the same ways as <see cref="IJobClient"/> calls, and a
/// canceled call may still be committed.
/// </remarks>
public interface IJobSchedules
{
    /// <summary>
    /// Creates or updates a schedule, which persists until removed. The call is idempotent, so every host can make it at startup.
    /// </summary>
    /// <typeparam name="TJob">The job type, which determines the job kind.</typeparam>
    /// <param name="id">The schedule ID. It must not belong to a schedule that a running host declares with <c>AddSchedule</c>.</param>
    /// <param name="cron">
    /// A cron expression such as <c>30 3 * * *</c>, in the dialect set by <c>UseCronDialect</c>, or an interval such as <c>@every 90m</c>.
    /// At most 256 characters. Changes apply to future occurrences.
    /// </param>
    /// <param name="job">The job to enqueue. Enqueue middleware runs once, during this call.</param>
    /// <param name="options">The time zone and other options, or null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="ArgumentException">An argument is invalid, or the expression is ambiguous without a dialect.</exception>
    /// <remarks>
    /// The schedule counts toward its job kind's storage limit. Its jobs are deleted once they succeed, and it keeps failed jobs only from
    /// its last 5 runs.
    /// </remarks>
    Task SetAsync<TJob>(
        string id,
        string cron,
        TJob job,
        JobScheduleOptions? options = null,
        CancellationToken cancellationToken = default
    );

    /// <summary>Gets a schedule, or null if it does not exist.</summary>
    Task<JobScheduleInfo?> FindAsync(string id, CancellationToken cancellationToken = default);

    /// <summary>Lists schedules in ordinal order by ID. By default, returns the first 1,000.</summary>
    Task<IReadOnlyList<JobScheduleInfo>> ListAsync(JobScheduleListOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Enqueues an extra run, even if the schedule is paused. It waits for earlier runs unless overlaps are allowed.</summary>
    /// <returns>The new job, whose ID can be used with <see cref="IJobManager"/>.</returns>
    /// <remarks>Throws a <c>SwarmException</c> with the code <c>NotFound</c> if the schedule does not exist.</remarks>
    Task<EnqueueResult> TriggerAsync(string id, CancellationToken cancellationToken = default);

    /// <summary>Skips a schedule's occurrences until it is resumed. Jobs that are already enqueued still run.</summary>
    /// <returns>Whether the schedule was changed, was already paused, or does not exist.</returns>
    /// <remarks>The pause outlasts later calls to <c>SetAsync</c>. <see cref="JobScheduleInfo.NextTime"/> keeps advancing.</remarks>
    Task<JobChangeOutcome> PauseAsync(string id, CancellationToken cancellationToken = default);

    /// <summary>Resumes a paused schedule at its next occurrence.</summary>
    /// <returns>Whether the schedule was changed, was not paused, or does not exist.</returns>
    Task<JobChangeOutcome> ResumeAsync(string id, CancellationToken cancellationToken = default);

    /// <summary>Removes a schedule, and cancels its occurrences that have never started. Triggered runs are not canceled.</summary>
    /// <returns>Whether the schedule was removed or does not exist.</returns>
    /// <remarks>
    /// Jobs that were already handed to a host continue, including their retries. Throws a <c>SwarmException</c> with the code
    /// <c>FailedPrecondition</c> while a running host declares the schedule.
    /// </remarks>
    Task<JobChangeOutcome> RemoveAsync(string id, CancellationToken cancellationToken = default);
}
