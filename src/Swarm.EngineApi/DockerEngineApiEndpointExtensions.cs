// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Dashboard.Http;
using Swarm.EngineApi;
using Swarm.EngineApi.Clusters;
using Swarm.EngineApi.Events;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Images;
using Swarm.EngineApi.Logs;
using Swarm.EngineApi.Networks;
using Swarm.EngineApi.Nodes;
using Swarm.EngineApi.Secrets;
using Swarm.EngineApi.Services;
using Swarm.EngineApi.Systems;
using Swarm.EngineApi.Tasks;
using Swarm.EngineApi.Volumes;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Maps the Docker Engine API, for a cluster or for multiple standalone engines.</summary>
public static partial class DockerEngineApiEndpointExtensions
{
    /// <summary>
    /// Maps the Docker Engine API, including a catch-all for paths that the application does not handle. Any client can run arbitrary code
    /// as root, so requests over TCP, even from this machine, get 403 unless they have a client certificate, or you call
    /// <c>RequireAuthorization</c> or <c>AllowAnonymous</c>.
    /// </summary>
    /// <param name="endpoints">The web application.</param>
    /// <returns>A builder for applying conventions, such as <c>RequireAuthorization()</c>, to all API endpoints.</returns>
    /// <exception cref="InvalidOperationException"><c>services.AddDockerEngineApi()</c> has not been called.</exception>
    public static IEndpointConventionBuilder MapDockerEngineApi(this IEndpointRouteBuilder endpoints)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        if (endpoints.ServiceProvider.GetService<IServiceProviderIsService>()?.IsService(typeof(ClusterAccess)) == false)
        {
            throw new InvalidOperationException("Unable to find the required services. Call services.AddDockerEngineApi() first.");
        }

        RouteGroupBuilder group = endpoints.MapGroup("");
        SystemRoutes.Map(new(group));
        ClusterRoutes.Map(new(group));
        NodeRoutes.Map(new(group));
        ServiceRoutes.Map(new(group));
        TaskRoutes.Map(new(group));
        NetworkRoutes.Map(new(group));
        ConnectionRoutes.Map(new(group));
        VolumeRoutes.Map(new(group));
        DistributionRoutes.Map(new(group));
        LogRoutes.Map(new(group));
        EventRoutes.Map(new(group));
        SecretRoutes.Map<SecretRoutes>(new(group), "/secrets");
        ConfigRoutes.Map<ConfigRoutes>(new(group), "/configs");
        ForwardedRoutes.Map(new(group));
        return group;
    }

    /// <summary>
    /// Detects a browser request made on behalf of another site, whether cross-origin or through DNS rebinding. The Engine API rejects
    /// these; use this method to give other unauthenticated endpoints, such as metrics, the same protection.
    /// </summary>
    /// <remarks>
    /// Always false for authenticated users and Unix sockets, so it does not replace antiforgery tokens where cookies are used.
    /// </remarks>
    public static bool IsCrossSiteRequest(this HttpContext http)
    {
        ArgumentNullException.ThrowIfNull(http);
        return SiteCheck.IsCrossSiteRequest(http);
    }
}
