// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Primitives;
using Swarm.Core.Internal;
using Swarm.Gateway.Proxying;
using Swarm.ServiceDiscovery;
using Yarp.ReverseProxy.Configuration;

namespace Swarm.Gateway.Publishing;

/// <summary>A published service with its last known endpoints. Not thread-safe.</summary>
internal sealed class ServicePublication(GatewayRoute route)
{
    private SwarmEndpointList? _found;

    public GatewayRoute Route => route;

    /// <summary>Gets the configuration for YARP. Null before the first <see cref="RefreshAsync"/>.</summary>
    public ClusterConfig? Cluster { get; private set; }

    /// <summary>Gets the service with its endpoints. Call it after <see cref="RefreshAsync"/>.</summary>
    public SavedRoute Save() => new(route.Service, _found!.Endpoints, _found.IsBalanced);

    /// <summary>Finds the endpoints again if they have changed.</summary>
    /// <param name="endpoints">Finds the endpoints.</param>
    /// <param name="observe">Receives the token for the next change.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async ValueTask<bool> RefreshAsync(ISwarmEndpoints endpoints, Action<IChangeToken> observe, CancellationToken cancellationToken)
    {
        if (_found is { ChangeToken.HasChanged: false })
        {
            return false;
        }

        PublishedService service = route.Service;
        var query = new EndpointQuery(service.Name, service.Port)
        {
            Schemes = service.Protocol is null ? [] : [service.Protocol == Uri.UriSchemeHttps ? Uri.UriSchemeHttps : Uri.UriSchemeHttp],
            PrefersTasks = service.IsSticky,
        };
        SwarmEndpointList? before = _found;
        _found = await endpoints.FindAsync(query, cancellationToken);
        observe(_found.ChangeToken);
        if (before is not null && before.IsBalanced == _found.IsBalanced && before.Endpoints.SequenceEqual(_found.Endpoints))
        {
            return false;
        }

        Cluster = YarpClusterFactory.Create(service, _found.Endpoints, _found.IsBalanced);
        return true;
    }
}
