// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Runtime;

/// <summary>A controller that reports the host ports its task is listening on.</summary>
public interface IPortStatusSource
{
    /// <summary>Gets the ports known so far. More may be reported after startup; see <see cref="ITaskStatusNotifier"/>.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A new status object, or null if no ports are known.</returns>
    Task<PortStatus?> GetPortStatusAsync(CancellationToken cancellationToken = default);
}
