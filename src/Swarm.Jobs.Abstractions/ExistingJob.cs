// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>What an enqueue does if the queue has a job with the same id. Each value replaces more than the one before it.</summary>
public enum ExistingJob
{
    /// <summary>The existing job stays, also after its end. So a repeated call adds nothing: the id is an idempotency key.</summary>
    Keep,

    /// <summary>A failed or cancelled job is replaced.</summary>
    ReplaceFailed,

    /// <summary>A job that has succeeded is replaced, too. So the job is unique while it waits or runs.</summary>
    KeepUntilEnded,

    /// <summary>If the job runs, the new one starts after it. So the job is unique while it waits, and an attempt begins after each call.</summary>
    KeepWhileWaiting,

    /// <summary>A waiting job gets the new arguments and options, and its delay starts again. With a delay, this is debouncing.</summary>
    Replace,
}
