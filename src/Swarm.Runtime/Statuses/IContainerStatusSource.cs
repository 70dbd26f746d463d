// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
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

    /// <summary>
    /// Gets the mounted volumes, formatted by <see cref="Swarm.Core.Internal.EngineVolumes.FormatMounted"/>, as of the last
    /// <see cref="GetContainerStatusAsync"/> call, or null if unknown.
    /// </summary>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    string? Volumes => null;

    /// <summary>
    /// Gets a standalone container's DNS names, formatted by <see cref="Swarm.Core.Internal.ContainerNames.Format"/>, or null if unknown,
    /// in which case previously reported names remain in effect.
    /// </summary>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    string? Names => null;
}
