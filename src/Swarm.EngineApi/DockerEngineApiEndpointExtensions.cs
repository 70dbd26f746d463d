// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Swarm.EngineApi;
using Swarm.EngineApi.Http;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Adds the endpoints of Docker's Engine API to a web application.</summary>
public static class DockerEngineApiEndpointExtensions
{
    /// <summary>
    /// Adds the endpoints of Docker's Engine API. They accept all paths for which the application has no other endpoint. Each client can
    /// run any program as root, so allow only clients that may do this.
    /// </summary>
    /// <param name="endpoints">The web application.</param>
    /// <returns>Adds conventions to all endpoints of the API, for example <c>RequireAuthorization()</c>.</returns>
    /// <exception cref="InvalidOperationException">The call of <c>services.AddDockerEngineApi()</c> is missing.</exception>
    public static IEndpointConventionBuilder MapDockerEngineApi(this IEndpointRouteBuilder endpoints)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        if (endpoints.ServiceProvider.GetService<IServiceProviderIsService>()?.IsService(typeof(ClusterAccess)) == false)
        {
            throw new InvalidOperationException("The services of the API are missing. First call services.AddDockerEngineApi().");
        }

        RouteGroupBuilder group = endpoints.MapGroup("");
        EngineRoutes.Map(new RouteGroup(group));
        return group;
    }
}
