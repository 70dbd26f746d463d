// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>The result of an enqueue. Immutable.</summary>
public sealed class EnqueueResult
{
    /// <summary>Gets the job's cluster-wide id, such as <c>sendmail:order-7</c>.</summary>
    public required string Id { get; init; }

    /// <summary>Gets what the call did.</summary>
    public EnqueueOutcome Outcome { get; init; }

    /// <summary>Gets the state of the job that was kept. Null unless the outcome is <see cref="EnqueueOutcome.AlreadyExists"/>.</summary>
    public JobState? ExistingState { get; init; }
}

/// <summary>What an enqueue did. Later versions can add more.</summary>
public enum EnqueueOutcome
{
    /// <summary>The job was added.</summary>
    Added,

    /// <summary>The job has replaced one with the same id.</summary>
    Replaced,

    /// <summary>Nothing was added, because a job with this id exists. If that job failed or was canceled, nothing will run.</summary>
    AlreadyExists,
}
