// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>The queues of this application, to find and change their jobs. Dependency injection provides it. Thread-safe.</summary>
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
}
