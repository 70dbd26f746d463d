// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Swarm.EngineApi.Forwarding;

namespace Swarm.EngineApi.Http;

/// <summary>Registers the services needed by any web server that hosts the Docker Engine API.</summary>
internal static class ApiServerServices
{
    /// <summary>Adds the services unless they are already registered.</summary>
    public static void AddApiServer(this IServiceCollection services)
    {
        if (services.Any(static s => s.ImplementationType == typeof(ClientTransport)))
        {
            return;
        }

        services
            .AddOptions<DockerEngineApiOptions>()
            .Validate(static o => o.MaxBodyBytes > 0, "DockerEngineApiOptions.MaxBodyBytes must be at least 1")
            .ValidateOnStart();
        services.Configure<RouteOptions>(static o => o.SetParameterPolicy<ApiVersionConstraint>(ApiVersionConstraint.Name));
        services
            .AddOptions<SocketTransportOptions>()
            .Configure<IOptions<DockerEngineApiOptions>>(
                static (transport, options) =>
                {
                    Func<EndPoint, Socket> bind = transport.CreateBoundListenSocket;
                    transport.CreateBoundListenSocket = endPoint =>
                        endPoint is UnixDomainSocketEndPoint path
                            ? RestrictedUnixSocket.Bind(path, options.Value.SocketGroup)
                            : bind(endPoint);
                }
            );
        services.TryAddSingleton(TimeProvider.System);
        services.AddHttpForwarder();

        // Kestrel uses the last registered factory that can bind an endpoint.
        services.AddSingleton<IConnectionListenerFactory, ClientTransport>();
    }
}
