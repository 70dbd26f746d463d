// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Runtime;

/// <summary>A controller that reports the process id and exit code of its task.</summary>
public interface IContainerStatusSource
{
    /// <summary>
    /// Gets the current status. Runtimes without containers leave <see cref="ContainerStatus.ContainerId"/> empty. The exit code is 0 while
    /// the task runs.
    /// </summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A new status object. Null if the task has no container and no process yet.</returns>
    Task<ContainerStatus?> GetContainerStatusAsync(CancellationToken cancellationToken = default);
}
