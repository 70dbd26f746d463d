// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;

namespace Swarm.Networking.Agent.Gossip;

/// <summary>
/// Connects the networks of the node with Docker Engines: the engines learn the tasks of this node, and this node learns the containers of the
/// engines. Thread-safe.
/// </summary>
/// <remarks>The containers have the same form as the tasks that managers send, so the node can use them in the same way.</remarks>
internal interface IForeignEndpoints : IAsyncDisposable
{
    /// <summary>Sets the network keys. The exchange starts with the first keys.</summary>
    /// <param name="keys">All keys of the cluster, of all subsystems.</param>
    void SetKeys(IReadOnlyList<EncryptionKey> keys);

    /// <summary>Sets the addresses of the managers. They introduce this node to Docker Engines.</summary>
    /// <param name="addresses">The addresses, as HOST:PORT. Host names are ignored.</param>
    void SetManagers(IReadOnlyList<string> addresses);

    /// <summary>
    /// Reads the tasks of this node and everything that describes them. The first content must contain the complete state, because Docker
    /// Engines keep the endpoints of a node while its program restarts. Call it after each change. Calls in quick succession share one read.
    /// </summary>
    /// <param name="getContent">Gets the latest content. Null while it is not known. Can be called on any thread.</param>
    void ReadContent(Func<LocalContent?> getContent);

    /// <summary>Leaves the group and forgets everything, because the node has left its cluster. Starts again with the next keys and content.</summary>
    void Clear();

    /// <summary>Gets the hosts and containers of Docker Engines, in the networks of the last <see cref="ReadContent"/>.</summary>
    /// <returns>Items of the kinds <see cref="NetworkHost"/> and <see cref="NetworkTask"/>, without duplicates.</returns>
    IReadOnlyList<NetworkChange> GetItems();
}
