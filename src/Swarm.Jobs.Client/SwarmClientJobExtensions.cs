// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;

namespace Swarm.Jobs;

/// <summary>Adds job management to <see cref="SwarmClient"/>.</summary>
public static class SwarmClientJobExtensions
{
    extension(SwarmClient client)
    {
        /// <summary>Gets the operations that list and control queues, keyed work, leader-only work and locks.</summary>
        public WorkOperations Work => new(client);

        /// <summary>Gets the operations that query job history and queue statistics.</summary>
        public JobHistoryOperations JobHistory => new(client);
    }
}
