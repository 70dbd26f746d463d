// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Reports network address usage. Thread-safe.</summary>
internal static class NetworkUsage
{
    /// <summary>Counts the addresses in use on a network.</summary>
    /// <remarks>Scans all tasks, services and nodes, so use it for individual user requests, not in controllers.</remarks>
    /// <returns>The usage of each subnet, IPv4 first. Empty if the network is missing, unallocated or node-local.</returns>
    public static IReadOnlyList<SubnetUsage> Get(IStoreReader state, string networkId)
    {
        ArgumentNullException.ThrowIfNull(state);
        if (state.Get<Network>(networkId) is not { } network || Subnet.Create(network) is not { Count: > 0 } subnets)
        {
            return [];
        }

        foreach (Service service in state.All<Service>())
        {
            IEnumerable<Endpoint.Types.VirtualIP> addresses = (service.Endpoint?.VirtualIps ?? []).Where(ip => ip.NetworkId == networkId);
            Claim(subnets, service, addresses.Select(static ip => ip.Addr));
        }

        foreach (Node node in state.All<Node>())
        {
            Claim(subnets, node, AddressesIn(node.Attachments, networkId));
        }

        foreach (ClusterTask task in state.All<ClusterTask>())
        {
            if (task.Networks.Count > 0 && task.HoldsResources())
            {
                Claim(subnets, task, AddressesIn(task.Networks, networkId));
            }
        }

        return
        [
            .. subnets.Select(static s => new SubnetUsage(
                IPNetwork.Parse(s.Range.ToString()),
                Saturate(s.Numbers.Used),
                Saturate(s.Numbers.Total)
            )),
        ];
    }

    private static IEnumerable<string> AddressesIn(IEnumerable<NetworkAttachment> attachments, string networkId) =>
        attachments.Where(a => a.Network?.Id == networkId).SelectMany(static a => a.Addresses);

    private static void Claim(IReadOnlyList<Subnet> subnets, IStoreObject o, IEnumerable<string> addresses)
    {
        foreach (string address in addresses)
        {
            if (Subnet.TryFind(subnets, address, out Subnet? subnet, out UInt128 number))
            {
                subnet.Numbers.Claim(number, new NumberOwner(o.Kind, o.Id), null);
            }
        }
    }

    private static long Saturate(UInt128 number) => number > (ulong)long.MaxValue ? long.MaxValue : (long)number;
}

/// <summary>Address usage for one subnet. Immutable and thread-safe.</summary>
/// <param name="Subnet">The subnet's address range.</param>
/// <param name="Used">The number of addresses held by tasks, services and nodes.</param>
/// <param name="Total">
/// The number of automatically assignable addresses, excluding the gateway and reserved addresses. Capped at <see cref="long.MaxValue"/>.
/// </param>
internal sealed record SubnetUsage(IPNetwork Subnet, long Used, long Total);
