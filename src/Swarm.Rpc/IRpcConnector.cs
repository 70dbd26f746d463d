// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Rpc;

/// <summary>Opens connections to other nodes with the credentials of an <see cref="RpcTrust"/>. Thread-safe.</summary>
public interface IRpcConnector
{
    /// <summary>
    /// Creates a connection that connects on first use and reconnects after interruptions, so it never fails permanently. Each new call
    /// uses this node's latest certificate. For long-lived streams, see <see cref="IRpcConnection.Generation"/>.
    /// </summary>
    /// <param name="address">HOST:PORT or unix:///PATH.</param>
    /// <param name="serverName">The name expected in the server's certificate. See <see cref="Swarm.Rpc.SwarmRoleNames"/>.</param>
    /// <returns>The connection. Dispose it when you no longer need it.</returns>
    /// <exception cref="SwarmException">InvalidArgument: the address is malformed.</exception>
    IRpcConnection Connect(string address, string serverName);
}
