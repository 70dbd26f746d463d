// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;

namespace Swarm.Core.Internal;

/// <summary>Compares IP address ranges. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class IpRanges
{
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
}
