// SPDX-License-Identifier: Apache-2.0
using Swarm.Jobs;

namespace Swarm.Testing;

/// <summary>A job that <see cref="FakeJobs"/> has received, after the middleware. Immutable.</summary>
/// <typeparam name="TJob">The type of the job.</typeparam>
public sealed class EnqueuedJob<TJob>
{
    /// <summary>Gets the job as its handler would get it: it was converted to JSON and back.</summary>
    public required TJob Job { get; init; }

    /// <summary>Gets the job id that the enqueue returned, or the schedule id.</summary>
    public required string Id { get; init; }

    /// <summary>Gets its options. <see cref="EnqueueOptions.UniqueKey"/> is null if the caller set none.</summary>
    public required EnqueueOptions Options { get; init; }

    /// <summary>Gets the cron expression, if the application has set a schedule with this job. Otherwise null.</summary>
    public string? Cron { get; init; }
}
