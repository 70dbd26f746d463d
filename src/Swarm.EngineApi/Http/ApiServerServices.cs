// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Swarm.Core;
using Swarm.EngineApi.Forwarding;
using Swarm.Hosting.Internal;
using Swarm.Unix.Internal;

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

/// <summary>
/// Creates the unix sockets of the web server, so that only the owner of the socket and one group can connect. Each client can run any
/// program as root.
/// </summary>
internal static class GuardedSocket
{
    private const string Setting = "address for the API (swarmd: --docker-api)";
    private const UnixFileMode OwnerAndGroup =
        UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.GroupWrite;

    /// <summary>Creates a socket that accepts connections. Replaces the socket of a program that has ended.</summary>
    /// <param name="endPoint">The path. Its directory is created if it does not exist.</param>
    /// <param name="group">The group that can connect. Empty: only the owner.</param>
    /// <exception cref="SwarmException">The socket cannot be created. The message says why.</exception>
    public static Socket Bind(UnixDomainSocketEndPoint endPoint, string group)
    {
        string path = endPoint.ToString()!;
        CreateDirectory(path);
        using var pathLock = ControlSocketLock.Acquire(endPoint, Setting);
        Socket socket = PrivateSocket.Bind(endPoint);
        try
        {
            if (group.Length > 0)
            {
                SetGroup(path, group);
            }

            // The lock ends here. Another program would replace a socket that does not accept connections.
            socket.Listen();
            SocketCopies.Renew(path);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private static void CreateDirectory(string path)
    {
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The next step reports the problem.
        }
    }

    private static void SetGroup(string path, string group)
    {
        if (!OperatingSystem.IsLinux() || UserGroup.Find(group) is not { } id)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"this machine has no group '{group}'. Create it, or set another --docker-api-group "
                    + "(in C#: DockerEngineApiOptions.SocketGroup)."
            );
        }

        try
        {
            UserGroup.SetGroup(path, id);
            File.SetUnixFileMode(path, OwnerAndGroup);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{e.Message.TrimEnd('.')}. Run this program as root, or set a group to which this user belongs.",
                e
            );
        }
    }
}
