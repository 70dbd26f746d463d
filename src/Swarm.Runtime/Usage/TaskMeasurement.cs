// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime;

/// <summary>The use of CPU time and memory by one task.</summary>
public readonly record struct TaskMeasurement
{
    /// <summary>Gets the time that the task has used on all CPUs since its start.</summary>
    public TimeSpan CpuTime { get; init; }

    /// <summary>Gets the used memory, without files that the kernel can remove from memory.</summary>
    public long MemoryBytes { get; init; }
}
