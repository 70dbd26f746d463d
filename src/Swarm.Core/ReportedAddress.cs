// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// The rule for each address that one machine reports and another machine calls. Without it, a hostile worker could make a gateway or a
/// manager call itself, or the service of its cloud that has the credentials of the machine. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ReportedAddress
{
    private static readonly IPNetwork[] Forbidden =
    [
        // Link-local addresses. Most clouds serve credentials there.
        IPNetwork.Parse("169.254.0.0/16"),
        IPNetwork.Parse("fe80::/10"),
        // Other addresses of such services: Amazon, Google, Alibaba, Oracle and Azure.
        IPNetwork.Parse("fd00:ec2::/32"),
        IPNetwork.Parse("fd20:ce::254/128"),
        IPNetwork.Parse("100.100.100.200/32"),
        IPNetwork.Parse("192.0.0.192/32"),
        IPNetwork.Parse("168.63.129.16/32"),
        // Multicast and broadcast.
        IPNetwork.Parse("224.0.0.0/4"),
        IPNetwork.Parse("255.255.255.255/32"),
        IPNetwork.Parse("ff00::/8"),
    ];

    private static readonly IPNetwork ThisNetwork = IPNetwork.Parse("0.0.0.0/8");

    // A router replaces these addresses by the IPv4 address in their last four bytes (RFC 6052).
    private static readonly IPNetwork Translated = IPNetwork.Parse("64:ff9b::/96");

    /// <summary>Gets whether an address can lead to the credentials of a cloud, or to several machines.</summary>
    public static bool IsForbidden(IPAddress address)
    {
        IPAddress plain = Unwrap(address);
        return Array.Exists(Forbidden, range => range.Contains(plain));
    }

    /// <summary>Gets whether an address leads to the machine of the caller. Linux treats 0.0.0.0 and :: in this way, too.</summary>
    internal static bool IsOfCaller(IPAddress address)
    {
        IPAddress plain = Unwrap(address);
        return IPAddress.IsLoopback(plain) || ThisNetwork.Contains(plain) || plain.Equals(IPAddress.IPv6Any);
    }

    /// <summary>Gets the address in an engine label of a node. If others must not call it, gets the source address of its session.</summary>
    /// <returns>An IP address. Empty if the node never connected to a manager.</returns>
    internal static string Select(Node node, string label)
    {
        string source = node.Status?.Addr ?? "";
        if (!IPAddress.TryParse(node.Description?.Engine?.Labels.GetValueOrDefault(label), out IPAddress? address) || IsForbidden(address))
        {
            return source;
        }

        bool isOnMachineOfManager = IPAddress.TryParse(source, out IPAddress? from) && IsOfCaller(from);
        if (IsOfCaller(address) && !isOnMachineOfManager)
        {
            return source;
        }

        return (address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address).ToString();
    }

    // Removes the scope, too: ::1%1 is not equal to ::1.
    private static IPAddress Unwrap(IPAddress address)
    {
        byte[] bytes = address.GetAddressBytes();
        var plain = new IPAddress(bytes);
        return plain.IsIPv4MappedToIPv6 || Translated.Contains(plain) ? new IPAddress(bytes.AsSpan(bytes.Length - 4)) : plain;
    }
}
