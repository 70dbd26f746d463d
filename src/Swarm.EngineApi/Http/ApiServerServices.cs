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

/// <summary>The services that each web server with Docker's Engine API needs.</summary>
internal static class ApiServerServices
{
    /// <summary>Adds the services once.</summary>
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
                        endPoint is UnixDomainSocketEndPoint path ? GuardedSocket.Bind(path, options.Value.SocketGroup) : bind(endPoint);
                }
            );
        services.TryAddSingleton(TimeProvider.System);
        services.AddHttpForwarder();

        // The web server uses the last factory that supports an address.
        services.AddSingleton<IConnectionListenerFactory, ClientTransport>();
    }
}
