// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Http;

namespace Swarm.ServiceDiscovery.Providers;

/// <summary>Sends a request of <see cref="HttpClient"/> to the next task of a service, if a task refuses the connection.</summary>
/// <remarks>The managers need one or two seconds to notice a killed task. The request has not been sent, so this is safe for all methods.</remarks>
internal sealed class RefusedConnectionFilter(IServiceProvider services) : IHttpMessageHandlerBuilderFilter
{
    // Service discovery selects the endpoints in turn, but other requests take turns, too. So a request can get the same endpoint again.
    private const int MaxAttempts = 16;

    private static readonly HttpRequestOptionsKey<bool> Redirected = new("Swarm.Redirected");

    public Action<HttpMessageHandlerBuilder> Configure(Action<HttpMessageHandlerBuilder> next) =>
        builder =>
        {
            next(builder);

            // The handler of service discovery must come later, so that it selects an endpoint for each attempt.
            builder.AdditionalHandlers.Insert(0, new Handler(services));
            builder.AdditionalHandlers.Add(new RedirectDetector());
        };

    // The handler of service discovery restores the address of a request. So only a later handler sees a redirect.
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
                    // A task that has redirected the request has also handled it.
                    if (!await HasSeveralEndpointsAsync(request.RequestUri?.Host ?? "", cancellationToken))
                    {
                        throw;
                    }
                }
            }
        }

        // SocketsHttpHandler does not wrap the error of a new connection that is reset at once.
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
