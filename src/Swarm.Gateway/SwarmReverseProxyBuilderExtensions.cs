// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Swarm.Core;
using Swarm.Gateway.Proxying;
using Swarm.Gateway.Publishing;
using Swarm.ServiceDiscovery;
using Yarp.ReverseProxy.Configuration;
using Yarp.ReverseProxy.Health;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Publishes the services of a cluster through YARP.</summary>
public static class SwarmReverseProxyBuilderExtensions
{
    /// <summary>
    /// Publishes all services that have <see cref="GatewayLabels"/>. Also call <c>app.MapReverseProxy()</c>. You can combine it with
    /// other sources, for example <c>LoadFromConfig</c>.
    /// </summary>
    /// <param name="builder">The builder from <c>AddReverseProxy</c>.</param>
    /// <param name="configure">Sets the options of the connection to the cluster. Default: no changes.</param>
    /// <remarks>
    /// The connection to the cluster is the same as for <see cref="SwarmEndpointsServiceCollectionExtensions.AddSwarmEndpoints"/>.
    /// Endpoints of the program have priority over published services, but fallback endpoints do not.
    /// </remarks>
    public static IReverseProxyBuilder LoadFromSwarm(this IReverseProxyBuilder builder, Action<SwarmEndpointsOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        IServiceCollection services = builder.Services;
        services.AddSwarmEndpoints(configure);
        if (services.All(static s => s.ServiceType != typeof(GatewayConfigProvider)))
        {
            services.TryAddSingleton(TimeProvider.System);
            services.AddSingleton<GatewayConfigProvider>();
            services.AddSingleton<IProxyConfigProvider>(static s => s.GetRequiredService<GatewayConfigProvider>());
            services.TryAddEnumerable(ServiceDescriptor.Singleton<MatcherPolicy, GatewayMatcherPolicy>());
            services.TryAddEnumerable(ServiceDescriptor.Singleton<IPassiveHealthCheckPolicy, ConnectionFailurePolicy>());
        }

        return builder;
    }
}
