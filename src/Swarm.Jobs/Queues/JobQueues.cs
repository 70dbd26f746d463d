// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>The queues of this application, to find, await and change their jobs. Dependency injection provides it. Thread-safe.</summary>
public class JobQueues
{
    private readonly JobClient _client;

    internal JobQueues(JobClient client) => _client = client;

    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
#pragma warning disable CS8618 // The test overrides the members that use these fields.
    protected JobQueues() { }
#pragma warning restore CS8618

    /// <summary>Gets the queue of a type of jobs.</summary>
    /// <typeparam name="TJob">The type that was passed to <c>AddJobQueue</c>.</typeparam>
    /// <exception cref="InvalidOperationException">This host has not added the queue.</exception>
    public virtual JobQueue GetQueue<TJob>() => new(_client.Catalog.GetQueue<TJob>(), _client);

    /// <summary>Gets a queue by its name. The queue of a schedule has the name of the schedule.</summary>
    /// <param name="name">The name. Case is ignored.</param>
    /// <exception cref="InvalidOperationException">This host has not added the queue.</exception>
    public virtual JobQueue GetQueue(string name) =>
        new(
            _client.Catalog.FindQueue(name)
                ?? throw new InvalidOperationException($"This host has no queue '{name}'. Call AddJobQueue or AddSchedule with this name."),
            _client
        );

    /// <summary>Stores a job, and waits for its end. It also has the errors of <see cref="IJobClient.EnqueueAsync"/>.</summary>
    /// <typeparam name="TJob">The type that selects the queue.</typeparam>
    /// <param name="job">The job. Its JSON can have at most 256 KiB. A derived type needs <c>JsonDerivedType</c>.</param>
    /// <param name="options">The id, the delay, the partition and more. Default: none of them.</param>
    /// <param name="cancellationToken">Ends the wait. The job still runs.</param>
    /// <returns>The result of its handler.</returns>
    /// <exception cref="InvalidOperationException">This host has not added the queue.</exception>
    /// <exception cref="JobFailedException">The job has failed.</exception>
    /// <exception cref="SwarmException">Aborted: the job was cancelled. NotFound: it does not exist.</exception>
    public virtual Task<JobResult> EnqueueAndWaitAsync<TJob>(
        TJob job,
        EnqueueOptions? options = null,
        CancellationToken cancellationToken = default
    ) => EnqueueAndWaitAsync(job, options, JobWaitUntil.End, cancellationToken);

    /// <summary>Stores a job and waits for it, but can give up before its end.</summary>
    /// <typeparam name="TJob">The type that selects the queue.</typeparam>
    /// <param name="options">The id, the delay, the partition and more. Null: none of them.</param>
    /// <param name="until">Says when to give up.</param>
    /// <param name="cancellationToken">Ends the wait. The job still runs.</param>
    /// <returns>The result of its handler.</returns>
    /// <exception cref="InvalidOperationException">This host has not added the queue.</exception>
    /// <exception cref="JobFailedException">The job has failed, or an attempt has failed and <paramref name="until"/> gives up then.</exception>
    /// <exception cref="SwarmException">Aborted: the job was cancelled. NotFound: it does not exist.</exception>
    public virtual async Task<JobResult> EnqueueAndWaitAsync<TJob>(
        TJob job,
        EnqueueOptions? options,
        JobWaitUntil until,
        CancellationToken cancellationToken = default
    )
    {
        // A program that cannot wait must fail before it enqueues.
        ClaimRunner runner = _client.Sink.Runner;
        ClaimCommand? deletion = null;
        EnqueueResult added = await _client.EnqueueAsync(job, options, Keep, cancellationToken);
        try
        {
            JobResult result = await GetQueue<TJob>().WaitAsync(added.Id, until, cancellationToken);
            if (deletion is not null)
            {
                runner.Report(deletion);
            }

            return result;
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.Unavailable)
        {
            string message =
                $"the job '{added.Id}' of the queue '{added.Queue}' is stored, so do not enqueue it again. Only the wait for it has failed";
            throw new SwarmException(SwarmErrorCode.Unavailable, message, e) { Reason = ClaimReasons.JobStored, Arguments = [added.Id] };
        }

        void Keep(ClaimCommand command)
        {
            if (command.Enqueue.Job.KeepMs == 0)
            {
                command.Enqueue.Job.KeepMs = (long)JobClient.ShortRetention.TotalMilliseconds;
                deletion = command.WithDelete(new());
            }
        }
    }
}
