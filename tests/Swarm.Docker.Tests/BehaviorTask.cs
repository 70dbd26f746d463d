// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Docker.Tests;

/// <summary>A task that the manager reports as running, and its running container.</summary>
/// <param name="Id">The task ID.</param>
/// <param name="Slot">The task's slot, or 0 in a global service.</param>
/// <param name="Engine">The zero-based index of the engine that runs the container.</param>
/// <param name="ContainerId">The container ID.</param>
internal sealed record BehaviorTask(string Id, ulong Slot, int Engine, string ContainerId);
