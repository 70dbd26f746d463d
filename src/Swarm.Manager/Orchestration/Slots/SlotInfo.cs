// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Orchestration.Slots;

/// <summary>The data that an orchestrator keeps about a slot.</summary>
/// <param name="State">The state of the slot.</param>
/// <param name="NodeId">The node of its task. Empty if there is no node yet.</param>
/// <param name="IsRunning">Whether its task is observed as RUNNING.</param>
internal readonly record struct SlotInfo(SlotState State, string NodeId, bool IsRunning);
