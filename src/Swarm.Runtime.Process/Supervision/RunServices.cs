// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Runtime.Process;

/// <summary>Services shared by all of an executor's tasks.</summary>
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

    /// <summary>Gets the semaphore that limits concurrent command starts.</summary>
    public SemaphoreSlim Starts { get; } = new(Options.MaxConcurrentStarts);
}
