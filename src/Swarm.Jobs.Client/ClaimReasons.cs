// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>The <see cref="SwarmException.Reason"/> values for jobs, keys and locks, as listed in the queues guide.</summary>
public static class ClaimReasons
{
    /// <summary>No host has registered the keyed work or queue.</summary>
    public const string WorkNotFound = "work-not-found";

    /// <summary>The job or key does not exist.</summary>
    public const string ClaimNotFound = "claim-not-found";

    /// <summary>The schedule does not exist.</summary>
    public const string ScheduleNotFound = "schedule-not-found";

    /// <summary>The caller's host has stopped.</summary>
    public const string HostStopped = "host-stopped";

    /// <summary>The job was stored, but waiting for it failed.</summary>
    public const string JobStored = "job-stored";
}
