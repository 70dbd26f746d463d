// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Runtime.Process;

/// <summary>The objects that all tasks of an executor share.</summary>
internal sealed record RunServices(
    ProcessExecutorOptions Options,
    string TasksDirectory,
    string? CgroupBase,
    DependencyFiles Dependencies,
    ServiceUsers Users,
    ProcessWatcher Watcher,
    ProcessScanner Scanner,
    TimeProvider Time,
    ILogger Logger
)
{
    public RecentScan Measurements { get; } = new(Scanner, Time);

    /// <summary>Limits the number of commands that start at the same time.</summary>
    public SemaphoreSlim Starts { get; } = new(Options.MaxConcurrentStarts);
}
