// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Runtime;

/// <summary>A controller that reports its task's process ID and exit code.</summary>
public interface IContainerStatusSource
{
    /// <summary>
    /// Gets the current status. Non-container runtimes leave <see cref="ContainerStatus.ContainerId"/> empty. The exit code is 0 while the
    /// task is running.
    /// </summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A new status object, or null if the task has no container or process yet.</returns>
    Task<ContainerStatus?> GetContainerStatusAsync(CancellationToken cancellationToken = default);
}
