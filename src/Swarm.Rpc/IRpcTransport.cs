// SPDX-License-Identifier: Apache-2.0
using Swarm.Rpc.Internal;

namespace Swarm.Rpc;

/// <summary>Creates TLS (<see cref="GrpcTransport"/>) or in-memory (<see cref="InMemoryHost"/>) connectors. Thread-safe.</summary>
public interface IRpcTransport
{
    /// <summary>Creates a connector.</summary>
    /// <param name="trust">The trusted servers and this node's credentials.</param>
    IRpcConnector CreateConnector(RpcTrust trust);
}
