// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>An immutable summary of a batch's job outcomes. All counts are zero for an empty batch.</summary>
public sealed class JobBatchResult
{
    /// <summary>Gets the number of jobs that succeeded.</summary>
    public long Succeeded { get; init; }

    /// <summary>Gets the number of jobs that failed permanently.</summary>
    public long Failed { get; init; }

    /// <summary>Gets the number of jobs that were canceled, or deleted before they completed.</summary>
    public long Canceled { get; init; }
}
