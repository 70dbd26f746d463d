// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The next change to make to a slot.</summary>
/// <param name="Info">The current state of the slot.</param>
/// <param name="Main">The slot's main task, or null if the slot is empty.</param>
/// <param name="Write">The transaction to run, or null if there is nothing to write.</param>
/// <param name="Due">When to recheck the slot even if nothing has changed, or null if no timer is needed.</param>
internal readonly record struct SlotDecision(SlotInfo Info, ClusterTask? Main, Action<IStoreTransaction>? Write, DateTimeOffset? Due)
{
    /// <summary>The decision for an empty slot that needs no change.</summary>
    public static SlotDecision Nothing { get; } = new(default, null, null, null);

    /// <summary>The metrics event to record after the write, or empty for none.</summary>
    public string Event { get; init; } = "";

    /// <summary>Whether the main task is waiting for a dependency to become ready.</summary>
    public bool IsHeld { get; init; }
}

/// <summary>An orchestrator's cached state for a slot.</summary>
/// <param name="State">The state of the slot.</param>
/// <param name="NodeId">The ID of the task's node, or empty if it is unassigned.</param>
/// <param name="IsRunning">Whether the task's observed state is RUNNING.</param>
internal readonly record struct SlotInfo(SlotState State, string NodeId, bool IsRunning);

/// <summary>The occupancy of a slot.</summary>
internal enum SlotState
{
    /// <summary>Free: no task is running or pending.</summary>
    Empty,

    /// <summary>In use: the task has exited and the restart policy rules out a replacement.</summary>
    Finished,

    /// <summary>In use: a task is running or pending.</summary>
    Active,
}
