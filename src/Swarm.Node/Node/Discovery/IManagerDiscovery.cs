// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>
/// Finds addresses of the cluster's managers. A joining node calls it until a manager accepts the node. At a restart, a node adds the
/// result to the managers that it already knows. The result can be incomplete, and can contain addresses on which nothing listens yet.
/// Implementations are thread-safe.
/// </summary>
public interface IManagerDiscovery
{
    /// <summary>Gets the addresses that are known now.</summary>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>Addresses as HOST:PORT. Empty if no address is known. Only the first 64 are used.</returns>
    /// <exception cref="Swarm.Core.SwarmException">
    /// Unavailable: the addresses are not available now, but a later attempt can succeed. Any other code: someone must first solve the
    /// problem that the message describes.
    /// </exception>
    ValueTask<IReadOnlyList<string>> GetManagersAsync(CancellationToken cancellationToken = default);
}
