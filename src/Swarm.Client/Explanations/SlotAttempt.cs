// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>A slot's previous task, or several consecutive tasks with the same outcome. Immutable.</summary>
/// <param name="TaskId">The ID of the most recent task.</param>
/// <param name="Text">The outcome and node, such as "failed on node-1: exit code 3".</param>
/// <param name="At">When the most recent task stopped, or null if unknown.</param>
/// <param name="Count">The number of tasks, at least 1.</param>
public sealed record SlotAttempt(string TaskId, string Text, DateTimeOffset? At, int Count)
{
    /// <summary>Gets whether the task failed, was rejected or was lost. False if it completed, or if the cluster stopped it.</summary>
    public bool HasFailed { get; init; }
}
