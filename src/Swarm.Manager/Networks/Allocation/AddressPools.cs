// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Checks the capacity of a cluster's address pools. Thread-safe.</summary>
internal static class AddressPools
{
    /// <summary>Checks whether the pools have enough free subnets for a new network.</summary>
    /// <remarks>Scans all networks, so use it for individual user requests, not in controllers.</remarks>
    /// <param name="state">The cluster state.</param>
    /// <param name="spec">The new network's spec, which must use the <c>overlay</c> driver.</param>
    /// <returns>The prefix length of the first subnet that cannot be allocated, or null if they all fit.</returns>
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
