// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Http;

namespace Swarm.ServiceDiscovery.Providers;

/// <summary>Retries an <see cref="HttpClient"/> request on another of the service's tasks when a connection is refused.</summary>
/// <remarks>
/// Covers the second or two that managers take to notice a killed task. The request was never sent, so retrying is safe for any HTTP
/// method.
/// </remarks>
internal sealed class RefusedConnectionFilter(IServiceProvider services) : IHttpMessageHandlerBuilderFilter
{
    // Concurrent requests share the round-robin rotation, so a retry can land on the same endpoint again.
    private const int MaxAttempts = 16;

    private static readonly HttpRequestOptionsKey<bool> Redirected = new("Swarm.Redirected");

    public Action<HttpMessageHandlerBuilder> Configure(Action<HttpMessageHandlerBuilder> next) =>
        builder =>
        {
            next(builder);

            // Run before the service discovery handler, so that it picks an endpoint for each attempt.
            builder.AdditionalHandlers.Insert(0, new Handler(services));
            builder.AdditionalHandlers.Add(new RedirectDetector());
        };

    // The service discovery handler restores the request URI, so only a handler after it can detect a redirect.
    private sealed class RedirectDetector : DelegatingHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Uri? target = request.RequestUri;
            try
            {
                return await base.SendAsync(request, cancellationToken);
            }
            catch (Exception) when (!ReferenceEquals(request.RequestUri, target))
            {
                request.Options.Set(Redirected, true);
                throw;
            }
        }
    }

    private sealed class Handler(IServiceProvider services) : DelegatingHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            for (int attempt = 1; ; attempt++)
            {
                try
                {
                    return await base.SendAsync(request, cancellationToken);
                }
                catch (Exception e) when (IsRefusal(e) && attempt < MaxAttempts && !request.Options.TryGetValue(Redirected, out _))
                {
                    // Redirected requests are excluded above, because a task has already handled them.
                    if (!await HasSeveralEndpointsAsync(request.RequestUri?.Host ?? "", cancellationToken))
                    {
                        throw;
                    }
                }
            }
        }

        // SocketsHttpHandler throws an unwrapped SocketException if a new connection is reset immediately.
        private static bool IsRefusal(Exception error) =>
            error switch
            {
                HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError, InnerException: SocketException cause } =>
                    cause.SocketErrorCode == SocketError.ConnectionRefused,
                SocketException reset => reset.SocketErrorCode == SocketError.NotConnected,
                _ => false,
            };

        // The host is NAME or _PORT.NAME.
        private async Task<bool> HasSeveralEndpointsAsync(string host, CancellationToken cancellationToken)
        {
            EndpointQuery query = host.Split('.') is [['_', .. string port], string name] ? new(name, port) : new(host);
            return SwarmEndpointProviderFactory.CanBeService(query.Service)
                && (await services.GetRequiredService<ISwarmEndpoints>().FindAsync(query, cancellationToken)).Endpoints.Count > 1;
        }
    }
}
