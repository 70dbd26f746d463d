// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>An earlier task of a slot, or several tasks that ended in the same way one after the other. Immutable.</summary>
/// <param name="TaskId">The id of the newest of these tasks.</param>
/// <param name="Text">How the task ended, and where. Example: "failed on node-1: exit code 3".</param>
/// <param name="At">The time when the newest of these tasks ended. Null if it is unknown.</param>
/// <param name="Count">The number of tasks, at least 1.</param>
public sealed record SlotAttempt(string TaskId, string Text, DateTimeOffset? At, int Count)
{
    /// <summary>Gets whether the task failed, was rejected or was lost. False if it completed, or if the cluster stopped it.</summary>
    public bool HasFailed { get; init; }
}
