// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>
/// The story of a slot in words: its current task, the reason why this task does not run, and how earlier tasks ended. Immutable.
/// </summary>
/// <param name="Name">The name of the slot: SERVICE.SLOT. For a global service, it is SERVICE.NODE.</param>
/// <param name="TaskId">The id of the newest task.</param>
/// <param name="Condition">The condition, for programs.</param>
/// <param name="Summary">The condition in words, to follow the name. Example: "waits, because none of the 3 nodes can run it".</param>
/// <param name="Since">The time since when the newest task is in its state. Null if it is unknown.</param>
/// <param name="Obstacles">The reason of each node that cannot run the task. Empty if the task has a node.</param>
/// <param name="Attempts">The earlier tasks, newest first. The cluster keeps only the last tasks of each slot.</param>
/// <param name="Advice">A way to solve the problem. Empty if there is no problem, or if time solves it.</param>
public sealed record SlotStory(
    string Name,
    string TaskId,
    SlotCondition Condition,
    string Summary,
    DateTimeOffset? Since,
    IReadOnlyList<NodeObstacle> Obstacles,
    IReadOnlyList<SlotAttempt> Attempts,
    string Advice
);
