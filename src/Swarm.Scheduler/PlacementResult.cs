// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>The result of committing a placement decision.</summary>
public enum PlacementResult
{
    /// <summary>The decision was committed. A placed task now holds resources on its node.</summary>
    Applied,

    /// <summary>The decision is obsolete, because the task was removed or should no longer run. No resources are reserved.</summary>
    Dropped,

    /// <summary>The decision was not committed, and the scheduling run must stop. The task stays pending.</summary>
    Stop,
}
