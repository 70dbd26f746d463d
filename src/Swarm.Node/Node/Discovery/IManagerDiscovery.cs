// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>
/// Discovers the addresses of the cluster's managers. A joining node polls it until a manager accepts the node, and a restarting node adds
/// the results to its known managers. Results may be incomplete or include addresses that are not listening yet. Implementations must be
/// thread-safe.
/// </summary>
public interface IManagerDiscovery
{
    /// <summary>Gets the currently known manager addresses.</summary>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The addresses in HOST:PORT format, or an empty list if none are known. Only the first 64 are used.</returns>
    /// <exception cref="Swarm.Core.SwarmException">
    /// Discovery failed. Unavailable indicates a transient failure that can be retried. Any other code requires fixing the problem
    /// described in the message.
    /// </exception>
    ValueTask<IReadOnlyList<string>> GetManagersAsync(CancellationToken cancellationToken = default);
}
