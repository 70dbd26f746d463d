// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.Extensions.Logging;
using Swarm.Client;
using Swarm.Core;
using Swarm.ServiceDiscovery;
using Swarm.Yarp.Serving;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds a gateway with HTTPS to a node.</summary>
public static class SwarmGatewayServiceCollectionExtensions
{
    /// <summary>
    /// Publishes all services that have <see cref="GatewayLabels"/>, with the certificates of the cluster. The gateway has its own web server.
    /// The program must also call <c>AddSwarmNode</c>. A worker needs the label <c>swarm.gateway=true</c>.
    /// </summary>
    /// <param name="services">The services of the program.</param>
    /// <param name="http">The address for HTTP. Default: port 80 of all addresses.</param>
    /// <param name="https">The address for HTTPS. Default: port 443 of all addresses.</param>
    /// <returns>The services.</returns>
    /// <remarks>The start of the host throws a <see cref="SwarmException"/> if an address is in use. Only the first call has an effect.</remarks>
    public static IServiceCollection AddSwarmGateway(this IServiceCollection services, IPEndPoint? http = null, IPEndPoint? https = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (services.All(static s => s.ServiceType != typeof(GatewayTraffic)))
        {
            services.AddSingleton(static s => new GatewayTraffic(s.GetService<TimeProvider>() ?? TimeProvider.System));
            services.AddSingleton<ITrafficSource>(static s => s.GetRequiredService<GatewayTraffic>());
            services.AddHostedService(s => new GatewayServer(
                http ?? new IPEndPoint(IPAddress.IPv6Any, 80),
                https ?? new IPEndPoint(IPAddress.IPv6Any, 443),
                s.GetService<SwarmClient>()
                    ?? throw new SwarmException(
                        SwarmErrorCode.InvalidArgument,
                        "a gateway must run in a node of the cluster. Also call AddSwarmNode"
                    ),
                s.GetService<ISwarmEndpoints>(),
                s.GetRequiredService<GatewayTraffic>(),
                s.GetService<TimeProvider>() ?? TimeProvider.System,
                s.GetRequiredService<ILoggerFactory>()
            ));
        }

        return services;
    }
}
