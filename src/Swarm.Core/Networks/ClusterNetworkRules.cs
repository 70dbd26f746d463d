// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using System.Net.Sockets;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Defaults and validation for the network settings that are fixed when a cluster is created: the address pools, which supply subnets to
/// networks that do not specify one, and the tunnel port. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ClusterNetworkRules
{
    /// <summary>The default address pool.</summary>
    public const string DefaultPool = "10.0.0.0/8";

    /// <summary>The default subnet prefix length.</summary>
    public const int DefaultSubnetSize = 24;

    /// <summary>The maximum IPv4 subnet prefix length. It provides 8 addresses, some of which are reserved.</summary>
    public const int MaxSubnetSize = 29;

    /// <summary>The maximum number of pools.</summary>
    internal const int MaxPools = 64;

    /// <summary>The default UDP port for tunnels between nodes.</summary>
    public const uint DefaultTunnelPort = 4789;

    /// <summary>The lowest allowed tunnel port.</summary>
    public const int MinTunnelPort = 1024;

    /// <summary>The highest allowed tunnel port. Higher ports are in the ephemeral range.</summary>
    public const int MaxTunnelPort = 49151;

    private const int MinSubnetSize = 8;

    // Loopback, link-local, multicast and reserved addresses.
    private static readonly IPNetwork[] _unusable =
    [
        .. ((string[])["127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3", "::1/128", "fe80::/10", "ff00::/8"]).Select(static r =>
            IPNetwork.Parse(r)
        ),
    ];

    /// <summary>
    /// Determines whether a requested subnet specifies only a size, in which case any free subnet of that size is allocated.
    /// </summary>
    /// <param name="subnet">The requested subnet.</param>
    /// <returns>True if the base address is all zeros, as in <c>0.0.0.0/26</c>.</returns>
    public static bool IsSizeOnly(IPNetwork subnet) =>
        subnet.BaseAddress.Equals(IPAddress.Any) || subnet.BaseAddress.Equals(IPAddress.IPv6Any);

    /// <summary>Determines whether every address in a range is routable.</summary>
    /// <returns>False if the range contains loopback, link-local, multicast or reserved addresses.</returns>
    internal static bool IsRoutable(IPNetwork range) => Array.TrueForAll(_unusable, r => !IpRanges.Overlap(r, range));

    /// <summary>Validates the address pools for a new cluster.</summary>
    /// <param name="pools">The IPv4 ranges, such as <c>10.20.0.0/16</c>. Each must fit at least one subnet.</param>
    /// <param name="subnetSize">The subnet prefix length, from 8 to <see cref="MaxSubnetSize"/>.</param>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.InvalidArgument"/>: a pool is not an IPv4 range, is too small, or overlaps with another pool.
    /// </exception>
    public static void ValidatePools(IReadOnlyList<string> pools, int subnetSize)
    {
        SwarmException.Require(
            pools.Count is > 0 and <= MaxPools,
            $"a cluster needs 1 to {MaxPools} address pools, but {pools.Count} were set"
        );
        SwarmException.Require(
            subnetSize is >= MinSubnetSize and <= MaxSubnetSize,
            $"subnet size is out of range: {subnetSize}. Use a prefix length from {MinSubnetSize} to {MaxSubnetSize}"
        );
        var ranges = new List<IPNetwork>(pools.Count);
        foreach (string pool in pools)
        {
            SwarmException.Require(
                IPNetwork.TryParse(pool, out IPNetwork range),
                $"'{pool}' is not a valid address pool: use CIDR notation, such as 10.20.0.0/16"
            );
            SwarmException.Require(
                range.BaseAddress.AddressFamily == AddressFamily.InterNetwork,
                $"the address pool {pool} is not an IPv4 range: remove it, since IPv6 subnets are not allocated from a pool"
            );
            SwarmException.Require(
                range.PrefixLength <= subnetSize,
                $"the address pool {pool} is smaller than one subnet (/{subnetSize}): use a larger pool"
            );
            SwarmException.Require(
                IsRoutable(range),
                $"the address pool {pool} contains loopback, multicast or other special addresses: use a private range"
            );
            int other = ranges.FindIndex(r => IpRanges.Overlap(r, range));
            SwarmException.Require(
                other < 0,
                $"the address pools {(other < 0 ? "" : pools[other])} and {pool} overlap: use separate ranges"
            );
            ranges.Add(range);
        }
    }

    /// <summary>Validates the tunnel port for a new cluster.</summary>
    /// <param name="port">The UDP port.</param>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.InvalidArgument"/>: the port is out of range.</exception>
    public static void ValidateTunnelPort(int port)
    {
        if (port is < MinTunnelPort or > MaxTunnelPort)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"the data path port must be from {MinTunnelPort} to {MaxTunnelPort}, but is {port}"
            );
        }
    }

    /// <summary>Gets the UDP port for tunnels between nodes.</summary>
    /// <param name="cluster">The cluster, or null if it does not exist yet.</param>
    /// <returns>The configured port, or <see cref="DefaultTunnelPort"/>.</returns>
    public static uint GetTunnelPort(Cluster? cluster) => cluster?.VXLANUDPPort > 0 ? cluster.VXLANUDPPort : DefaultTunnelPort;
}
