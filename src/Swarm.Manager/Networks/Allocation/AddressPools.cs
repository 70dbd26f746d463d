// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Checks the address pools of a cluster. Thread-safe.</summary>
public static class AddressPools
{
    /// <summary>Finds out whether the pools have free subnets for a new network.</summary>
    /// <remarks>This method reads all networks. Use it for single requests of users, and not in controllers.</remarks>
    /// <param name="state">The state of the cluster.</param>
    /// <param name="spec">The spec of the new network. Its driver must be <c>overlay</c>.</param>
    /// <returns>The prefix length of the subnet that the network would not get. Null if the network gets all its subnets.</returns>
    internal static int? FindMissingSubnet(IStoreReader state, NetworkSpec spec)
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(spec);
        var pools = new SubnetPools();
        pools.Configure(state.GetByName<Cluster>(SwarmDefaults.ClusterName));
        Network[] networks = [.. state.All<Network>().Where(static n => !n.IsNodeLocal())];
        foreach (IPAMConfig config in networks.SelectMany(static n => n.Ipam?.Configs ?? []))
        {
            if (AddressRange.TryParse(config.Subnet) is { } range)
            {
                pools.Add(range, null);
            }
        }

        // The allocator has not processed these networks yet.
        foreach (Network network in networks.Where(static n => n.Ipam is null))
        {
            Take(pools, network.Spec);
        }

        return Take(pools, spec);
    }

    private static int? Take(SubnetPools pools, NetworkSpec? spec)
    {
        foreach (IPAMConfig config in NetworkPlanner.GetRanges(spec?.Ipam, spec))
        {
            AddressRange? requested = AddressRange.TryParse(config.Subnet);
            if (requested is { IsIPv6: true } || config.Family == IPAMConfig.Types.AddressFamily.Ipv6)
            {
                continue;
            }

            int length = requested is { PrefixLength: > 0 } sized ? sized.PrefixLength : pools.Length;
            AddressRange? range = requested is { } given && given.First != UInt128.Zero ? given : pools.Next(length);
            if (range is null)
            {
                return length;
            }

            pools.Add(range.Value, null);
        }

        return null;
    }
}
