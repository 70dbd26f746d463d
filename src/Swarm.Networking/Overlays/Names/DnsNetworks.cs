// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Swarm.Networking.Dns;

namespace Swarm.Networking.Overlays;

/// <summary>Creates the DNS names of networks. An unchanged network keeps its names. Thread-safe.</summary>
internal sealed class DnsNetworks
{
    // The names by group. "" contains all names of the network.
    private readonly ConditionalWeakTable<OverlayNetwork, ConcurrentDictionary<string, DnsNetwork>> _networks = [];

    /// <summary>Gets the names of a network.</summary>
    /// <param name="group">Returns only the services of this group. Default: all services and tasks.</param>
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
    /// Gets the names for each task on this host. A task knows the names of all its networks, in the order of the desired state. The services
    /// of its own group come first.
    /// </summary>
    /// <param name="desired">The desired state.</param>
    /// <param name="key">Gets the value that is the same for all endpoints of a task. Returns "" to leave out a task.</param>
    public Dictionary<string, DnsNetwork[]> GetNamesOfTasks(HostNetworks desired, Func<OverlayEndpoint, string> key) =>
        (
            from network in desired.Networks
            from endpoint in network.Endpoints
            group (network, endpoint.Group) by key(endpoint) into task
            where task.Key.Length > 0
            let named = task.Where(static t => t.network.HasNames).Distinct().ToArray()
            select (
                task.Key,
                Names: (DnsNetwork[])
                    [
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
