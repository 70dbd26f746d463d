// SPDX-License-Identifier: Apache-2.0
using Swarm.Rpc.Internal;

namespace Swarm.Rpc;

/// <summary>Creates connectors: over TLS (<see cref="GrpcTransport"/>) or in memory (<see cref="InMemoryHost"/>). Thread-safe.</summary>
public interface IRpcTransport
{
    /// <summary>Creates a connector.</summary>
    /// <param name="trust">The servers to trust, and the credentials of this node.</param>
    IRpcConnector CreateConnector(RpcTrust trust);
}
