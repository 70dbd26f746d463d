// SPDX-License-Identifier: Apache-2.0
using System.Collections.ObjectModel;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using System.Text.Unicode;

namespace Swarm.Jobs;

/// <summary>
/// Represents one attempt to run a job. It can be injected into services in the job's scope or created directly in unit tests. This class
/// is not thread-safe.
/// </summary>
/// <remarks>
/// An instance that you create discards checkpoints and progress; override those methods to observe them. It serializes results with plain
/// System.Text.Json, without the host's check for derived types.
/// </remarks>
public class JobAttempt
{
    private const int MaxTextBytes = 4 * 1024;

    private JobResult _result = JobResult.Empty;

    /// <summary>Gets the job ID, <c>kind:key</c>. It is stable across attempts, so it can serve as an idempotency key.</summary>
    public string JobId { get; init; } = "";

    /// <summary>Gets the job's <see cref="EnqueueOptions.UniqueKey"/>, or the key that was generated for it.</summary>
    public string UniqueKey { get; init; } = "";

    /// <summary>Gets the job kind, in lowercase. A job that was enqueued under a former name keeps that name.</summary>
    public string Kind { get; init; } = "";

    /// <summary>
    /// Gets the attempt number, which starts at 1 and increases after each failure. Host shutdowns and lost hosts don't count as failures.
    /// </summary>
    public int Number { get; init; } = 1;

    /// <summary>Gets the fencing token, which increases with every attempt and every subsequent job in the same group.</summary>
    public long FencingToken { get; init; } = 1;

    /// <summary>Gets the scheduled occurrence time in UTC, or null if the job is not a scheduled occurrence.</summary>
    public DateTimeOffset? ScheduledAt { get; init; }

    /// <summary>
    /// Gets the ID of the schedule that enqueued this job, including for manually triggered runs, or null if there is none.
    /// </summary>
    public string? ScheduleId { get; init; }

    /// <summary>Gets the queue name, in lowercase.</summary>
    public string Queue { get; init; } = "";

    /// <summary>Gets the job's partition, or null if it has none.</summary>
    public string? Partition { get; init; }

    /// <summary>Gets the job's headers.</summary>
    public IReadOnlyDictionary<string, string> Headers { get; init; } = ReadOnlyDictionary<string, string>.Empty;

    /// <summary>
    /// Gets the batch that this job belongs to, or null if there is none. Pass it as <see cref="EnqueueOptions.Batch"/> to add more jobs.
    /// </summary>
    public JobBatch? Batch { get; init; }

    /// <summary>Gets the batch's outcomes if this is the final job passed to <c>IJobBatches.StartAsync</c>; otherwise, null.</summary>
    public JobBatchProgress? BatchResult { get; init; }

    /// <summary>Gets the last checkpoint saved by an earlier attempt, or an empty string if there is none.</summary>
    public string Checkpoint { get; init; } = "";

    /// <summary>Gets the result returned to waiting callers, which is empty until the handler sets it.</summary>
    public virtual JobResult Result => _result;

    /// <summary>
    /// Gets whether this attempt still holds the job's lease. It checks the clock, so it is accurate right after a process pause, even
    /// before the token is canceled. If true, the job won't move to another host for a third of the lease duration (a 2-second margin by
    /// default), unless an operator intervenes.
    /// </summary>
    /// <remarks>This property is thread-safe. It is always true for instances created in unit tests.</remarks>
    public virtual bool IsHeld => true;

    /// <summary>Gets why the handler's token was canceled. It is already set when the token's callbacks run. Thread-safe.</summary>
    public virtual JobCancellationReason CancellationReason { get; init; }

    /// <summary>Sets the result returned to waiting callers. It is stored only if the handler succeeds.</summary>
    /// <param name="text">The result, up to 4,096 bytes in UTF-8.</param>
    /// <exception cref="PermanentJobException">
    /// The result is too large, or has a lone surrogate. The job is not retried, because that would repeat its work.
    /// </exception>
    public void SetResultText(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        _result = FindProblem(text, "result") is { } problem ? throw new PermanentJobException(problem) : new JobResult { Text = text };
    }

    /// <summary>Sets the result, serialized as JSON. Callers read it with <see cref="JobResult.Read{T}()"/>.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <param name="value">The result, which must serialize to at most 4,096 bytes.</param>
    /// <exception cref="PermanentJobException">The result is too large, or the host can't store it unchanged.</exception>
    [RequiresUnreferencedCode(JobResult.NeedsReflection)]
    [RequiresDynamicCode(JobResult.NeedsReflection)]
    public virtual void SetResult<T>(T value) => SetResult(value, JobResult.GetTypeInfo<T>());

    /// <summary>Sets the result using the given JSON metadata. This overload supports trimming and Native AOT.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <param name="value">The result, which must serialize to at most 4,096 bytes.</param>
    /// <param name="json">The metadata used to serialize the result.</param>
    /// <exception cref="PermanentJobException">The result is too large, or the host finds lost data or enums as numbers.</exception>
    public virtual void SetResult<T>(T value, JsonTypeInfo<T> json) => SetResultText(JsonSerializer.Serialize(value, json));

    /// <summary>
    /// Saves a checkpoint for later attempts. This method is thread-safe and works even after cancellation is requested, as long as this
    /// attempt still holds the job.
    /// </summary>
    /// <param name="checkpoint">A string of up to 4,096 bytes, such as the last row number processed.</param>
    /// <param name="cancellationToken">Cancels the call. The checkpoint may still be saved.</param>
    /// <returns>A task that completes when a quorum has committed the checkpoint.</returns>
    /// <exception cref="ArgumentException">The checkpoint is too large, or has a lone surrogate.</exception>
    /// <remarks>
    /// Throws a <c>SwarmException</c> if this attempt no longer holds the job (FailedPrecondition) or no leader responds within 10 seconds
    /// (Unavailable).
    /// </remarks>
    public virtual Task SaveCheckpointAsync(string checkpoint, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(checkpoint);
        return FindProblem(checkpoint, "checkpoint") is { } problem
            ? Task.FromException(new ArgumentException(problem, nameof(checkpoint)))
            : Task.CompletedTask;
    }

    /// <summary>
    /// Reports progress, which is exposed as <c>JobInfo.Progress</c>. This method is thread-safe and can be called frequently; updates are
    /// throttled to one per second.
    /// </summary>
    /// <param name="fraction">The completed fraction, clamped to the range 0 to 1.</param>
    /// <param name="text">An optional status message, truncated to 256 characters.</param>
    public virtual void ReportProgress(double fraction, string? text = null) { }

    private static string? FindProblem(string text, string subject)
    {
        if (Encoding.UTF8.GetByteCount(text) is > MaxTextBytes and var bytes)
        {
            return $"The {subject} is {bytes} bytes, but the limit is {MaxTextBytes}. Store larger data in your database.";
        }

        return Utf16.IsValid(text) ? null : $"The {subject} has a lone surrogate, which UTF-8 can't store. Keep pairs whole.";
    }
}
