// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Rpc;

/// <summary>
/// Creates connectors that use HTTP/2 over TLS 1.2 or later. Use <see cref="RpcErrors.ToSwarmException"/> to turn call failures into
/// readable one-line errors. Thread-safe.
/// </summary>
/// <param name="options">The connection options, or null to use the defaults.</param>
public sealed class GrpcTransport(RpcClientOptions? options = null) : IRpcTransport
{
    private readonly RpcClientOptions _options = options ?? new RpcClientOptions();

    /// <inheritdoc/>
    public IRpcConnector CreateConnector(RpcTrust trust) => new GrpcConnector(trust, _options);

    /// <summary>
    /// Connects to a local manager's control socket. File permissions protect the socket, so any server certificate is accepted.
    /// </summary>
    /// <param name="path">The socket path.</param>
    /// <exception cref="Core.SwarmException">InvalidArgument: the path is empty or too long.</exception>
    public IRpcConnection ConnectUnix(string path) =>
        CreateConnector(RpcTrust.Unverified).Connect(RpcAddress.FromSocketPath(path), Swarm.Rpc.SwarmRoleNames.Manager);
}
