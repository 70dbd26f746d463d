// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Docker.Tests;

/// <summary>A task that is running according to the manager, and its running container.</summary>
/// <param name="Id">The id of the task.</param>
/// <param name="Slot">The slot of the task. 0 in a global service.</param>
/// <param name="Engine">The index of the engine with the container, starting at 0.</param>
/// <param name="ContainerId">The id of the container.</param>
internal sealed record BehaviorTask(string Id, ulong Slot, int Engine, string ContainerId);
