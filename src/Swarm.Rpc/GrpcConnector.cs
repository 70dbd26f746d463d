// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;
using Swarm.Rpc.Tls;

namespace Swarm.Rpc;

/// <summary>Creates HTTP/2 connections over TLS. Thread-safe.</summary>
internal sealed class GrpcConnector : IRpcConnector
{
    private readonly RpcTrust _trust;
    private readonly RpcClientOptions _options;

    /// <summary>Creates a connector.</summary>
    /// <param name="trust">The trusted servers and this node's credentials.</param>
    /// <param name="options">The connection options, or null to use the defaults.</param>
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

        // The URI host becomes :authority, so use the server name rather than the address. The stream is already encrypted, and the scheme
        // is http because https would make the handler require ALPN, which some servers skip.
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
