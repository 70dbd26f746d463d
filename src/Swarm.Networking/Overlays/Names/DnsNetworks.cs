// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Swarm.Networking.Dns;

namespace Swarm.Networking.Overlays;

/// <summary>Builds each network's DNS names and caches them until the network changes. This type is thread-safe.</summary>
internal sealed class DnsNetworks
{
    // Keyed by service group. The empty key holds all of the network's names.
    private readonly ConditionalWeakTable<OverlayNetwork, ConcurrentDictionary<string, DnsNetwork>> _networks = [];

    /// <summary>Gets the DNS names on a network.</summary>
    /// <param name="group">The service group to filter by, or an empty string for all services and tasks.</param>
    public DnsNetwork GetNames(OverlayNetwork network, string group = "") =>
        _networks
            .GetOrCreateValue(network)
            .GetOrAdd(
                group,
                static (g, n) =>
                    g.Length == 0
                        ? new DnsNetwork(n.Name, n.Services.Select(ToNames), n.Names)
                        : new DnsNetwork(n.Name, n.Services.Where(s => s.Group == g).Select(ToNames)),
                network
            );

    /// <summary>
    /// Gets the names that each local task can resolve. Its own aliases come first, then the services in its group, then its networks in
    /// desired-state order.
    /// </summary>
    /// <param name="desired">The desired state.</param>
    /// <param name="key">Returns a key identifying the endpoint's task, or an empty string to skip the endpoint.</param>
    public Dictionary<string, DnsNetwork[]> GetNamesOfTasks(HostNetworks desired, Func<OverlayEndpoint, string> key) =>
        (
            from network in desired.Networks
            from endpoint in network.Endpoints
            group (network, endpoint.Group, endpoint.DnsAliases) by key(endpoint) into task
            where task.Key.Length > 0
            let named = task.Where(static t => t.network.HasNames).Distinct().ToArray()
            select (
                task.Key,
                Names: (DnsNetwork[])
                    [
                        .. named.Where(static t => t.DnsAliases.Count > 0).Select(t => GetNames(t.network).CreateAliases(t.DnsAliases)),
                        .. named.Where(static t => t.Group.Length > 0).Select(t => GetNames(t.network, t.Group)),
                        .. named.Select(t => GetNames(t.network)),
                    ]
            )
        ).ToDictionary(static t => t.Key, static t => t.Names, StringComparer.Ordinal);

    private static DnsService ToNames(OverlayService service) =>
        new(service.Name, [.. service.Backends.Where(static b => b.Weight > 0).Select(static b => new DnsTask(b.Name, b.Addresses))])
        {
            VirtualAddresses = service.VirtualAddresses,
            Aliases = service.Aliases,
        };
}
