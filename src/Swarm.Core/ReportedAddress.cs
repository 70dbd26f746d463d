// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>The addresses that a node reports about itself. Thread-safe.</summary>
/// <remarks>
/// They are validated to prevent server-side request forgery. Otherwise, a malicious worker could make a gateway or manager call itself, or
/// the cloud metadata service that holds its credentials.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ReportedAddress
{
    /// <summary>The engine label that holds a node's configured IP address, if it has one.</summary>
    /// <remarks>
    /// A node's status holds its session's source address, which may not be where it listens if it is behind NAT or multihomed. The
    /// advertised address is stored separately because placement constraints must not rely on an address that the node can choose.
    /// </remarks>
    public const string AdvertisedLabel = "swarm.ext.v1.advertised-address";

    /// <summary>
    /// A node's comma-separated public addresses. Nodes report their interfaces' addresses in this engine label, and operators can add
    /// others, such as NAT addresses, in a node label with the same name.
    /// </summary>
    public const string PublicLabel = "swarm.ext.v1.public-addresses";

    /// <summary>How many addresses a node can report.</summary>
    public const int MaxPublicAddresses = 64;

    /// <summary>The engine label that holds a node's data path address, if it differs from the one used to connect to managers.</summary>
    public const string DataPathLabel = "swarm.ext.v1.data-path-address";

    /// <summary>
    /// The engine label that holds the IP:PORT on which a node accepts streams from gateways and other nodes. A wildcard stands for its
    /// advertised address.
    /// </summary>
    public const string DirectLabel = "swarm.ext.v1.direct-address";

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
    internal static string Select(Node node, string label) =>
        Select(
            node,
            IPAddress.TryParse(node.Description?.Engine?.Labels.GetValueOrDefault(label), out IPAddress? address) ? address : null
        );

    /// <summary>Gets the address on which a node accepts streams from gateways and other nodes.</summary>
    /// <returns>IP:PORT, or null if it can be reached only through a manager.</returns>
    public static string? FindDirect(Node? node)
    {
        if (!IPEndPoint.TryParse(node?.Description?.Engine?.Labels.GetValueOrDefault(DirectLabel) ?? "", out IPEndPoint? reported))
        {
            return null;
        }

        bool isWildcard = reported.Address.Equals(IPAddress.Any) || reported.Address.Equals(IPAddress.IPv6Any);
        string host = isWildcard ? Select(node!, AdvertisedLabel) : Select(node!, reported.Address);
        return IPAddress.TryParse(host, out IPAddress? address) ? new IPEndPoint(address, reported.Port).ToString() : null;
    }

    private static string Select(Node node, IPAddress? address)
    {
        string source = node.Status?.Addr ?? "";
        if (address is null || IsForbidden(address))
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

    /// <summary>Gets a node's data path address.</summary>
    /// <returns>An IP address, or an empty string if the node has never connected to a manager.</returns>
    public static string GetDataPath(Node node) => Select(node, DataPathLabel);

    // Also strips the scope ID, since ::1%1 does not equal ::1.
    private static IPAddress Unwrap(IPAddress address)
    {
        byte[] bytes = address.GetAddressBytes();
        var plain = new IPAddress(bytes);
        return plain.IsIPv4MappedToIPv6 || Nat64.Contains(plain) ? new IPAddress(bytes.AsSpan(bytes.Length - 4)) : plain;
    }
}
