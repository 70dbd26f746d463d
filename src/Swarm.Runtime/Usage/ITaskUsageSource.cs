// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime;

/// <summary>A controller that can measure how much CPU time and memory its task uses.</summary>
public interface ITaskUsageSource
{
    /// <summary>Measures the task's resource usage. The agent calls this every few seconds while a client is watching.</summary>
    /// <param name="cancellationToken">Cancels the measurement.</param>
    /// <returns>The measurement, or null if the task is not running or this node cannot measure it.</returns>
    Task<TaskResourceUsage?> MeasureAsync(CancellationToken cancellationToken = default);
}
