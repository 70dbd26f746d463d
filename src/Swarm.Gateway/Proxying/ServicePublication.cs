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

    /// <summary>Gets the YARP configuration, or null before the first call to <see cref="RefreshAsync"/>.</summary>
    public ClusterConfig? Cluster { get; private set; }

    /// <summary>Captures the service and its endpoints. <see cref="RefreshAsync"/> must be called first.</summary>
    public SavedRoute Save() => new(route.Service, _found!.Endpoints, _found.IsBalanced);

    /// <summary>Reloads the endpoints if they have changed.</summary>
    /// <param name="endpoints">The endpoint resolver.</param>
    /// <param name="observe">A callback that receives the new change token.</param>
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
            PreferTasks = service.IsSticky,
            IsGateway = true,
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
