// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Orchestration.Slots;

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
