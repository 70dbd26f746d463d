// SPDX-License-Identifier: Apache-2.0
using Swarm.Jobs;

namespace Swarm.Testing;

/// <summary>An immutable record of a job captured by <see cref="FakeJobs"/> after enqueue middleware has run.</summary>
/// <typeparam name="TJob">The job type.</typeparam>
public sealed class EnqueuedJob<TJob>
{
    /// <summary>Gets the job as its handler would receive it, after a JSON round trip.</summary>
    public required TJob Job { get; init; }

    /// <summary>Gets the ID returned when the job was enqueued, or the schedule ID for a recurring job.</summary>
    public required string Id { get; init; }

    /// <summary>Gets the enqueue options. <see cref="EnqueueOptions.UniqueKey"/> is null unless the caller set it.</summary>
    public required EnqueueOptions Options { get; init; }

    /// <summary>Gets the cron expression, or null if this is not a recurring job.</summary>
    public string? Cron { get; init; }
}
