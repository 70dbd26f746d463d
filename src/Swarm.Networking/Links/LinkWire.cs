// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Swarm.Networking.Internal;
using Swarm.Networking.Netlink;

namespace Swarm.Networking.Links;

/// <summary>
/// Constants and structures of rtnetlink, from <c>linux/rtnetlink.h</c>, <c>if_link.h</c>, <c>if_addr.h</c> and <c>neighbour.h</c>.
/// </summary>
internal static class LinkWire
{
    // IFLA_…
    internal const ushort HardwareAddress = 1;
    internal const ushort Name = 3;
    internal const ushort Mtu = 4;
    internal const ushort Master = 10;
    internal const ushort Info = 18;
    internal const ushort Group = 27;
    internal const ushort NamespaceDescriptor = 28;
    internal const uint Up = 1;

    // NUD_PERMANENT, NTF_SELF, RT_TABLE_MAIN, RTPROT_STATIC, IFA_F_NODAD
    internal const ushort Permanent = 0x80;
    internal const byte Self = 2;
    internal const byte MainTable = 254;
    internal const byte Static = 4;
    internal const byte NoDuplicateDetection = 2;

    // IFA_ADDRESS, IFA_LOCAL; RTA_…; NDA_…; AF_BRIDGE; RTN_UNICAST; RT_SCOPE_LINK
    internal const ushort AddressOfPeer = 1;
    internal const ushort AddressLocal = 2;
    internal const ushort RouteDestination = 1;
    internal const ushort RouteLink = 4;
    internal const ushort RouteGateway = 5;
    internal const ushort NeighborAddress = 1;
    internal const ushort NeighborLinkAddress = 2;
    internal const byte Bridge = 7;
    internal const byte Unicast = 1;
    internal const byte LinkScope = 253;

    private const ushort InfoKind = 1;
    private const ushort InfoData = 2;

    internal enum Message : ushort
    {
        NewLink = 16,
        DeleteLink = 17,
        GetLink = 18,
        SetLink = 19,
        NewAddress = 20,
        DeleteAddress = 21,
        GetAddress = 22,
        NewRoute = 24,
        DeleteRoute = 25,
        GetRoute = 26,
        NewNeighbor = 28,
        DeleteNeighbor = 29,
        GetNeighbor = 30,
    }

    internal static byte FamilyOf(IPAddress address) => (byte)(address.AddressFamily == AddressFamily.InterNetworkV6 ? 10 : 2);

    internal static IPAddress? AddressOf(in NetlinkAttribute attribute) =>
        attribute.Value.Length is 4 or 16 ? new IPAddress(attribute.Value) : null;

    internal static Link? ReadLink(in NetlinkMessage message)
    {
        if (message.Type != (ushort)Message.NewLink)
        {
            return null;
        }

        LinkHeader header = message.Read<LinkHeader>(out NetlinkAttributes attributes);
        string name = "";
        string kind = "";
        int mtu = 0;
        int master = 0;
        int group = 0;
        PhysicalAddress? address = null;
        VxlanLink? tunnel = null;
        foreach (NetlinkAttribute attribute in attributes)
        {
            switch (attribute.Type)
            {
                case Name:
                    name = attribute.Text;
                    break;
                case Mtu:
                    mtu = attribute.Read<int>();
                    break;
                case Master:
                    master = attribute.Read<int>();
                    break;
                case HardwareAddress:
                    address = attribute.Value.Length == 6 ? new PhysicalAddress(attribute.Value.ToArray()) : null;
                    break;
                case Group:
                    group = attribute.Read<int>();
                    break;
                case Info:
                    kind = KindOf(attribute.Nested, out tunnel);
                    break;
                default:
                    break;
            }
        }

        return new Link(header.Index, name, kind, (header.Flags & Up) != 0, mtu, address, master) { Group = group, Tunnel = tunnel };
    }

    internal static LinkAddress? ReadAddress(in NetlinkMessage message)
    {
        AddressHeader header = message.Read<AddressHeader>(out NetlinkAttributes attributes);
        return message.Type == (ushort)Message.NewAddress && Find(attributes, AddressLocal, AddressOfPeer) is { } address
            ? new LinkAddress(header.Link, address, header.PrefixLength)
            : null;
    }

