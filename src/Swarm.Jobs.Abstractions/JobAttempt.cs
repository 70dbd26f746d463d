// SPDX-License-Identifier: Apache-2.0
using System.Collections.ObjectModel;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Swarm.Jobs;

/// <summary>One attempt of a job. The services in its scope can request this object, and a unit test can create it. Not thread-safe.</summary>
/// <remarks>
/// An instance that you create discards checkpoints and progress; override those methods to observe them. It serializes results with plain
/// System.Text.Json, without the host's check for derived types.
/// </remarks>
public class JobAttempt
{
    private const int MaxTextBytes = 4 * 1024;

    private JobResult _result = JobResult.Empty;

    /// <summary>Gets the job's id, <c>kind:key</c>. It is the same in all attempts, so it can serve as an idempotency key.</summary>
    public string JobId { get; init; } = "";

    /// <summary>Gets the job's <see cref="EnqueueOptions.UniqueKey"/>, or the key that was generated for it.</summary>
    public string UniqueKey { get; init; } = "";

    /// <summary>Gets the job kind, in lowercase. A job that was enqueued under a former name keeps that name.</summary>
    public string Kind { get; init; } = "";

    /// <summary>Gets the number of failed attempts before this one, plus 1. The stop or loss of a host does not count.</summary>
    public int Number { get; init; } = 1;

    /// <summary>Gets the fencing token. Each later attempt has a higher token, and so has each later job of the same group.</summary>
    public long FencingToken { get; init; } = 1;

    /// <summary>Gets the time for which a schedule has added this job, in UTC. Null for all other jobs.</summary>
    public DateTimeOffset? ScheduledAt { get; init; }

    /// <summary>Gets the id of the schedule that has added this job, also after a trigger. Null for all other jobs.</summary>
    public string? ScheduleId { get; init; }

    /// <summary>Gets the name of the queue, in lower case.</summary>
    public string Queue { get; init; } = "";

    /// <summary>Gets the partition. Null if the job has none.</summary>
    public string? Partition { get; init; }

    /// <summary>Gets the headers of the job.</summary>
    public IReadOnlyDictionary<string, string> Headers { get; init; } = ReadOnlyDictionary<string, string>.Empty;

    /// <summary>Gets the batch in which this job counts. Pass it as <see cref="EnqueueOptions.Batch"/> to add more jobs. Null if there is none.</summary>
    public JobBatch? Batch { get; init; }

    /// <summary>Gets how the jobs have ended for which this job has waited. Null unless it was passed to <c>IJobBatches.StartAsync</c>.</summary>
    public JobBatchResult? BatchResult { get; init; }

    /// <summary>Gets the last checkpoint that an earlier attempt has saved. Empty if there is none.</summary>
    public string Checkpoint { get; init; } = "";

    /// <summary>Gets the result for callers that wait. Its text is empty until the handler sets one.</summary>
    public virtual JobResult Result => _result;

    /// <summary>
    /// Gets whether this attempt still holds its job. It reads the clock, so it is also right just after a pause of the process, before the token is
    /// canceled. If it is true, no other host gets the work for a third of the lease (default: 2 s), unless an operator ends it.
    /// </summary>
    /// <remarks>Thread-safe. Always true for an object that a unit test has created.</remarks>
    public virtual bool IsHeld => true;

    /// <summary>Gets why the handler's token was canceled. It is already set when the token's callbacks run. Thread-safe.</summary>
    public virtual JobCancellationReason CancellationReason { get; init; }

    /// <summary>Sets the result for callers that wait. It is stored if the handler returns.</summary>
    /// <param name="text">At most 4,096 bytes.</param>
    /// <exception cref="PermanentJobException">The text is too long. The job gets no retry, because that would repeat its work.</exception>
    public void SetResultText(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        if (Encoding.UTF8.GetByteCount(text) is > MaxTextBytes and var bytes)
        {
            throw new PermanentJobException(
                $"The result has {bytes} bytes, but the limit is {MaxTextBytes}. Store larger data in your database."
            );
        }

        _result = new JobResult { Text = text };
    }

    /// <summary>Sets the result as JSON. <see cref="JobResult.Read{T}()"/> reads it.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <param name="value">The result. Its JSON has at most 4,096 bytes.</param>
    /// <exception cref="PermanentJobException">The result is too large.</exception>
    [RequiresUnreferencedCode(JobResult.NeedsReflection)]
    [RequiresDynamicCode(JobResult.NeedsReflection)]
    public virtual void SetResult<T>(T value) => SetResult(value, JobResult.GetTypeInfo<T>());

    /// <summary>Sets the result with your own settings for JSON. This overload supports trimming and NativeAOT.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <param name="value">The result. Its JSON has at most 4,096 bytes.</param>
    /// <param name="json">Converts the result.</param>
    /// <exception cref="PermanentJobException">The result is too large, or the host finds that it stores enums as numbers.</exception>
    public virtual void SetResult<T>(T value, JsonTypeInfo<T> json) => SetResultText(JsonSerializer.Serialize(value, json));

    /// <summary>Stores a checkpoint for the next attempts. This also works after the stop request, while this attempt holds its job. Thread-safe.</summary>
    /// <param name="checkpoint">A text of at most 4,096 bytes, such as the number of the last row.</param>
    /// <param name="cancellationToken">Ends the wait. The change can still be stored.</param>
    /// <returns>Completes when a quorum has stored the change.</returns>
    /// <exception cref="ArgumentException">The text is too long.</exception>
    /// <remarks>
    /// Throws a <c>SwarmException</c> if this attempt has lost its job (FailedPrecondition), or no leader responds for 10 s (Unavailable).
    /// </remarks>
    public virtual Task SaveCheckpointAsync(string checkpoint, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(checkpoint);
        int bytes = Encoding.UTF8.GetByteCount(checkpoint);
        if (bytes > MaxTextBytes)
        {
            string message = $"The checkpoint has {bytes} bytes, but the limit is {MaxTextBytes}. Store larger data in your database.";
            return Task.FromException(new ArgumentException(message, nameof(checkpoint)));
        }

        return Task.CompletedTask;
    }

    /// <summary>Reports how far this attempt is, for <c>JobInfo.Progress</c>. Call it as often as you like: it is sent once a second. Thread-safe.</summary>
    /// <param name="fraction">From 0 to 1. Other numbers are limited to this range.</param>
    /// <param name="text">What the job does now. It is cut after 256 characters. Default: no text.</param>
    public virtual void ReportProgress(double fraction, string? text = null) { }
}
