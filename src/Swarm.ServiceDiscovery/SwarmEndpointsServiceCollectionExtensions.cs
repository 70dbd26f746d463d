// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.ServiceDiscovery;
using Swarm.Client;
using Swarm.Core;
using Swarm.ServiceDiscovery;
using Swarm.ServiceDiscovery.Providers;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods for discovering cluster services.</summary>
public static class SwarmEndpointsServiceCollectionExtensions
{
    /// <summary>
    /// Registers <see cref="ISwarmEndpoints"/> and a service discovery provider that resolves service names, such as <c>http://web</c>, to
    /// their tasks. URIs returned by <c>IKeySet.GetUri</c> are also resolved. Call this method after <c>AddServiceDiscovery</c>.
    /// </summary>
    /// <param name="services">The service collection.</param>
    /// <param name="configure">An optional callback that configures the options.</param>
    /// <remarks>
    /// Connects to the cluster using <see cref="SwarmEndpointsOptions.ClientFile"/> or a registered <see cref="SwarmClient"/>, such as the
    /// one added by <c>AddSwarmNode</c>. If neither is available, a <see cref="SwarmException"/> is thrown on first use.
    /// </remarks>
    public static IServiceCollection AddSwarmEndpoints(this IServiceCollection services, Action<SwarmEndpointsOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.AddOptions<SwarmEndpointsOptions>().PostConfigure(static options => options.Validate()).ValidateOnStart();
        services.TryAddSingleton<ISwarmEndpoints>(Create);
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IServiceEndpointProviderFactory, SwarmEndpointProviderFactory>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IHttpMessageHandlerBuilderFilter, RefusedConnectionFilter>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IHttpMessageHandlerBuilderFilter, KeyOwnerFilter>());
        if (configure is not null)
        {
            services.Configure(configure);
        }

        return services;
    }

    private static SwarmEndpoints Create(IServiceProvider services)
    {
        SwarmEndpointsOptions options = services.GetRequiredService<IOptions<SwarmEndpointsOptions>>().Value;
        TimeProvider? time = services.GetService<TimeProvider>();
        SwarmClient? own = options.ClientFile is { Length: > 0 } file ? SwarmClient.FromFile(file, time) : null;
        SwarmClient client = own
            ?? services.GetService<SwarmClient>()
            ?? throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                "service discovery has no connection to a cluster. Set SwarmEndpointsOptions.ClientFile, or register a SwarmClient"
            );
        return new SwarmEndpoints(client, options, time, services.GetService<ILogger<SwarmEndpoints>>()) { OwnedClient = own };
    }
}
