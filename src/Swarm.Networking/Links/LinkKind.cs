// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.NetworkInformation;
using Swarm.Networking.Netlink;

namespace Swarm.Networking.Links;

/// <summary>A link type and its type-specific settings.</summary>
internal abstract record LinkKind
{
    private protected LinkKind(string name) => Name = name;

    /// <summary>The kernel's name for this link type.</summary>
    public string Name { get; }

    /// <summary>Writes the type-specific attributes.</summary>
    private protected abstract void PutData(NetlinkBatch batch);

    internal void Put(NetlinkBatch batch)
    {
        // <linux/if_link.h>: IFLA_INFO_KIND, IFLA_INFO_DATA
        const ushort InfoKind = 1;
        const ushort InfoData = 2;
        batch.Put(InfoKind, Name);
        int data = batch.BeginNest(InfoData);
        PutData(batch);
        batch.EndNest(data);
    }
}

/// <summary>
/// A bridge (virtual switch). Attach a link by setting its <see cref="LinkSettings.Master"/>. The bridge adopts the smallest MTU among its
/// ports unless an MTU is set after creation.
/// </summary>
internal sealed record BridgeLink() : LinkKind("bridge")
{
    private const ushort DefaultVlan = 39;

    // Disable the default VLAN so that the kernel doesn't create a VLAN entry per port.
    private protected override void PutData(NetlinkBatch batch) => batch.Put(DefaultVlan, (ushort)0);
}

/// <summary>A veth pair, typically spanning two network namespaces. Packets sent into one end come out of the other.</summary>
/// <param name="PeerName">The name of the other end.</param>
internal sealed record VethLink(string PeerName) : LinkKind("veth")
{
    private const ushort Peer = 1;

    /// <summary>
    /// The peer's network namespace, or null (the default) for the same one. Do not dispose it until the batch has been applied.
    /// </summary>
    public NetworkNamespace? PeerNamespace { get; init; }

    /// <summary>The peer's <see cref="LinkSettings.Group"/>. The default is 0.</summary>
    public int PeerGroup { get; init; }

    /// <summary>The peer's MTU in bytes, or 0 to use the kernel default of 1,500.</summary>
    public int PeerMtu { get; init; }

    /// <summary>The peer's MAC address, or null (the default) for a random one.</summary>
    public PhysicalAddress? PeerAddress { get; init; }

    private protected override void PutData(NetlinkBatch batch)
    {
        int peer = batch.BeginNest(Peer);
        batch.Header(default(LinkWire.LinkHeader)).Put(LinkWire.Name, PeerName);
        if (PeerGroup != 0)
        {
            batch.Put(LinkWire.Group, PeerGroup);
        }

        if (PeerMtu != 0)
        {
            batch.Put(LinkWire.Mtu, PeerMtu);
        }

        if (PeerAddress is { } address)
        {
            batch.Put(LinkWire.HardwareAddress, address.GetAddressBytes());
        }

        if (PeerNamespace is { } ns)
        {
            batch.Put(LinkWire.NamespaceDescriptor, ns.Descriptor);
        }

        batch.EndNest(peer);
    }
}

/// <summary>
/// A VXLAN tunnel (RFC 7348), which carries Ethernet frames over UDP, with no address learning or flooding. Map MAC addresses to hosts with
/// <see cref="LinkBatch.SetFdbEntry"/>, and IP addresses to MAC addresses with <see cref="LinkBatch.SetNeighbor"/>. The tunnel then
/// answers ARP and neighbor discovery locally.
/// </summary>
/// <param name="NetworkId">
/// The VXLAN network identifier (VNI), from 1 to 16,777,215. It must be unique in the namespace where the link is created.
/// </param>
internal sealed record VxlanLink(uint NetworkId) : LinkKind("vxlan")
{
    // <linux/if_link.h>: IFLA_VXLAN_…
    private const ushort Id = 1;
    private const ushort Local = 4;
    private const ushort Learning = 7;
    private const ushort PortRange = 10;
    private const ushort Proxy = 11;
    private const ushort UdpPort = 15;
    private const ushort Local6 = 17;

    /// <summary>The UDP port, which must be the same on all hosts. Default: 4789.</summary>
    public ushort Port { get; init; } = 4789;

    /// <summary>The tunnel's source address, or null (the default) to let routing choose it.</summary>
    public IPAddress? LocalAddress { get; init; }

    /// <summary>
    /// The start of the source port range. Each flow keeps one source port. The default is 0, which uses the ephemeral port range.
    /// </summary>
    public ushort FirstSourcePort { get; init; }

    /// <summary>The exclusive end of the source port range. Leave it at 0 unless <see cref="FirstSourcePort"/> is set.</summary>
    public ushort EndOfSourcePorts { get; init; }

    internal static VxlanLink Read(NetlinkAttributes data)
    {
        var link = new VxlanLink(0);
        foreach (NetlinkAttribute attribute in data)
        {
            link = attribute.Type switch
            {
                Id => link with { NetworkId = attribute.Read<uint>() },
                Local or Local6 => link with { LocalAddress = LinkWire.AddressOf(attribute) },
                UdpPort => link with { Port = attribute.BigEndian },

                // struct ifla_vxlan_port_range: two 16-bit ports in network byte order.
                PortRange when attribute.Value.Length >= 4 => link with
                {
                    FirstSourcePort = attribute.BigEndian,
                    EndOfSourcePorts = new NetlinkAttribute(PortRange, attribute.Value[2..]).BigEndian,
                },
                _ => link,
            };
        }

        return link;
    }

    private protected override void PutData(NetlinkBatch batch)
    {
        batch.Put(Id, NetworkId).PutBigEndian(UdpPort, Port).Put(Learning, (byte)0).Put(Proxy, (byte)1);
        if (EndOfSourcePorts > 0)
        {
            batch.Put(
                PortRange,
                [(byte)(FirstSourcePort >> 8), (byte)FirstSourcePort, (byte)(EndOfSourcePorts >> 8), (byte)EndOfSourcePorts]
            );
        }

        if (LocalAddress is { } local)
        {
            batch.Put(local.AddressFamily == System.Net.Sockets.AddressFamily.InterNetworkV6 ? Local6 : Local, local.GetAddressBytes());
        }
    }
}
