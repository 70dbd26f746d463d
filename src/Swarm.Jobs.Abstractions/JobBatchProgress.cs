// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>A snapshot of the jobs in a batch. Immutable.</summary>
public sealed class JobBatchProgress
{
    /// <summary>Gets the number of jobs that are waiting or running.</summary>
    public long Pending { get; init; }

    /// <summary>Gets the number of jobs that succeeded.</summary>
    public long Succeeded { get; init; }

    /// <summary>Gets the number of jobs that failed permanently.</summary>
    public long Failed { get; init; }

    /// <summary>Gets the number of jobs that were canceled, or deleted before they completed.</summary>
    public long Canceled { get; init; }

    /// <summary>Gets the number of jobs added so far.</summary>
    public long Total => Pending + Succeeded + Failed + Canceled;

    /// <summary>Gets whether the batch was closed, canceled or timed out. A closed batch is complete once no job is pending.</summary>
    public bool IsClosed { get; init; }
}
