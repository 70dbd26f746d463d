// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Http;
using Swarm.Core.Internal;

namespace Swarm.ServiceDiscovery.Providers;

/// <summary>Retries an <see cref="HttpClient"/> request on another of the service's tasks when a connection is refused.</summary>
/// <remarks>
/// Covers the second or two that managers take to notice a killed task. A request is retried only if every attempt so far was refused, so
/// this is safe for any HTTP method. Requests to hosts that cannot be services are left alone.
/// </remarks>
internal sealed class RefusedConnectionFilter(IServiceProvider services) : IHttpMessageHandlerBuilderFilter
{
    // Concurrent requests share the round-robin rotation, so a retry can land on the same endpoint again.
    private const int MaxAttempts = 16;

    private static readonly HttpRequestOptionsKey<Attempts> AttemptsKey = new("Swarm.Attempts");

    public Action<HttpMessageHandlerBuilder> Configure(Action<HttpMessageHandlerBuilder> next) =>
        builder =>
        {
            next(builder);

            // Run before the service discovery handler, so that it picks an endpoint for each attempt.
            builder.AdditionalHandlers.Insert(0, new Handler(services));
            builder.AdditionalHandlers.Add(new AttemptCounter());
        };

    // SocketsHttpHandler throws an unwrapped SocketException if a new connection is reset immediately.
    private static bool IsRefusal(Exception error) =>
        error switch
        {
            HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError, InnerException: SocketException cause } =>
                cause.SocketErrorCode == SocketError.ConnectionRefused,
            SocketException reset => reset.SocketErrorCode == SocketError.NotConnected,
            _ => false,
        };

    // Thread-safe, because a hedging handler sends copies of a request at the same time.
    private sealed class Attempts
    {
        private int _started;
        private int _refused;

        public bool WereAllRefused => Volatile.Read(ref _refused) is > 0 and var refused && refused == Volatile.Read(ref _started);

        public void AddStarted() => Interlocked.Increment(ref _started);

        public void AddRefused() => Interlocked.Increment(ref _refused);
    }

    // Only the last handler sees redirects, and the retries of the application's own handlers.
    private sealed class AttemptCounter : DelegatingHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            request.Options.TryGetValue(AttemptsKey, out Attempts? attempts)
                ? CountAsync(request, attempts, cancellationToken)
                : base.SendAsync(request, cancellationToken);

        private async Task<HttpResponseMessage> CountAsync(HttpRequestMessage request, Attempts attempts, CancellationToken stop)
        {
            SendOnceHandler.PreventResend(request);
            Uri? target = request.RequestUri;
            attempts.AddStarted();
            try
            {
                return await base.SendAsync(request, stop);
            }
            catch (Exception e) when (IsRefusal(e) && ReferenceEquals(request.RequestUri, target))
            {
                // Another URI would mean that a task has handled the request, and redirected it.
                attempts.AddRefused();
                throw;
            }
        }
    }

    private sealed class Handler(IServiceProvider services) : DelegatingHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            // The host is NAME or _PORT.NAME.
            string host = request.RequestUri?.Host ?? "";
            EndpointQuery query = host.Split('.') is [var port, var name] && port.StartsWith('_') ? new(name, port[1..]) : new(host);
            return SwarmEndpointProviderFactory.CanBeService(query.Service)
                ? SendUntilAcceptedAsync(request, query, cancellationToken)
                : base.SendAsync(request, cancellationToken);
        }

        private async Task<HttpResponseMessage> SendUntilAcceptedAsync(
            HttpRequestMessage request,
            EndpointQuery query,
            CancellationToken cancellationToken
        )
        {
            var attempts = new Attempts();
            request.Options.Set(AttemptsKey, attempts);

            // One of the application's handlers may send a copy of the request, without its options.
            SendOnceHandler.PreventResend(request);
            for (int attempt = 1; ; attempt++)
            {
                try
                {
                    return await base.SendAsync(request, cancellationToken);
                }
                catch (Exception e) when (IsRefusal(e) && attempt < MaxAttempts && attempts.WereAllRefused)
                {
                    SwarmEndpointList found = await services.GetRequiredService<ISwarmEndpoints>().FindAsync(query, cancellationToken);
                    if (found.Endpoints.Count <= 1)
                    {
                        throw;
                    }
                }
            }
        }
    }
}
