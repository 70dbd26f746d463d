// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Swarm.Client;
using Swarm.EngineApi;
using Swarm.EngineApi.Clusters;
using Swarm.EngineApi.Events;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Networks;
using Swarm.EngineApi.Nodes;
using Swarm.Runtime.Docker;
using Swarm.Runtime.Docker.Internal;
using Yarp.ReverseProxy.Forwarder;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds the Docker Engine API to an application, for a cluster or for multiple standalone engines.</summary>
public static partial class DockerEngineApiServiceCollectionExtensions
{
    /// <summary>
    /// Registers the Docker Engine API services. Use it with <c>AddSwarmNode</c> and <c>app.MapDockerEngineApi()</c>. The web server's Unix
    /// sockets are restricted to the process owner and <see cref="DockerEngineApiOptions.SocketGroup"/>.
    /// </summary>
    /// <param name="services">The service collection.</param>
    /// <param name="configure">An optional callback that configures the API.</param>
    public static IServiceCollection AddDockerEngineApi(this IServiceCollection services, Action<DockerEngineApiOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (services.All(static s => s.ServiceType != typeof(ClusterAccess)))
        {
            services.AddApiServer();
            services
                .AddOptions<DockerEngineApiOptions>()
                .Validate(
                    static o => o.Engine is null || DockerEngineConnector.IsSupported(o.Engine),
                    "DockerEngineApiOptions.Engine must be unix:///path, tcp://host:port, http://host:port or https://host:port"
                );
            services.AddSingleton<ClusterAccess>();
            services.AddSingleton<ClusterMembership>();
            services.AddSingleton<NodeList>();
            services.AddSingleton<NodeSpecCache>();
            services.TryAddSingleton(static _ => new ImageResolver());
            services.AddSingleton<ClusterEvents>();
            services.AddHostedService(static s => s.GetRequiredService<ClusterEvents>());
            services.AddSingleton<ContainerSockets>();
            services.AddHostedService(static s => s.GetRequiredService<ContainerSockets>());
            services.TryAddSingleton<INodeEngine>(CreateEngine);
        }

        if (configure is not null)
        {
            services.Configure(configure);
        }

        return services;
    }

    private static INodeEngine CreateEngine(IServiceProvider services) =>
        services.GetRequiredService<IOptions<DockerEngineApiOptions>>().Value.Engine is { } address
            ? new DockerEngine(
                new DockerEngineConnector(new DockerExecutorOptions { Endpoint = address }),
                services.GetRequiredService<IHttpForwarder>(),
                services.GetRequiredService<TimeProvider>()
            )
            : new NoEngine(NoEngine.NotConfigured);
}
