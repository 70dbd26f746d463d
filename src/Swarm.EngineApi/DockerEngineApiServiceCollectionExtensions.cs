// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Swarm.Client;
using Swarm.EngineApi;
using Swarm.EngineApi.Clusters;
using Swarm.EngineApi.Events;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Nodes;
using Swarm.Runtime.Docker;
using Swarm.Runtime.Docker.Internal;
using Yarp.ReverseProxy.Forwarder;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds Docker's Engine API to an application.</summary>
public static class DockerEngineApiServiceCollectionExtensions
{
    /// <summary>
    /// Adds the services of Docker's Engine API. Also call <c>AddSwarmNode</c>, and <c>app.MapDockerEngineApi()</c>. Only the owner of the
    /// process and the <see cref="DockerEngineApiOptions.SocketGroup"/> can connect to the unix sockets of the web server.
    /// </summary>
    /// <param name="services">The services of the application.</param>
    /// <param name="configure">Sets the options. Default: no changes.</param>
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
            services.AddSingleton<ReadNodeSpecs>();
            services.TryAddSingleton(static _ => new ImageResolver());
            services.AddSingleton<ClusterEvents>();
            services.AddHostedService(static s => s.GetRequiredService<ClusterEvents>());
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
