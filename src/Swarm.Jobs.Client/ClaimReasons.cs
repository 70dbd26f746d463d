// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>The values of <see cref="SwarmException.Reason"/> for jobs, keys and locks. The page of queues lists them.</summary>
public static class ClaimReasons
{
    /// <summary>No host has the keyed work or the queue.</summary>
    public const string WorkNotFound = "work-not-found";

    /// <summary>The job or the key does not exist.</summary>
    public const string ClaimNotFound = "claim-not-found";

    /// <summary>The schedule does not exist.</summary>
    public const string ScheduleNotFound = "schedule-not-found";

    /// <summary>The host of the caller has stopped.</summary>
    public const string HostStopped = "host-stopped";

    /// <summary>Only the wait for a job has failed. The job is stored.</summary>
    public const string JobStored = "job-stored";
}
