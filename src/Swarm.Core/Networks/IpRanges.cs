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

    /// <summary>Parses a range such as <c>10.0.0.0/8</c>, or one address.</summary>
    /// <param name="text">The text.</param>
    /// <param name="option">The name of the option, for the error message.</param>
    /// <returns>The range.</returns>
    /// <exception cref="SwarmException">InvalidArgument: the text is not valid.</exception>
    public static IPNetwork Parse(string? text, string option)
    {
        // .NET reads "10" as 0.0.0.10, and 10.0.0.5/8 as 10.0.0.0/8. Both are probably mistakes.
        string first = text?.Split('/')[0] ?? "";
        LabelValues.Require(
            IPAddress.TryParse(first, out IPAddress? address) && (first.Contains(':') || first.Split('.').Length == 4),
            $"{option} '{text}' must be an IP address or a range, for example 10.0.0.0/8"
        );
        if (first == text)
        {
            return new IPNetwork(address, 8 * address.GetAddressBytes().Length);
        }

        LabelValues.Require(
            IPNetwork.TryParse(text, out IPNetwork range) && range.BaseAddress.Equals(address),
            $"{option} '{text}' must be a range that begins with its first address, for example 10.0.0.0/8"
        );
        return range;
    }
}
