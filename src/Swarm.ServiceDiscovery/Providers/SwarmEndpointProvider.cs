// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.Extensions.ServiceDiscovery;

namespace Swarm.ServiceDiscovery.Providers;

/// <summary>Adds the endpoints of one service.</summary>
/// <param name="cluster">Finds the endpoints.</param>
/// <param name="query">The service and its port.</param>
/// <param name="selectsScheme">Whether the caller supports several schemes, so that the endpoint must contain one of them.</param>
internal sealed class SwarmEndpointProvider(ISwarmEndpoints cluster, EndpointQuery query, bool selectsScheme)
    : IServiceEndpointProvider,
        IHostNameFeature
{
    private const int DefaultPort = -1;

    /// <summary>Gets the name that requests contain as their host, as if the caller had used DNS.</summary>
    public string HostName => query.Service;

    public async ValueTask PopulateAsync(IServiceEndpointBuilder endpoints, CancellationToken cancellationToken)
    {
        // An earlier provider has priority, for example the configuration of the program.
        if (endpoints.Endpoints.Count > 0)
        {
            return;
        }

        SwarmEndpointList found = await cluster.FindAsync(query, cancellationToken);

        // Without endpoints, the next provider is used until the token reports a change.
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

    /// <summary>Gets the name of this provider for the logs of service discovery.</summary>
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
