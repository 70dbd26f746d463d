// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>A sandbox's resource usage.</summary>
/// <param name="Cpus">The number of CPUs that it has used recently, such as 0.25.</param>
/// <param name="CpuTime">Its total CPU time.</param>
/// <param name="MemoryBytes">Its current memory use.</param>
public readonly record struct SandboxUsage(double Cpus, TimeSpan CpuTime, long MemoryBytes);
