// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Runtime;

/// <summary>A controller that reports on which ports of the node its task listens.</summary>
public interface IPortStatusSource
{
    /// <summary>Gets the known ports. Ports can become known after the start. See <see cref="ITaskStatusNotifier"/>.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A new status object. Null if no port is known.</returns>
    Task<PortStatus?> GetPortStatusAsync(CancellationToken cancellationToken = default);
}
