// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.Extensions.Logging;
using Swarm.Rpc;
using Swarm.Security;

namespace Swarm.Hosting;

/// <summary>Connects real nodes with gRPC over mutual TLS. Thread-safe.</summary>
/// <param name="client">The options for outgoing connections. Default: all default values.</param>
/// <param name="loggers">Creates the loggers. Default: no logging.</param>
public sealed class KestrelNodeTransport(RpcClientOptions? client = null, ILoggerFactory? loggers = null) : INodeTransport
{
    private readonly GrpcTransport _grpc = new(client);

    /// <inheritdoc/>
    public IRpcConnector CreateConnector(RpcTrust trust) => _grpc.CreateConnector(trust);

    /// <inheritdoc/>
    public async Task<IAsyncDisposable> ServeAsync(
        RpcServerOptions options,
        NodeCredentialsSource credentials,
        CancellationToken cancellationToken
    )
    {
        var server = new RpcServer(options, credentials, loggers);
        try
        {
            await server.StartAsync(cancellationToken);
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    /// <inheritdoc/>
    public int SelectPort(IPAddress address, int preferred) => NodeAddresses.SelectPort(address, preferred);
}
