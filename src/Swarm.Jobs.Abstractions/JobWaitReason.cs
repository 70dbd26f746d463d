// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>The reason a job is waiting. Only one is reported even if several apply. Future versions may add values.</summary>
public enum JobWaitReason
{
    /// <summary>The job is not waiting, or is about to start.</summary>
    None,

    /// <summary>
    /// The job is not due yet because of <see cref="EnqueueOptions.Delay"/> or <see cref="EnqueueOptions.RunAt"/>, or its handler deferred
    /// it.
    /// </summary>
    Delay,

    /// <summary>An attempt failed and the retry is not due yet.</summary>
    RetryDelay,

    /// <summary>The job's kind or queue is paused.</summary>
    Paused,

    /// <summary>An earlier job in the same <see cref="EnqueueOptions.Group"/> has not finished.</summary>
    Group,

    /// <summary>No running host has a handler for the job.</summary>
    NoHost,

    /// <summary>Every host that can handle the job is starting, stopping, paused or drained.</summary>
    NoReadyHost,

    /// <summary>All hosts are at their <c>JobQueueOptions.Concurrency</c> limit.</summary>
    NoCapacity,

    /// <summary>The queue is full of completed jobs' results, which are retained for <c>JobOptions.Retention</c>.</summary>
    NoSpace,

    /// <summary>The job may have crashed its last host, and is held back because losing another manager would break quorum.</summary>
    Quorum,

    /// <summary>The job may have crashed its last host, and is being isolated from other suspected poison jobs.</summary>
    Quarantined,

    /// <summary>
    /// Three hosts were lost while running the job. It fails if all three crashed, which is unknown until each rejoins or is removed.
    /// </summary>
    LostHosts,

    /// <summary>The job is held back by <c>JobQueueOptions.Limits</c> or <c>JobOptions.MaxConcurrency</c>.</summary>
    Limit,

    /// <summary>The job specified by <see cref="EnqueueOptions.After"/> has not succeeded.</summary>
    Predecessor,

    /// <summary>The job is waiting for a batch that is still open or has unfinished jobs.</summary>
    Batch,
}
