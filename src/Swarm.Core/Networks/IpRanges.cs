// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;

namespace Swarm.Core.Internal;

/// <summary>Parses and compares ranges of IP addresses. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class IpRanges
{
    /// <summary>Gets whether two ranges have common addresses.</summary>
    /// <param name="first">A range.</param>
    /// <param name="second">Another range. Ranges of IPv4 and IPv6 never overlap.</param>
    /// <returns>True if at least one address is in both ranges.</returns>
    public static bool Overlap(IPNetwork first, IPNetwork second) =>
        first.Contains(second.BaseAddress) || second.Contains(first.BaseAddress);

    /// <summary>Gets whether a range contains all addresses of another range.</summary>
    /// <returns>True also if both ranges are equal.</returns>
    public static bool Contains(IPNetwork outer, IPNetwork inner) =>
        outer.PrefixLength <= inner.PrefixLength && outer.Contains(inner.BaseAddress);
}
