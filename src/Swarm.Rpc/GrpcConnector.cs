// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;
using Swarm.Rpc.Tls;

namespace Swarm.Rpc;

/// <summary>
/// Creates connections with TLS 1.2 or later and HTTP/2. <see cref="RpcErrors.ToSwarmException"/> converts errors of calls into one clear
/// line. Thread-safe.
/// </summary>
public sealed class GrpcConnector : IRpcConnector
{
    private readonly RpcTrust _trust;
    private readonly RpcClientOptions _options;

    /// <summary>Creates a connector.</summary>
    /// <param name="trust">The servers to trust, and the credentials of this node.</param>
    /// <param name="options">The options for connections. Default: all default values.</param>
    /// <exception cref="ArgumentException">The options are not valid.</exception>
    public GrpcConnector(RpcTrust trust, RpcClientOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(trust);
        _trust = trust;
        _options = options ?? new RpcClientOptions();
        _options.Validate();
    }

    /// <inheritdoc/>
    public IRpcConnection Connect(string address, string serverName)
    {
        EndPoint endPoint = RpcAddress.Parse(address);
        var handler = new RenewingHandler(() => new TlsDialer(endPoint, address, serverName, _trust, _options), _trust, _options.Time);

        // The host of the URI becomes :authority, so it is the expected server name and not the address. The scheme is http although the
        // stream already uses TLS. With https, the handler would check the protocol that TLS negotiated, and some servers do not negotiate
        // one.
        var channel = GrpcChannel.ForAddress(
            $"http://{serverName}",
            new GrpcChannelOptions
            {
                HttpHandler = handler,
                DisposeHttpClient = true,
                MaxReceiveMessageSize = RpcClientOptions.MaxReceiveSize,
                MaxSendMessageSize = _options.MaxSendSize,
                MaxRetryAttempts = 1,
            }
        );
        return new Connection(channel, handler);
    }

    private sealed class Connection(GrpcChannel channel, RenewingHandler handler) : IRpcConnection
    {
        public CallInvoker Invoker { get; } = channel.CreateCallInvoker().Intercept(new WriteErrorInterceptor(), new CallTracing());

        public int Generation => handler.Generation;

        public ValueTask DisposeAsync()
        {
            channel.Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
