// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Rpc;

/// <summary>Creates connectors that use TLS. Thread-safe.</summary>
/// <param name="options">The options for connections. Default: all default values.</param>
public sealed class GrpcTransport(RpcClientOptions? options = null) : IRpcTransport
{
    private readonly RpcClientOptions _options = options ?? new RpcClientOptions();

    /// <inheritdoc/>
    public IRpcConnector CreateConnector(RpcTrust trust) => new GrpcConnector(trust, _options);

    /// <summary>
    /// Connects to the control socket of a manager on this machine. File permissions protect the socket, so any server certificate is
    /// accepted.
    /// </summary>
    /// <param name="path">The path of the socket.</param>
    /// <exception cref="Core.SwarmException">InvalidArgument: the path is empty or too long.</exception>
    public IRpcConnection ConnectUnix(string path) =>
        CreateConnector(RpcTrust.Unverified).Connect(RpcAddress.FromSocketPath(path), Swarm.Rpc.SwarmRoleNames.Manager);
}
