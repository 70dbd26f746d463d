// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api.Ext;
using Swarm.Core.Internal;

namespace Swarm.Agent.Networking;

/// <summary>
/// Lets users' containers find the names of the cluster. Their DNS server is part of the engine, and only knows containers of this engine.
/// Engines before version 28 send all other queries to the DNS servers of the machine, from inside the container. The container gets routes to
/// these servers through the balancer of its network, which responds itself. Later engines send these queries from the machine. But they
/// create the namespace of the container first. So the node can put its own DNS server there, in front of that of the engine
/// (<see cref="Swarm.Agent.Networking.ContainerEndpoint.HasDnsServer"/>).
/// </summary>
internal static class EngineDns
{
    // If the machine uses systemd-resolved, the first file only contains a loopback address. Engines then read the second file.
    private static readonly string[] Files = [ResolverSettings.MachineFile, "/run/systemd/resolve/resolv.conf"];

    /// <summary>
    /// Gets the DNS servers of containers. A server on the machine itself is not in the list, because the engine does not query it from
    /// inside the container.
    /// </summary>
    public static IReadOnlyList<IPAddress> Read() =>
        [
            .. Files
                .SelectMany(ReadFile)
                .Select(static s => s.Address)
                .Where(static a => !IPAddress.IsLoopback(a) && !a.IsIPv6LinkLocal)
                .Distinct(),
        ];

    /// <summary>Creates the routes to DNS servers.</summary>
    /// <returns>The routes. Null if there are none.</returns>
    public static IReadOnlyList<StaticRoute>? CreateRoutes(IReadOnlyList<IPAddress> servers, NodeNetwork network)
    {
        IPAddress[] balancers = [.. network.BalancerAddresses.Select(NetworkObjects.ParseAddress).OfType<IPAddress>()];
        StaticRoute[] routes =
        [
            .. from server in servers
            from balancer in balancers.Where(b => b.AddressFamily == server.AddressFamily).Take(1)
            select new StaticRoute($"{server}/{server.GetAddressBytes().Length * 8}", 0, balancer.ToString()),
        ];
        return routes.Length > 0 ? routes : null;
    }

    private static IReadOnlyList<IPEndPoint> ReadFile(string file)
    {
        try
        {
            return ResolverSettings.Parse(File.ReadAllText(file)).Servers;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Containers of users then only find the names of containers on this machine.
            return [];
        }
    }
}
