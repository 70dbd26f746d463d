// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime.Process;

/// <summary>The validated specification of a task, with all names resolved.</summary>
/// <param name="Program">The path of the program.</param>
/// <param name="Arguments">The arguments, without the program.</param>
/// <param name="Environment">The variables from the specification, in the form NAME=VALUE.</param>
/// <param name="WorkingDirectory">The absolute path. Null uses the task's own directory.</param>
/// <param name="User">The user that runs the process. Null uses the agent's user.</param>
/// <param name="StopSignal">The number of the signal that requests the process to stop.</param>
/// <param name="StopGrace">The maximum time for the process to end after the stop signal.</param>
/// <param name="MemoryLimit">The memory limit in bytes. 0 means no limit.</param>
/// <param name="NanoCpuLimit">The CPU limit in billionths of a core. 0 means no limit.</param>
internal sealed record ProcessPlan(
    string Program,
    IReadOnlyList<string> Arguments,
    IReadOnlyList<string> Environment,
    string? WorkingDirectory,
    UserAccount? User,
    int StopSignal,
    TimeSpan StopGrace,
    long MemoryLimit,
    long NanoCpuLimit);
