// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting;

/// <summary>Connects real nodes over mutual TLS: with gRPC, and with links that need no thread pool. Thread-safe.</summary>
/// <param name="client">The options for outgoing connections. Default: all default values.</param>
/// <param name="loggers">Creates the loggers. Default: no logging.</param>
internal sealed class KestrelNodeTransport(RpcClientOptions? client = null, ILoggerFactory? loggers = null) : INodeTransport
{
    private readonly GrpcTransport _grpc = new(client);

    /// <inheritdoc/>
    public IRpcConnector CreateConnector(RpcTrust trust) => _grpc.CreateConnector(trust);

    /// <inheritdoc/>
    public IRpcConnector CreateVitalConnector(RpcTrust trust, IMailboxFactory mailboxes, IReadOnlyList<string> featureMethods) =>
        new LinkConnector(trust, client ?? new RpcClientOptions(), mailboxes) { VitalFeatureMethods = featureMethods };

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

    // On Linux, .NET reads the certificate stores of the user for each TLS connection. Without a home directory, all connections would fail.
    internal static void RequireHome()
    {
        // Without HOME, .NET takes the home directory from the account of the user. An empty user name means that there is no account.
        if (
            OperatingSystem.IsLinux()
            && string.IsNullOrEmpty(Environment.GetEnvironmentVariable("HOME"))
            && Environment.UserName.Length == 0
        )
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "the user of this program has no home directory, and TLS in .NET needs one. Set the environment variable HOME to any directory."
            );
        }
    }
}
