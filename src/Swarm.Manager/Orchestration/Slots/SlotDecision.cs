// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The next change of a slot.</summary>
/// <param name="Info">The current state of the slot.</param>
/// <param name="Main">The main task of the slot. Null for an empty slot.</param>
/// <param name="Write">The transaction to run. Null if there is nothing to write.</param>
/// <param name="Due">The time to check the slot again, even if nothing changed. Null means never.</param>
internal readonly record struct SlotDecision(SlotInfo Info, ClusterTask? Main, Action<IStoreTransaction>? Write, DateTimeOffset? Due)
{
    /// <summary>An empty slot without a next change.</summary>
    public static SlotDecision Nothing { get; } = new(default, null, null, null);

    /// <summary>The event to count after the write, for metrics. Empty if there is none.</summary>
    public string Event { get; init; } = "";

    /// <summary>Whether the main task waits until another service is ready.</summary>
    public bool IsHeld { get; init; }
}

/// <summary>The data that an orchestrator keeps about a slot.</summary>
/// <param name="State">The state of the slot.</param>
/// <param name="NodeId">The node of its task. Empty if there is no node yet.</param>
/// <param name="IsRunning">Whether its task is observed as RUNNING.</param>
internal readonly record struct SlotInfo(SlotState State, string NodeId, bool IsRunning);

/// <summary>The states of a slot.</summary>
internal enum SlotState
{
    /// <summary>Free: no task runs or will run.</summary>
    Empty,

    /// <summary>In use: its task ended, and the restart policy allows no other task.</summary>
    Finished,

    /// <summary>In use: a task runs or will run.</summary>
    Active,
}
