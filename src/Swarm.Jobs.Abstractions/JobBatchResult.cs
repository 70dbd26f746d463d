// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>How the jobs of a batch have ended. All numbers are 0 for an empty batch. Immutable.</summary>
public sealed class JobBatchResult
{
    /// <summary>Gets the number of jobs that have succeeded.</summary>
    public long Succeeded { get; init; }

    /// <summary>Gets the number of jobs whose last attempt has failed.</summary>
    public long Failed { get; init; }

    /// <summary>Gets the number of jobs that were canceled or deleted before their end.</summary>
    public long Canceled { get; init; }
}
