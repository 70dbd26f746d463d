// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>How long an existing job blocks a new one with the same <see cref="EnqueueOptions.UniqueKey"/>.</summary>
public enum UniqueUntil
{
    /// <summary>
    /// Until its retention expires or it is deleted, which makes the key an idempotency key. A job that failed or was canceled blocks only
    /// jobs with the same arguments, so a corrected one replaces it.
    /// </summary>
    Expired,

    /// <summary>Until it fails permanently or is canceled. A successful job holds the key until its retention expires.</summary>
    Failed,

    /// <summary>Until it succeeds, fails permanently or is canceled.</summary>
    Completed,

    /// <summary>Only while it is waiting. If it is running, the new job runs after it, so an attempt starts after every enqueue.</summary>
    Started,
}
