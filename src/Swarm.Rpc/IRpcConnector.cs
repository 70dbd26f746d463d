// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Rpc;

/// <summary>Opens connections to other nodes with the credentials of an <see cref="RpcTrust"/>. Thread-safe.</summary>
public interface IRpcConnector
{
    /// <summary>
    /// Creates a connection. The network connection opens at the first call, and opens again after each interruption. So a connection never
    /// fails permanently. Each new call uses the newest certificate of this node. For streams, see <see cref="IRpcConnection.Generation"/>.
    /// </summary>
    /// <param name="address">HOST:PORT or unix:///PATH.</param>
    /// <param name="serverName">The name that the server's certificate must have. See <see cref="Swarm.Rpc.SwarmRoleNames"/>.</param>
    /// <returns>The connection. Dispose it when you no longer need it.</returns>
    /// <exception cref="SwarmException">InvalidArgument: the address has neither of these forms.</exception>
    IRpcConnection Connect(string address, string serverName);
}
