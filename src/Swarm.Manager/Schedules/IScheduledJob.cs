// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;

namespace Swarm.Manager;

/// <summary>What <see cref="NextRunPlan"/> must know about a job. The job is a service, or the queue of an application.</summary>
internal interface IScheduledJob
{
    /// <summary>Gets the schedule, and whether it is paused.</summary>
    Annotations Labels { get; }

    /// <summary>Gets the time from which a new schedule applies. Null means now.</summary>
    DateTimeOffset? ChangedAt { get; }

    /// <summary>Gets whether a run, planned or not, has not ended.</summary>
    bool IsRunning { get; }

    /// <summary>Gets whether no host has the code of the job.</summary>
    bool LacksHost { get; }

    /// <summary>Gets the number and the start of the last run. Null if they are unknown.</summary>
    (ulong Number, DateTimeOffset Start)? LastRun { get; }

    ulong NextRunNumber { get; }

    /// <summary>Gets the end of the last run. The earliest time if it is unknown.</summary>
    DateTimeOffset GetLastEnd(DateTimeOffset now);

    /// <summary>Gets whether a run has ended. The error is null after a success.</summary>
    bool HasEnded(PlannedRun run, out string? error);
}
