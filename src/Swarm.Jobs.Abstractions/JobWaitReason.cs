// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>Why a job waits. If there are several reasons, this is one of them. Later versions can add more.</summary>
public enum JobWaitReason
{
    /// <summary>It does not wait, or starts in a moment.</summary>
    None,

    /// <summary>Its <see cref="EnqueueOptions.Delay"/> or <see cref="EnqueueOptions.RunAt"/> has not passed, or its handler has deferred it.</summary>
    Delay,

    /// <summary>An attempt has failed, and the next one is not due.</summary>
    RetryDelay,

    /// <summary>Its kind or its queue is paused.</summary>
    Paused,

    /// <summary>An earlier job of its <see cref="EnqueueOptions.Group"/> has not ended.</summary>
    Group,

    /// <summary>No running host has the handler.</summary>
    NoHost,

    /// <summary>Each host with the handler is starting, stopping, paused or drained.</summary>
    NoReadyHost,

    /// <summary>The hosts run as many jobs as their <c>JobQueueOptions.Concurrency</c> permits.</summary>
    NoCapacity,

    /// <summary>The results of ended jobs have filled the queue. They stay for <c>JobOptions.Retention</c>.</summary>
    NoSpace,

    /// <summary>It may have ended the process of its last host, and the cluster cannot lose a further manager now.</summary>
    Quorum,

    /// <summary>It may have ended the process of its last host, and must not share a host with another such job.</summary>
    Quarantined,

    /// <summary>It has lost three hosts. It fails if all of them have died, but one has neither returned nor been removed.</summary>
    LostHosts,

    /// <summary>It is held back by <c>JobQueueOptions.Limits</c> or <c>JobOptions.MaxConcurrency</c>.</summary>
    Limit,

    /// <summary>The job of <see cref="EnqueueOptions.After"/> has not succeeded.</summary>
    Predecessor,

    /// <summary>The batch that it has started is not closed, or has jobs that have not ended.</summary>
    Batch,
}
