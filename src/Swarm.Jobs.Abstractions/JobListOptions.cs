// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>Filters for <see cref="IJobManager.ListAsync"/>. Immutable.</summary>
public sealed record JobListOptions
{
    /// <summary>Gets the job kind, ignoring case. Default: null, for all kinds.</summary>
    public string? Kind { get; init; }

    /// <summary>Gets the queue, ignoring case. Default: null, for all queues.</summary>
    public string? Queue { get; init; }

    /// <summary>Gets the job state. Default: null, for all states.</summary>
    public JobState? State { get; init; }

    /// <summary>Gets the last job id of the previous page. Default: null, for the first page.</summary>
    public string? After { get; init; }

    /// <summary>Gets the maximum number of jobs, at least 1. Default: 1,000.</summary>
    public int Limit { get; init; } = 1_000;
}
