// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Validates addresses reported by other machines to prevent server-side request forgery. Otherwise, a malicious worker could make a
/// gateway or manager call itself, or the cloud metadata service that holds its credentials. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ReportedAddress
{
    private static readonly IPNetwork[] Forbidden =
    [
        // Link-local ranges, where most clouds host their metadata service.
        IPNetwork.Parse("169.254.0.0/16"),
        IPNetwork.Parse("fe80::/10"),
        // Other metadata endpoints: Amazon, Google, Alibaba, Oracle and Azure.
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

    // NAT64 translates these to the IPv4 address in their last four bytes (RFC 6052).
    private static readonly IPNetwork Nat64 = IPNetwork.Parse("64:ff9b::/96");

    /// <summary>Gets whether an address may reach a cloud metadata service, or is a multicast or broadcast address.</summary>
    public static bool IsForbidden(IPAddress address)
    {
        IPAddress plain = Unwrap(address);
        return Array.Exists(Forbidden, range => range.Contains(plain));
    }

    /// <summary>Gets whether an address loops back to the caller's machine. On Linux, this includes 0.0.0.0 and ::.</summary>
    internal static bool IsLocalMachine(IPAddress address)
    {
        IPAddress plain = Unwrap(address);
        return IPAddress.IsLoopback(plain) || ThisNetwork.Contains(plain) || plain.Equals(IPAddress.IPv6Any);
    }

    /// <summary>
    /// Gets the address from a node's engine label, falling back to the session's source address if it is missing or unsafe.
    /// </summary>
    /// <returns>An IP address, or an empty string if the node has never connected to a manager.</returns>
    internal static string Select(Node node, string label)
    {
        string source = node.Status?.Addr ?? "";
        if (!IPAddress.TryParse(node.Description?.Engine?.Labels.GetValueOrDefault(label), out IPAddress? address) || IsForbidden(address))
        {
            return source;
        }

        bool isOnMachineOfManager = IPAddress.TryParse(source, out IPAddress? from) && IsLocalMachine(from);
        if (IsLocalMachine(address) && !isOnMachineOfManager)
        {
            return source;
        }

        return (address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address).ToString();
    }

    // Also strips the scope ID, since ::1%1 does not equal ::1.
    private static IPAddress Unwrap(IPAddress address)
    {
        byte[] bytes = address.GetAddressBytes();
        var plain = new IPAddress(bytes);
        return plain.IsIPv4MappedToIPv6 || Nat64.Contains(plain) ? new IPAddress(bytes.AsSpan(bytes.Length - 4)) : plain;
    }
}