    internal static Route? ReadRoute(in NetlinkMessage message)
    {
        RouteHeader header = message.Read<RouteHeader>(out NetlinkAttributes attributes);
        if (message.Type != (ushort)Message.NewRoute || header.Table != MainTable || header.Type != Unicast)
        {
            return null;
        }

        IPAddress any = header.Family == 10 ? IPAddress.IPv6Any : IPAddress.Any;
        IPAddress destination = any;
        IPAddress? gateway = null;
        int link = 0;
        foreach (NetlinkAttribute attribute in attributes)
        {
            switch (attribute.Type)
            {
                case RouteDestination:
                    destination = AddressOf(attribute) ?? any;
                    break;
                case RouteGateway:
                    gateway = AddressOf(attribute);
                    break;
                case RouteLink:
                    link = attribute.Read<int>();
                    break;
                default:
                    break;
            }
        }

        int bits = Math.Min(header.DestinationLength, destination.AddressFamily == AddressFamily.InterNetworkV6 ? 128 : 32);
        return new Route(new IPNetwork(destination, bits), gateway, link);
    }

    internal static Neighbor? ReadNeighbor(in NetlinkMessage message) =>
        ReadPermanent(message, out NeighborHeader header, out IPAddress? address, out PhysicalAddress? linkAddress)
        && header.Family != Bridge
            ? new Neighbor(header.Link, address!, linkAddress!)
            : null;

    internal static FdbEntry? ReadFdbEntry(in NetlinkMessage message) =>
        ReadPermanent(message, out NeighborHeader header, out IPAddress? address, out PhysicalAddress? linkAddress)
        && header.Family == Bridge
            ? new FdbEntry(header.Link, linkAddress!, address!)
            : null;

    private static bool ReadPermanent(
        in NetlinkMessage message,
        out NeighborHeader header,
        out IPAddress? address,
        out PhysicalAddress? linkAddress
    )
    {
        header = message.Read<NeighborHeader>(out NetlinkAttributes attributes);
        address = null;
        linkAddress = null;
        foreach (NetlinkAttribute attribute in attributes)
        {
            if (attribute.Type == NeighborAddress)
            {
                address = AddressOf(attribute);
            }
            else if (attribute.Type == NeighborLinkAddress && attribute.Value.Length == 6)
            {
                linkAddress = new PhysicalAddress(attribute.Value.ToArray());
            }
        }

        return message.Type == (ushort)Message.NewNeighbor
            && (header.State & Permanent) != 0
            && address is not null
            && linkAddress is not null;
    }

    // Relies on the kernel sending IFLA_INFO_KIND before IFLA_INFO_DATA.
    private static string KindOf(NetlinkAttributes info, out VxlanLink? tunnel)
    {
        string kind = "";
        tunnel = null;
        foreach (NetlinkAttribute attribute in info)
        {
            if (attribute.Type == InfoKind)
            {
                kind = attribute.Text;
            }
            else if (attribute.Type == InfoData && kind == "vxlan")
            {
                tunnel = VxlanLink.Read(attribute.Nested);
            }
        }

        return kind;
    }

    private static IPAddress? Find(NetlinkAttributes attributes, ushort first, ushort second)
    {
        IPAddress? other = null;
        foreach (NetlinkAttribute attribute in attributes)
        {
            if (attribute.Type == first)
            {
                return AddressOf(attribute);
            }

            other = attribute.Type == second ? AddressOf(attribute) : other;
        }

        return other;
    }

    /// <summary><c>struct ifinfomsg</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal readonly record struct LinkHeader(byte Family, byte Padding, ushort Type, int Index, uint Flags, uint Change);

    /// <summary><c>struct ifaddrmsg</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal readonly record struct AddressHeader(byte Family, byte PrefixLength, byte Flags, byte Scope, int Link);

    /// <summary><c>struct rtmsg</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal readonly record struct RouteHeader(
        byte Family,
        byte DestinationLength,
        byte SourceLength,
        byte Tos,
        byte Table,
        byte Protocol,
        byte Scope,
        byte Type,
        uint Flags
    );

    /// <summary><c>struct ndmsg</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal readonly record struct NeighborHeader(
        byte Family,
        byte Padding,
        ushort Padding2,
        int Link,
        ushort State,
        byte Flags,
        byte Type
    );
}
