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

/// <summary>Adds the services of a cluster to service discovery.</summary>
public static class SwarmEndpointsServiceCollectionExtensions
{
    /// <summary>
    /// Resolves names of services, for example <c>http://web</c>, to the tasks of these services. Also adds <see cref="ISwarmEndpoints"/>
    /// to the services of the program. It also resolves the addresses of <c>IKeySet.GetUri</c>. Use it after <c>AddServiceDiscovery</c>.
    /// </summary>
    /// <param name="services">The services of the program.</param>
    /// <param name="configure">Sets the options. Default: no changes.</param>
    /// <remarks>
    /// The connection to the cluster comes from <see cref="SwarmEndpointsOptions.ClientFile"/>, or from a <see cref="SwarmClient"/> in the
    /// services of the program. <c>AddSwarmNode</c> adds such a client. If there is none, the first use throws a
    /// <see cref="SwarmException"/>.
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
                "service discovery has no connection to a cluster. Set SwarmEndpointsOptions.ClientFile, or add a SwarmClient to the services"
            );
        return new SwarmEndpoints(client, options, time, services.GetService<ILogger<SwarmEndpoints>>()) { OwnedClient = own };
    }
}
