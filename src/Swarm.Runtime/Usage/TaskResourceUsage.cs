// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime;

/// <summary>A task's CPU and memory usage.</summary>
public readonly record struct TaskResourceUsage
{
    /// <summary>Gets the total CPU time used across all cores since the task started.</summary>
    public TimeSpan CpuTime { get; init; }

    /// <summary>Gets the memory in use, excluding reclaimable page cache.</summary>
    public long MemoryBytes { get; init; }
}
