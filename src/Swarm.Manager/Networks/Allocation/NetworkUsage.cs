// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Counts the addresses of networks. Thread-safe.</summary>
internal static class NetworkUsage
{
    /// <summary>Counts the addresses of a network that are in use.</summary>
    /// <remarks>This method reads all tasks, services and nodes. Use it for single requests of users, and not in controllers.</remarks>
    /// <returns>
    /// The ranges, IPv4 first. Empty if the network does not exist, if it is not allocated, or if it exists on each node separately.
    /// </returns>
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

/// <summary>The use of one address range of a network. Immutable and thread-safe.</summary>
/// <param name="Subnet">The range.</param>
/// <param name="Used">The number of addresses that tasks, services and nodes have.</param>
/// <param name="Total">
/// The number of addresses that the cluster can give automatically. The gateway and reserved addresses are not included. Large ranges report
/// <see cref="long.MaxValue"/>.
/// </param>
internal sealed record SubnetUsage(IPNetwork Subnet, long Used, long Total);
