// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime;

/// <summary>A controller that can measure how much CPU time and memory its task uses.</summary>
public interface ITaskUsageSource
{
    /// <summary>Measures the use of the task. The agent calls this method every few seconds while somebody reads the values.</summary>
    /// <param name="cancellationToken">Cancels the measurement.</param>
    /// <returns>The values. Null if the task does not run, or if this node cannot measure it.</returns>
    Task<TaskMeasurement?> MeasureAsync(CancellationToken cancellationToken = default);
}
