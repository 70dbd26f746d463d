// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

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
    /// <returns>The queue.</returns>
    /// <exception cref="InvalidOperationException">This host has not added the queue.</exception>
    public virtual JobQueue GetQueue<TJob>() => new(_client.GetQueue<TJob>(), _client.Runner);

    /// <summary>Gets a queue by its name. The queue of a schedule has the name of the schedule.</summary>
    /// <param name="name">The name. Case is ignored.</param>
    /// <returns>The queue.</returns>
    /// <exception cref="InvalidOperationException">This host has not added the queue.</exception>
    public virtual JobQueue GetQueue(string name) =>
        new(
            _client.FindQueue(name)
                ?? throw new InvalidOperationException($"This host has no queue '{name}'. Call AddJobQueue or AddSchedule with this name."),
            _client.Runner
        );

    /// <summary>Stores a job, and waits for its end. It also has the errors of <see cref="IJobClient.EnqueueAsync"/>.</summary>
    /// <typeparam name="TJob">The type that selects the queue.</typeparam>
    /// <param name="job">The job. Its JSON can have at most 32 KiB. A derived type needs <c>JsonDerivedType</c>.</param>
    /// <param name="options">The id, the group and the delay. Default: none of them.</param>
    /// <param name="cancellationToken">Ends the wait. The job still runs.</param>
    /// <returns>The result of its handler.</returns>
    /// <exception cref="InvalidOperationException">This host has not added the queue.</exception>
    /// <exception cref="JobFailedException">The job has failed.</exception>
    /// <exception cref="Core.SwarmException">Aborted: the job was cancelled. NotFound: it does not exist.</exception>
    public virtual Task<JobResult> EnqueueAndWaitAsync<TJob>(
        TJob job,
        EnqueueOptions? options = null,
        CancellationToken cancellationToken = default
    ) => _client.EnqueueAndWaitAsync(job, options, cancellationToken);
}
