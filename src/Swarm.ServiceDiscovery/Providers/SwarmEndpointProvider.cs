// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.Extensions.ServiceDiscovery;

namespace Swarm.ServiceDiscovery.Providers;

/// <summary>Provides the endpoints for one service.</summary>
/// <param name="cluster">The endpoint source.</param>
/// <param name="query">The service and its port.</param>
/// <param name="selectsScheme">Whether the caller allows multiple schemes, in which case each endpoint must specify one.</param>
internal sealed class SwarmEndpointProvider(ISwarmEndpoints cluster, EndpointQuery query, bool selectsScheme)
    : IServiceEndpointProvider,
        IHostNameFeature
{
    private const int DefaultPort = -1;

    /// <summary>Gets the host name to send in requests, as if the service had been resolved through DNS.</summary>
    public string HostName => query.Service;

    public async ValueTask PopulateAsync(IServiceEndpointBuilder endpoints, CancellationToken cancellationToken)
    {
        // Earlier providers, such as application configuration, take precedence.
        if (endpoints.Endpoints.Count > 0)
        {
            return;
        }

        SwarmEndpointList found = await cluster.FindAsync(query, cancellationToken);

        // Add the token even if there are no endpoints, so that the next provider is used only until some appear.
        endpoints.AddChangeToken(found.ChangeToken);
        foreach (SwarmEndpoint endpoint in found.Endpoints)
        {
            if (Create(endpoint) is { } result)
            {
                result.Features.Set<IHostNameFeature>(this);
                endpoints.Endpoints.Add(result);
            }
        }
    }

    public ValueTask DisposeAsync() => default;

    /// <summary>Returns the provider name shown in service discovery logs.</summary>
    /// <returns>The name.</returns>
    public override string ToString() => "Swarm";

    private ServiceEndpoint? Create(SwarmEndpoint endpoint)
    {
        if (!selectsScheme)
        {
            return ServiceEndpoint.Create(
                IPAddress.TryParse(endpoint.Host, out IPAddress? address)
                    ? new IPEndPoint(address, endpoint.Port)
                    : new DnsEndPoint(endpoint.Host, endpoint.Port)
            );
        }

        string? scheme = query.Schemes.FirstOrDefault(s => (s == Uri.UriSchemeHttps) == endpoint.IsHttps);
        if (scheme is null)
        {
            return null;
        }

        var uri = new UriBuilder(scheme, endpoint.Host, endpoint.Port > 0 ? endpoint.Port : DefaultPort);
        return ServiceEndpoint.TryParse(uri.Uri.AbsoluteUri, out ServiceEndpoint? parsed) ? parsed : null;
    }
}
