// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime;

/// <summary>The use of CPU time and memory by one task.</summary>
/// <param name="CpuTime">The time that the task has used on all CPUs since its start.</param>
/// <param name="MemoryBytes">The used memory, without files that the kernel can remove from memory.</param>
public readonly record struct TaskMeasurement(TimeSpan CpuTime, long MemoryBytes);
