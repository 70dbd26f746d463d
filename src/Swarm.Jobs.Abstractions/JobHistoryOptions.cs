// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>Filters for <see cref="IJobManager.ListHistoryAsync"/>. Immutable.</summary>
public sealed record JobHistoryOptions
{
    /// <summary>Gets the case-insensitive job kind to filter by.</summary>
    public required string Kind { get; init; }

    /// <summary>Gets the final state: Succeeded (the default), Failed or Canceled. Failed jobs are listed until deleted.</summary>
    public JobState State { get; init; } = JobState.Succeeded;

    /// <summary>Gets the partition to filter by, or null (the default) for all partitions.</summary>
    public string? Partition { get; init; }

    /// <summary>Gets the earliest completion time to include, or null (the default) for the entire history.</summary>
    public DateTimeOffset? Since { get; init; }
}
