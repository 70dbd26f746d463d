// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Rpc.Tls;

namespace Swarm.Tests;

/// <summary>A thread-safe connection to a <see cref="PlainTransport"/> that does not authenticate the server.</summary>
internal sealed class PlainConnection : IRpcConnection
{
    private readonly Lock _lock = new();
    private readonly GrpcChannel _channel;
    private readonly RpcTrust _trust;
    private IPeerCredentials? _credentials;
    private int _generation;

    public PlainConnection(string address, RpcTrust trust)
    {
        _trust = trust;
        _credentials = trust.Current;

        // Supplying an HttpClient disables the channel's exponential backoff. Callers handle backoff themselves.
        var handler = new CertificateHandler(trust) { InnerHandler = new SocketsHttpHandler { UseProxy = false } };
        _channel = GrpcChannel.ForAddress(
            $"http://{address}",
            new GrpcChannelOptions
            {
                HttpClient = new HttpClient(handler) { Timeout = Timeout.InfiniteTimeSpan },
                DisposeHttpClient = true,
            }
        );
        Invoker = _channel.CreateCallInvoker().Intercept(new WriteErrorInterceptor());
    }

    public CallInvoker Invoker { get; }

    public int Generation
    {
        get
        {
            lock (_lock)
            {
                IPeerCredentials? current = _trust.Current;
                _generation += current == _credentials ? 0 : 1;
                _credentials = current;
                return _generation;
            }
        }
    }

    public ValueTask DisposeAsync()
    {
        _channel.Dispose();
        return ValueTask.CompletedTask;
    }

    private sealed class CertificateHandler(RpcTrust trust) : DelegatingHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            // A forwarded call still carries the original caller's headers.
            request.Headers.Remove(PlainTransport.CertificateHeader);
            if (trust.Current is { } own)
            {
                request.Headers.Add(PlainTransport.CertificateHeader, own.Pair.CertificatePem.ToBase64());
            }

            return base.SendAsync(request, cancellationToken);
        }
    }
}
