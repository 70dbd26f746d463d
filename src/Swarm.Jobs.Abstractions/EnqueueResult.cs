// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>The immutable result of enqueuing a job.</summary>
public sealed class EnqueueResult
{
    /// <summary>Gets the job's cluster-wide ID, such as <c>sendmail:order-7</c>.</summary>
    public required string Id { get; init; }

    /// <summary>Gets whether the job was added, replaced another, or already existed.</summary>
    public EnqueueOutcome Outcome { get; init; }

    /// <summary>Gets the existing job's state if the outcome is <see cref="EnqueueOutcome.AlreadyExists"/>; otherwise, null.</summary>
    public JobState? ExistingState { get; init; }
}

/// <summary>The outcome of enqueuing a job. Later versions may add values.</summary>
public enum EnqueueOutcome
{
    /// <summary>The job was added.</summary>
    Added,

    /// <summary>The job replaced an existing job with the same ID.</summary>
    Replaced,

    /// <summary>Nothing was added, because a job with this ID exists. If that job failed or was canceled, nothing will run.</summary>
    AlreadyExists,
}
