// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using System.Net.Sockets;

namespace Swarm.Core.Internal;

/// <summary>The ranges from which a cluster takes the subnets of networks that do not request a subnet. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class AddressPoolRules
{
    /// <summary>The pool of a cluster that sets none.</summary>
    public const string Default = "10.0.0.0/8";

    /// <summary>The prefix length of the subnets, if the cluster sets none.</summary>
    public const int DefaultSubnetSize = 24;

    /// <summary>The longest prefix of IPv4 subnets. Such a subnet has 8 addresses, and some of them are not for tasks.</summary>
    public const int MaxSubnetSize = 29;

    /// <summary>The maximum number of pools.</summary>
    internal const int MaxPools = 64;

    private const int MinSubnetSize = 8;

    // Loopback, link-local, multicast and reserved addresses.
    private static readonly IPNetwork[] _unusable =
    [
        .. ((string[])["127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3", "::1/128", "fe80::/10", "ff00::/8"]).Select(static r =>
            IPNetwork.Parse(r)
        ),
    ];

    /// <summary>Gets whether the subnet of a new network only requests a size. Then the network gets a free subnet of this size.</summary>
    /// <param name="subnet">The requested subnet.</param>
    /// <returns>True if the subnet starts with the address 0, for example <c>0.0.0.0/26</c>.</returns>
    public static bool IsSizeOnly(IPNetwork subnet) =>
        subnet.BaseAddress.Equals(IPAddress.Any) || subnet.BaseAddress.Equals(IPAddress.IPv6Any);

    /// <summary>Gets whether the machines can route all addresses of a range.</summary>
    /// <returns>False if the range contains loopback, link-local, multicast or reserved addresses.</returns>
    internal static bool IsRoutable(IPNetwork range) => Array.TrueForAll(_unusable, r => !IpRanges.Overlap(r, range));

    /// <summary>Checks the pools of a new cluster.</summary>
    /// <param name="pools">The IPv4 ranges, for example <c>10.20.0.0/16</c>. Each of them needs place for at least one subnet.</param>
    /// <param name="subnetSize">The prefix length of the subnets: 8 to <see cref="MaxSubnetSize"/>.</param>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.InvalidArgument"/>: a pool is not an IPv4 range, is too small, or overlaps with another pool.
    /// </exception>
    public static void Validate(IReadOnlyList<string> pools, int subnetSize)
    {
        Require(pools.Count is > 0 and <= MaxPools, $"a cluster needs 1 to {MaxPools} address pools, but {pools.Count} were set");
        Require(
            subnetSize is >= MinSubnetSize and <= MaxSubnetSize,
            $"subnet size is out of range: {subnetSize}. Use a prefix length from {MinSubnetSize} to {MaxSubnetSize}"
        );
        var ranges = new List<IPNetwork>(pools.Count);
        foreach (string pool in pools)
        {
            Require(
                IPNetwork.TryParse(pool, out IPNetwork range),
                $"'{pool}' is not an address pool: use an address and the prefix length, such as 10.20.0.0/16"
            );
            Require(
                range.BaseAddress.AddressFamily == AddressFamily.InterNetwork,
                $"the address pool {pool} is not an IPv4 range: remove it, because networks choose their IPv6 subnets without a pool"
            );
            Require(
                range.PrefixLength <= subnetSize,
                $"the address pool {pool} is smaller than one subnet (/{subnetSize}): use a larger pool"
            );
            Require(
                IsRoutable(range),
                $"the address pool {pool} contains loopback, multicast or other special addresses: use a private range"
            );
            int other = ranges.FindIndex(r => IpRanges.Overlap(r, range));
            Require(other < 0, $"the address pools {(other < 0 ? "" : pools[other])} and {pool} overlap: use separate ranges");
            ranges.Add(range);
        }
    }

    private static void Require(bool holds, string message)
    {
        if (!holds)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, message);
        }
    }
}
