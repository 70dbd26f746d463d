// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;

namespace Swarm.Networking.Ipvs;

/// <summary>Identifies a virtual service: by protocol, address and port, or by the firewall mark of its packets.</summary>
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

    /// <summary>The firewall mark. 0 for a service by address.</summary>
    public uint Mark { get; }

    /// <summary>The protocol. <see cref="IpvsProtocol.Any"/> for a service by mark.</summary>
    public IpvsProtocol Protocol { get; }

    /// <summary>The virtual address. Null for a service by mark.</summary>
    public IPAddress? Address { get; }

    /// <summary>The port. 0 for a persistent service on all ports, and for a service by mark.</summary>
    public ushort Port { get; }

    /// <summary>Creates the key of a service by address.</summary>
    /// <param name="address">The virtual address, IPv4 or IPv6.</param>
    /// <param name="port">The port. 0 for all ports. This needs persistence.</param>
    public static IpvsServiceKey ByAddress(IpvsProtocol protocol, IPAddress address, ushort port)
    {
        ArgumentNullException.ThrowIfNull(address);
        return protocol is IpvsProtocol.Tcp or IpvsProtocol.Udp or IpvsProtocol.Sctp
            ? new(address.AddressFamily, 0, protocol, address, port)
            : throw new ArgumentOutOfRangeException(nameof(protocol), protocol, "IPVS supports TCP, UDP and SCTP for services by address.");
    }

    /// <summary>
    /// Creates the key of a service by firewall mark. It receives all packets with this mark, for all addresses, protocols and ports.
    /// </summary>
    /// <param name="mark">The mark. Cannot be 0.</param>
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
