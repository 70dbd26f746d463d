// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Swarm.Client;
using Swarm.Core;
using Swarm.Gateway.Proxying;
using Swarm.Gateway.Publishing;
using Swarm.ServiceDiscovery;
using Yarp.ReverseProxy.Configuration;
using Yarp.ReverseProxy.Forwarder;
using Yarp.ReverseProxy.Health;
using Yarp.ReverseProxy.Transforms.Builder;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods for publishing cluster services through YARP.</summary>
public static class SwarmReverseProxyBuilderExtensions
{
    /// <summary>
    /// Publishes all services with <see cref="GatewayLabels"/>. Requires <c>app.MapReverseProxy()</c>, and can be combined with other
    /// configuration sources such as <c>LoadFromConfig</c>.
    /// </summary>
    /// <param name="builder">The builder from <c>AddReverseProxy</c>.</param>
    /// <param name="configure">An optional delegate that configures the cluster connection.</param>
    /// <remarks>
    /// Connects to the cluster in the same way as <see cref="SwarmEndpointsServiceCollectionExtensions.AddSwarmEndpoints"/>. Application
    /// endpoints, other than fallback endpoints, take precedence over published services. Published services have their own HTTP clients,
    /// so call <c>ConfigureHttpClient</c>, which applies to your other clusters, before this method.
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
            services.TryAddEnumerable(ServiceDescriptor.Singleton<ITransformProvider, SendOnceTransform>());
            services.AddSingleton(CreateTunnelDialer);
            services.AddSingleton(CreateDialer);
            ServiceDescriptor? others = services.LastOrDefault(static s =>
                s.ServiceType == typeof(IForwarderHttpClientFactory) && !s.IsKeyedService
            );
            services.AddSingleton<IForwarderHttpClientFactory>(s => new BackendClientFactory(
                s.GetRequiredService<BackendDialer>(),
                CreateFactory(s, others)
            ));
        }

        return builder;
    }

    private static TunnelDialer CreateTunnelDialer(IServiceProvider services)
    {
        SwarmClient? client = (services.GetRequiredService<ISwarmEndpoints>() as SwarmEndpoints)?.Client
            ?? services.GetService<SwarmClient>();
        return new TunnelDialer(client, services.GetRequiredService<TimeProvider>(), services.GetRequiredService<ILogger<TunnelDialer>>());
    }

    private static BackendDialer CreateDialer(IServiceProvider services)
    {
        GatewayConfigProvider routes = services.GetRequiredService<GatewayConfigProvider>();
        var dialer = new BackendDialer(
            routes.FindBackend,
            services.GetRequiredService<TunnelDialer>(),
            services.GetRequiredService<TimeProvider>()
        );
        routes.BackendsChanged += dialer.Prepare;
        return dialer;
    }

    private static IForwarderHttpClientFactory? CreateFactory(IServiceProvider services, ServiceDescriptor? registered)
    {
        object? factory = registered?.ImplementationType is { } type
            ? ActivatorUtilities.CreateInstance(services, type)
            : registered?.ImplementationInstance ?? registered?.ImplementationFactory?.Invoke(services);
        return factory as IForwarderHttpClientFactory;
    }
}
