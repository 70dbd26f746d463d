// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Orchestration.Rebalancing;

/// <summary>The results of a move.</summary>
internal enum MoveResult
{
    /// <summary>The new task is starting, or the old task is stopping.</summary>
    InProgress,

    /// <summary>The new task runs, and the old task has stopped.</summary>
    Moved,

    /// <summary>The move is no longer possible or useful. The slot keeps the task that it has.</summary>
    Skipped,

    /// <summary>The new task failed.</summary>
    Failed,
}
