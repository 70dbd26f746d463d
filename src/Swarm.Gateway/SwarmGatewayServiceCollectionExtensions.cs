// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
using System.Net;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Gateway;
using Swarm.Gateway.Serving;
using Swarm.ServiceDiscovery;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods for adding an HTTPS gateway to a node.</summary>
public static class SwarmGatewayServiceCollectionExtensions
{
    /// <summary>
    /// Adds a gateway that publishes all services with <see cref="GatewayLabels"/>, using the cluster's certificates and a dedicated web
    /// server. Requires <c>AddSwarmNode</c>. A worker node also needs the <c>swarm.gateway=true</c> label.
    /// </summary>
    /// <param name="services">The service collection.</param>
    /// <param name="configure">
    /// An optional delegate that configures the gateway. By default, it listens on ports 80 and 443 on all interfaces.
    /// </param>
    /// <remarks>
    /// <para>
    /// Host startup fails with a <see cref="SwarmException"/> if an address is in use. Repeated calls configure the same gateway.
    /// </para>
    /// <para>
    /// Forwarded requests and redirects preserve the path and query string. A task that refuses a connection returns to rotation after a
    /// successful connection probe. For autoscaling, each in-flight request counts as a connection.
    /// </para>
    /// <para>
    /// Routes and certificates are cached in the <c>gateway</c> file in the state directory, encrypted with the node's key. A worker that
    /// loses its label deletes the file, but keeps the keys in memory until it stops.
    /// </para>
    /// <para>If systemd holds the ports, they also stay open after a crash, and connections wait until a new process starts or the unit is
    /// stopped. Meanwhile, other gateways use the replicas on other nodes.</para>
    /// <para>A request that exceeds its service's inactivity timeout gets status 504 if the response has not started. The 503 page of a
    /// service without tasks refreshes itself. The labels of other proxies are ignored. Behind a proxy that is not trusted, tasks see that
    /// proxy's address instead of the client's.</para>
    /// <para>For a process that does not report its port, set <c>swarm.gateway.port</c> to the port number. If the latest version of a
    /// certificate's secret is unusable, a valid earlier version stays in use and cannot be removed.</para>
    /// </remarks>
    /// <exception cref="SwarmException">InvalidArgument: an option is out of range.</exception>
    public static IServiceCollection AddSwarmGateway(this IServiceCollection services, Action<SwarmGatewayOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        services
            .AddOptions<SwarmGatewayOptions>()
            .Configure(configure ?? (static _ => { }))
            .PostConfigure(static options => options.Validate())
            .ValidateOnStart();
        if (services.All(static s => s.ServiceType != typeof(GatewayTraffic)))
        {
            services.AddSingleton(static s => new GatewayTraffic(s.GetService<TimeProvider>() ?? TimeProvider.System));
            services.AddSingleton<ITrafficSource>(static s => s.GetRequiredService<GatewayTraffic>());
            services.AddHostedService(s => new GatewayServer(
                s.GetRequiredService<IOptions<SwarmGatewayOptions>>().Value,
                s.GetService<SwarmClient>()
                    ?? throw new SwarmException(
                        SwarmErrorCode.InvalidArgument,
                        "the gateway must run on a cluster node. Call AddSwarmNode as well"
                    ),
                s.GetService<ISwarmEndpoints>(),
                s.GetRequiredService<GatewayTraffic>(),
                s.GetService<ISocketStore>(),
                s.GetService<Func<GatewayStorage?>>()?.Invoke(),
                s.GetService<TimeProvider>() ?? TimeProvider.System,
                s.GetRequiredService<ILoggerFactory>(),
                s.GetService<IMeterFactory>()
            ));
        }

        return services;
    }

    /// <summary>
    /// Keeps the gateway's listening sockets in systemd's file descriptor store, so that connections queue up during a restart instead of
    /// being refused. Does nothing outside systemd.
    /// </summary>
    /// <remarks>
    /// The unit must set <c>FileDescriptorStoreMax</c>. Call this once, before starting any child process: it immediately adopts the stored
    /// sockets for <paramref name="addresses"/> and closes the rest. If the gateway is disabled, pass an empty list to release its ports.
    /// </remarks>
    public static IServiceCollection AddSwarmGatewaySystemdSockets(
        this IServiceCollection services,
        IReadOnlyCollection<IPEndPoint> addresses
    )
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(addresses);
        if (OperatingSystem.IsLinux() && SystemdSocketStore.Open(addresses) is { } sockets)
        {
            services.AddSingleton<ISocketStore>(sockets);
        }

        return services;
    }
}
