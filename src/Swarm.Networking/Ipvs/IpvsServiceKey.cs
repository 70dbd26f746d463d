// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;

namespace Swarm.Networking.Ipvs;

/// <summary>Identifies a virtual service either by protocol, address and port or by firewall mark.</summary>
public readonly record struct IpvsServiceKey
{
    private IpvsServiceKey(AddressFamily family, uint mark, IpvsProtocol protocol, IPAddress? address, ushort port)
    {
        Family = family;
        Mark = mark;
        Protocol = protocol;
        Address = address;
        Port = port;
    }

    /// <summary>The address family: InterNetwork or InterNetworkV6.</summary>
    public AddressFamily Family { get; }

    /// <summary>Gets the firewall mark, or 0 for an address-based service.</summary>
    public uint Mark { get; }

    /// <summary>Gets the protocol, or <see cref="IpvsProtocol.Any"/> for a firewall-mark service.</summary>
    public IpvsProtocol Protocol { get; }

    /// <summary>Gets the virtual address, or null for a firewall-mark service.</summary>
    public IPAddress? Address { get; }

    /// <summary>Gets the port, or 0 for a firewall-mark service or a persistent service on all ports.</summary>
    public ushort Port { get; }

    /// <summary>Creates a key for an address-based service.</summary>
    /// <param name="address">The virtual address, IPv4 or IPv6.</param>
    /// <param name="port">The port, or 0 for all ports (persistent services only).</param>
    public static IpvsServiceKey ByAddress(IpvsProtocol protocol, IPAddress address, ushort port)
    {
        ArgumentNullException.ThrowIfNull(address);
        return protocol is IpvsProtocol.Tcp or IpvsProtocol.Udp or IpvsProtocol.Sctp
            ? new(address.AddressFamily, 0, protocol, address, port)
            : throw new ArgumentOutOfRangeException(nameof(protocol), protocol, "IPVS supports TCP, UDP and SCTP for services by address.");
    }

    /// <summary>
    /// Creates a key for a service that receives all packets with the given firewall mark, regardless of address, protocol or port.
    /// </summary>
    /// <param name="mark">The firewall mark, which must be nonzero.</param>
    /// <param name="family">InterNetwork or InterNetworkV6.</param>
    public static IpvsServiceKey ByMark(uint mark, AddressFamily family = AddressFamily.InterNetwork)
    {
        ArgumentOutOfRangeException.ThrowIfZero(mark);
        return family is AddressFamily.InterNetwork or AddressFamily.InterNetworkV6
            ? new(family, mark, IpvsProtocol.Any, null, 0)
            : throw new ArgumentOutOfRangeException(
                nameof(family),
                family,
                "IPVS supports only IPv4 and IPv6: use InterNetwork or InterNetworkV6."
            );
    }

    /// <inheritdoc/>
    public override string ToString()
    {
        if (Address is null)
        {
            string family = Family == AddressFamily.InterNetworkV6 ? " (IPv6)" : "";
            return $"mark {Mark}{family}";
        }

        return $"{Protocol.ToString().ToLowerInvariant()} {new IPEndPoint(Address, Port)}";
    }
}
