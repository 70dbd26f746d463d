// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking.Dns;
using Swarm.Networking.Overlays;

namespace Swarm.Agent.Networking;

/// <summary>
/// Reuses unchanged objects from the previous desired state, so that <see cref="HostNetworking"/> can skip them by reference equality.
/// </summary>
internal static class UnchangedParts
{
    /// <summary>Reuses the unchanged parts.</summary>
    /// <param name="last">The previous desired state, or null.</param>
    /// <param name="current">The new desired state.</param>
    /// <returns>The previous state if nothing changed; otherwise, the new state with unchanged parts reused.</returns>
    public static HostNetworks Reuse(HostNetworks? last, HostNetworks current)
    {
        if (last is null)
        {
            return current;
        }

        Dictionary<uint, OverlayNetwork> known = last.Networks.ToDictionary(static n => n.Id);
        OverlayNetwork[] networks = [.. current.Networks.Select(n => known.TryGetValue(n.Id, out OverlayNetwork? old) ? Reuse(old, n) : n)];
        bool isSame =
            networks.SequenceEqual(last.Networks, ReferenceEqualityComparer.Instance)
            && last.Keys.SequenceEqual(current.Keys)
            && (last.DnsServers ?? []).SequenceEqual(current.DnsServers ?? [])
            && last == current with { Networks = last.Networks, Keys = last.Keys, DnsServers = last.DnsServers };
        return isSame ? last : current with { Networks = networks };
    }

    private static OverlayNetwork Reuse(OverlayNetwork last, OverlayNetwork current)
    {
        Dictionary<string, OverlayService> known = last.Services.ToDictionary(static s => s.Name, StringComparer.Ordinal);
        OverlayService[] services =
        [
            .. current.Services.Select(s => known.TryGetValue(s.Name, out OverlayService? old) && AreEqual(old, s) ? old : s),
        ];

        // Record equality compares lists by reference, so compare the lists separately from the other properties.
        bool isSame =
            services.SequenceEqual(last.Services, ReferenceEqualityComparer.Instance)
            && last.Subnets.SequenceEqual(current.Subnets)
            && last.BalancerAddresses.SequenceEqual(current.BalancerAddresses)
            && AreEqual(last.Endpoints, current.Endpoints, AreEqual)
            && AreEqual(last.Peers, current.Peers, AreEqual)
            && AreEqual(last.Names, current.Names, AreEqual)
            && last.Ports.SequenceEqual(current.Ports)
            && last.CapturedDnsServers.SequenceEqual(current.CapturedDnsServers)
            && last
                == current with
                {
                    Subnets = last.Subnets,
                    BalancerAddresses = last.BalancerAddresses,
                    Endpoints = last.Endpoints,
                    Peers = last.Peers,
                    Services = last.Services,
                    Names = last.Names,
                    Ports = last.Ports,
                    CapturedDnsServers = last.CapturedDnsServers,
                };
        return isSame ? last : current with { Services = services };
    }

    private static bool AreEqual<T>(IReadOnlyList<T> first, IReadOnlyList<T> second, Func<T, T, bool> areEqual)
    {
        if (first.Count != second.Count)
        {
            return false;
        }

        for (int i = 0; i < first.Count; i++)
        {
            if (!areEqual(first[i], second[i]))
            {
                return false;
            }
        }

        return true;
    }

    private static bool AreEqual(OverlayEndpoint first, OverlayEndpoint second) =>
        first.Addresses.SequenceEqual(second.Addresses) && first == second with { Addresses = first.Addresses };

    private static bool AreEqual(OverlayPeer first, OverlayPeer second) =>
        first.Host.Equals(second.Host) && first.Addresses.SequenceEqual(second.Addresses);

    private static bool AreEqual(DnsTask first, DnsTask second) =>
        first.Name == second.Name && first.Addresses.SequenceEqual(second.Addresses) && first.Aliases.SequenceEqual(second.Aliases);

    private static bool AreEqual(OverlayBackend first, OverlayBackend second) =>
        first.Addresses.SequenceEqual(second.Addresses) && first == second with { Addresses = first.Addresses };

    private static bool AreEqual(OverlayService first, OverlayService second) =>
        first.VirtualAddresses.SequenceEqual(second.VirtualAddresses)
        && first.Aliases.SequenceEqual(second.Aliases)
        && AreEqual(first.Backends, second.Backends, AreEqual)
        && first == second with { VirtualAddresses = first.VirtualAddresses, Aliases = first.Aliases, Backends = first.Backends };
}
