// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>Filters for <see cref="IJobManager.ListAsync"/>. Immutable.</summary>
public sealed record JobListOptions
{
    /// <summary>Gets the case-insensitive job kind to filter by, or null (the default) for all kinds.</summary>
    public string? Kind { get; init; }

    /// <summary>Gets the case-insensitive queue name to filter by, or null (the default) for all queues.</summary>
    public string? Queue { get; init; }

    /// <summary>Gets the state to filter by, or null (the default) for all states.</summary>
    public JobState? State { get; init; }

    /// <summary>Gets the last job ID from the previous page, or null (the default) for the first page.</summary>
    public string? After { get; init; }

    /// <summary>Gets the maximum number of jobs to return, which must be at least 1. The default is 1,000.</summary>
    public int Limit { get; init; } = 1_000;
}
