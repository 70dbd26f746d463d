// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>The result of an enqueue. Immutable.</summary>
public sealed class EnqueueResult
{
    /// <summary>Gets the id of the job in its queue.</summary>
    public required string Id { get; init; }

    /// <summary>Gets the name of the queue, in lower case.</summary>
    public string Queue { get; init; } = "";

    /// <summary>Gets what the call did.</summary>
    public EnqueueOutcome Outcome { get; init; }

    /// <summary>Gets the state of the job that was kept. Null unless the outcome is <see cref="EnqueueOutcome.AlreadyExists"/>.</summary>
    public JobState? ExistingState { get; init; }

    /// <summary>Gets whether the cluster has stored the job under a generated id, and will delete it after it succeeds.</summary>
    /// <value>False if the caller chose the id, or the job was written to an outbox.</value>
    public bool IsDeletedOnSuccess { get; init; }
}

/// <summary>What an enqueue did. Later versions can add more.</summary>
public enum EnqueueOutcome
{
    /// <summary>The job was added.</summary>
    Added,

    /// <summary>The job has replaced one with the same id.</summary>
    Replaced,

    /// <summary>Nothing was added, because the queue has a job with this id. If that job has failed or was cancelled, nothing will run.</summary>
    AlreadyExists,
}
