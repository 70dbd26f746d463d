// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting;

/// <summary>Connects nodes over mutual TLS, using gRPC and links (connections that bypass the thread pool). Thread-safe.</summary>
/// <param name="client">The options for outgoing connections, or null to use the defaults.</param>
/// <param name="loggers">The logger factory, or null to disable logging.</param>
internal sealed class KestrelNodeTransport(RpcClientOptions? client = null, ILoggerFactory? loggers = null) : INodeTransport
{
    private readonly GrpcTransport _grpc = new(client);

    /// <inheritdoc/>
    public IRpcConnector CreateConnector(RpcTrust trust) => _grpc.CreateConnector(trust);

    /// <inheritdoc/>
    public IRpcConnector CreateCriticalConnector(RpcTrust trust, IMailboxFactory mailboxes, IReadOnlyList<string> featureMethods) =>
        new LinkConnector(trust, client ?? new RpcClientOptions(), mailboxes) { CriticalFeatureMethods = featureMethods };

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

    // On Linux, .NET reads the user's certificate stores for every TLS connection, which fails without a home directory.
    internal static void RequireHomeDirectory()
    {
        // If HOME is unset, .NET falls back to the user account's home directory. An empty user name means there is no account.
        if (
            OperatingSystem.IsLinux()
            && string.IsNullOrEmpty(Environment.GetEnvironmentVariable("HOME"))
            && Environment.UserName.Length == 0
        )
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "the current user has no home directory, which .NET requires for TLS. Set the HOME environment variable to any directory."
            );
        }
    }
}
