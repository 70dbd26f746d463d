// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Swarm.EngineApi.Standalone.Containers;
using Swarm.EngineApi.Standalone.Engines;
using Swarm.EngineApi.Standalone.Images;
using Swarm.EngineApi.Standalone.Objects;
using Swarm.EngineApi.Standalone.Systems;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Adds the endpoints of several Docker Engines to a web application.</summary>
public static class StandaloneSwarmEndpointExtensions
{
    /// <summary>
    /// Adds the endpoints of Docker's Engine API for several engines that look like one. They accept all paths for which the application
    /// has no other endpoint. Each client can run any program as root on all engines, so allow only clients that may do this.
    /// </summary>
    /// <param name="endpoints">The web application.</param>
    /// <returns>Adds conventions to all endpoints of the API, for example <c>RequireAuthorization()</c>.</returns>
    /// <exception cref="InvalidOperationException">The call of <c>services.AddStandaloneSwarm()</c> is missing.</exception>
    public static IEndpointConventionBuilder MapStandaloneSwarm(this IEndpointRouteBuilder endpoints)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        if (endpoints.ServiceProvider.GetService<IServiceProviderIsService>()?.IsService(typeof(StandaloneCluster)) == false)
        {
            throw new InvalidOperationException("The services of the engines are missing. First call services.AddStandaloneSwarm().");
        }

        RouteGroupBuilder group = endpoints.MapGroup("");
        StandaloneContainerRoutes.Map(new(group));
        StandaloneImageRoutes.Map(new(group));
        StandaloneNetworkRoutes.Map(new(group));
        StandaloneVolumeRoutes.Map(new(group));
        StandaloneSystemRoutes.Map(new(group));
        return group;
    }
}
