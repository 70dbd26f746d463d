// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;

namespace Swarm.Core.Internal;

/// <summary>Compares IP address ranges, and separates internet addresses from private and special-purpose ones. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class IpRanges
{
    /// <summary>Gets the ranges that are not part of the internet, based on IANA's special-purpose address registries.</summary>
    public static IReadOnlyList<IPNetwork> NonPublic { get; } =
    [
        IPNetwork.Parse("0.0.0.0/8"),
        IPNetwork.Parse("10.0.0.0/8"),
        IPNetwork.Parse("100.64.0.0/10"),
        IPNetwork.Parse("127.0.0.0/8"),
        IPNetwork.Parse("168.63.129.16/32"), // Azure's host agent
        IPNetwork.Parse("169.254.0.0/16"),
        IPNetwork.Parse("172.16.0.0/12"),
        IPNetwork.Parse("192.0.0.0/24"),
        IPNetwork.Parse("192.0.2.0/24"),
        IPNetwork.Parse("192.88.99.0/24"),
        IPNetwork.Parse("192.168.0.0/16"),
        IPNetwork.Parse("198.18.0.0/15"),
        IPNetwork.Parse("198.51.100.0/24"),
        IPNetwork.Parse("203.0.113.0/24"),
        IPNetwork.Parse("224.0.0.0/3"),
        IPNetwork.Parse("::/3"), // Includes NAT64
        IPNetwork.Parse("2001::/23"), // Includes Teredo
        IPNetwork.Parse("2001:db8::/32"),
        IPNetwork.Parse("2002::/16"), // 6to4
        IPNetwork.Parse("3fff::/20"),
        IPNetwork.Parse("4000::/2"),
        IPNetwork.Parse("8000::/1"), // Includes unique local, link-local and multicast
    ];

    /// <summary>Determines whether two ranges overlap. IPv4 and IPv6 ranges never do.</summary>
    /// <param name="first">The first range.</param>
    /// <param name="second">The second range.</param>
    /// <returns>True if at least one address is in both ranges.</returns>
    public static bool Overlap(IPNetwork first, IPNetwork second) =>
        first.Contains(second.BaseAddress) || second.Contains(first.BaseAddress);

    /// <summary>Determines whether one range fully contains another.</summary>
    /// <returns>True if the inner range lies within or equals the outer range.</returns>
    public static bool Contains(IPNetwork outer, IPNetwork inner) =>
        outer.PrefixLength <= inner.PrefixLength && outer.Contains(inner.BaseAddress);

    /// <summary>Returns the distinct public addresses in canonical form, sorted.</summary>
    public static IEnumerable<string> SelectPublic(IEnumerable<IPAddress> addresses) =>
        addresses
            .Select(static a => a.IsIPv4MappedToIPv6 ? a.MapToIPv4() : new IPAddress(a.GetAddressBytes()))
            .Where(static a => !NonPublic.Any(range => range.BaseAddress.AddressFamily == a.AddressFamily && range.Contains(a)))
            .Select(static a => a.ToString())
            .Distinct(StringComparer.Ordinal)
            .Order(StringComparer.Ordinal);
}
