// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>
/// A human-readable explanation of a slot: its current task, anything keeping it from running, and what happened to previous tasks.
/// Immutable.
/// </summary>
/// <param name="Name">The slot name: SERVICE.SLOT, or SERVICE.NODE for a global service.</param>
/// <param name="TaskId">The id of the newest task.</param>
/// <param name="Condition">The machine-readable condition.</param>
/// <param name="Summary">A description of the condition, to display after the name.</param>
/// <param name="Since">When the newest task entered its current state, or null if unknown.</param>
/// <param name="IneligibleNodes">Why each unsuitable node cannot run the task. Empty once the task is assigned.</param>
/// <param name="Attempts">The previous tasks, newest first. The cluster retains only a limited history per slot.</param>
/// <param name="Advice">A suggested fix. Empty if there is no problem or it will resolve itself.</param>
public sealed record SlotExplanation(
    string Name,
    string TaskId,
    SlotCondition Condition,
    string Summary,
    DateTimeOffset? Since,
    IReadOnlyList<IneligibleNode> IneligibleNodes,
    IReadOnlyList<SlotAttempt> Attempts,
    string Advice
);
