// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Swarm.EngineApi.Standalone.Containers;
using Swarm.EngineApi.Standalone.Engines;
using Swarm.EngineApi.Standalone.Images;
using Swarm.EngineApi.Standalone.Objects;
using Swarm.EngineApi.Standalone.Systems;

namespace Microsoft.AspNetCore.Builder;

public static partial class DockerEngineApiEndpointExtensions
{
    /// <summary>
    /// Maps Docker Engine API endpoints that expose multiple engines as one. They handle every path that no other endpoint matches. Any
    /// client can run arbitrary code as root on every engine, so requests over TCP, even from this machine, get 403 unless they have a
    /// client certificate, or you call <c>RequireAuthorization</c> or <c>AllowAnonymous</c>.
    /// </summary>
    /// <param name="endpoints">The web application.</param>
    /// <returns>A builder for applying conventions, such as <c>RequireAuthorization()</c>, to all of the API's endpoints.</returns>
    /// <exception cref="InvalidOperationException"><c>services.AddStandaloneSwarm()</c> was not called.</exception>
    public static IEndpointConventionBuilder MapStandaloneSwarm(this IEndpointRouteBuilder endpoints)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        if (endpoints.ServiceProvider.GetService<IServiceProviderIsService>()?.IsService(typeof(StandaloneCluster)) == false)
        {
            throw new InvalidOperationException("Unable to find the required services. Call services.AddStandaloneSwarm() first.");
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
