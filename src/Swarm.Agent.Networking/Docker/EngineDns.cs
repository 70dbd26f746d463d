// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api.Ext;
using Swarm.Core.Internal;

namespace Swarm.Agent.Networking;

/// <summary>
/// Lets user-started containers resolve cluster names, since Docker's embedded DNS server knows only local containers. The node places a
/// DNS server in front of Docker's (<see cref="Swarm.Agent.Networking.ContainerEndpoint.HasDnsServer"/>). Before version 28, Docker creates
/// the container's namespace after its last call to the plugin, so that server can miss the first queries. Those versions forward queries
/// to the host's DNS servers from inside the container, so we also route those addresses to the network's load balancer.
/// </summary>
internal static class EngineDns
{
    // With systemd-resolved, the first file lists only a loopback address, so Docker reads the second.
    private static readonly string[] Files = [ResolverSettings.MachineFile, "/run/systemd/resolve/resolv.conf"];

    /// <summary>
    /// Gets the upstream DNS servers for containers, excluding host-local ones, which the engine does not query from inside the container.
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
    /// <returns>The routes, or null if there are none.</returns>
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
            // User-started containers will resolve only local container names.
            return [];
        }
    }
}
