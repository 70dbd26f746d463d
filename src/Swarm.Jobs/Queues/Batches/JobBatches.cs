// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Jobs;

/// <summary>Runs one job after many others have ended. Dependency injection provides it. Thread-safe.</summary>
/// <remarks>Start a batch, enqueue its jobs with <see cref="EnqueueOptions.Batch"/>, and close it. It has the errors of <see cref="IJobClient"/>.</remarks>
public class JobBatches
{
    private readonly JobClient _client;

    internal JobBatches(JobClient client) => _client = client;

    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
#pragma warning disable CS8618 // The test overrides the members that use these fields.
    protected JobBatches() { }
#pragma warning restore CS8618

    /// <summary>
    /// Starts a batch, and stores the job that runs once after it: when the batch is closed, and each of its jobs has succeeded, has failed for
    /// good or was cancelled. <see cref="JobAttempt.BatchResult"/> has their numbers.
    /// </summary>
    /// <typeparam name="TJob">The type that selects the queue of this job. The jobs of the batch can be in any queues.</typeparam>
    /// <param name="options">Its options. With an id, a repeated call continues the same batch. Default: none.</param>
    /// <param name="cancellationToken">Ends the wait. The batch can still be stored.</param>
    /// <returns>The result of its enqueue, which also names the batch.</returns>
    /// <remarks>If a batch is not closed, has no open job, and got its last job an hour ago, this job fails without running.</remarks>
    public virtual Task<EnqueueResult> StartAsync<TJob>(
        TJob then,
        EnqueueOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        if (options is { After: not null } or { IfExists: >= ExistingJob.KeepWhileWaiting })
        {
            throw new ArgumentException(
                "The job of a batch can neither follow another job, nor replace one that has not ended.",
                nameof(options)
            );
        }

        return _client.EnqueueAsync(then, options, static command => command.Enqueue.WaitsForBatch = true, cancellationToken);
    }

    /// <summary>Says that the caller has added all its jobs. The jobs of the batch can still add more. Does nothing if the batch has ended.</summary>
    /// <param name="batch">The result of <see cref="StartAsync"/>.</param>
    /// <param name="cancellationToken">Ends the wait. The change can still be stored.</param>
    /// <returns>Completes when a quorum has stored the change.</returns>
    public virtual Task CloseAsync(JobReference batch, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(batch);
        var command = new ClaimCommand
        {
            Work = ClaimIds.OfWork(WorkKind.Job, batch.Queue),
            Key = batch.Id,
            CloseBatch = new(),
        };
        return _client.Sink.SendAsync(command, cancellationToken);
    }
}
