// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>What an enqueue does when an existing job still holds its <see cref="EnqueueOptions.UniqueKey"/>.</summary>
public enum OnConflict
{
    /// <summary>Keeps the existing job, and reports <see cref="EnqueueOutcome.AlreadyExists"/>.</summary>
    Keep,

    /// <summary>
    /// Gives a waiting job the new arguments and options, and restarts its delay and retry count. A job in any other state is kept.
    /// To debounce, combine it with a delay and <see cref="UniqueUntil.Started"/>.
    /// </summary>
    Replace,
}
