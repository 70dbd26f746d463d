// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Core.Internal;

namespace Swarm.Hosting;

/// <summary>The schedules of this application. Dependency injection provides it. Thread-safe.</summary>
public class JobSchedules
{
    private readonly JobClient _client;

    internal JobSchedules(JobClient client) => _client = client;

    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
#pragma warning disable CS8618 // The test overrides the members that use these fields.
    protected JobSchedules() { }
#pragma warning restore CS8618

    /// <summary>Adds an extra job to the queue of a schedule. It starts after the earlier ones have ended, and has no planned time.</summary>
    /// <param name="name">The name of the schedule. Case is ignored.</param>
    /// <param name="cancellationToken">Ends the wait. The job can still be stored.</param>
    /// <returns>The id of the job for <see cref="JobQueue.WaitAsync"/>, after a quorum has stored it.</returns>
    /// <exception cref="InvalidOperationException">This host has not added the schedule.</exception>
    /// <exception cref="Core.SwarmException">The errors of <see cref="IJobClient.EnqueueAsync"/>.</exception>
    public virtual async Task<EnqueueResult> TriggerAsync(string name, CancellationToken cancellationToken = default)
    {
        if (_client.FindQueue(name) is not { Offer.Cron: not null } queue)
        {
            throw new InvalidOperationException($"This host has no schedule '{name}'. Call AddSchedule with this name.");
        }

        var options = new EnqueueOptions { Group = ClaimIds.ScheduleGroup };
        return await _client.AddAsync(queue, ByteString.Empty, options, queue.Options.Retention, cancellationToken);
    }
}
