// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Jobs.Internal;

namespace Swarm.Jobs;

/// <summary>Adds job management to <see cref="SwarmClient"/>.</summary>
public static class SwarmClientJobExtensions
{
    extension(SwarmClient client)
    {
        /// <summary>Gets the operations that list all work, and control keyed work, leader-only work and locks.</summary>
        public IWorkManager Work => new WorkManager(client);

        /// <summary>Gets a manager that finds, awaits and changes jobs. Reuse it to batch and order concurrent calls.</summary>
        public IJobManager Jobs => JobConnection.Create(client).CreateManager();

        /// <summary>Gets the operations on existing schedules. To create one, inject <see cref="IJobSchedules"/> instead.</summary>
        public IJobSchedules Schedules => new JobScheduleClient(JobConnection.Create(client));
    }
}
