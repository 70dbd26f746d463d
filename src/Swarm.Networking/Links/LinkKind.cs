// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.NetworkInformation;
using Swarm.Networking.Netlink;

namespace Swarm.Networking.Links;

/// <summary>The type of a new link, with its settings.</summary>
internal abstract record LinkKind
{
    private protected LinkKind(string name) => Name = name;

    /// <summary>The name of this type in the kernel.</summary>
    public string Name { get; }

    /// <summary>Adds the settings of this type to a message.</summary>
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
/// A bridge: a switch that connects its ports. A link becomes a port if the bridge is its <see cref="LinkSettings.Master"/>. The bridge
/// uses the smallest MTU of its ports, unless you set the MTU after you create the bridge.
/// </summary>
internal sealed record BridgeLink() : LinkKind("bridge")
{
    private const ushort DefaultVlan = 39;

    // Without a default VLAN, the kernel does not create a VLAN entry for each port.
    private protected override void PutData(NetlinkBatch batch) => batch.Put(DefaultVlan, (ushort)0);
}

/// <summary>
/// A pair of links. Packets that enter one end leave at the other end. The two ends are often in different network namespaces.
/// </summary>
/// <param name="PeerName">The name of the other end.</param>
internal sealed record VethLink(string PeerName) : LinkKind("veth")
{
    private const ushort Peer = 1;

    /// <summary>
    /// The network namespace of the other end. Default: null, which means the same namespace. Do not dispose this object before the batch
    /// was applied.
    /// </summary>
    public NetworkNamespace? PeerNamespace { get; init; }

    /// <summary>The group of the other end, as in <see cref="LinkSettings.Group"/>. Default: 0.</summary>
    public int PeerGroup { get; init; }

    /// <summary>The largest packet of the other end in bytes. Default: 0, which means the default of the kernel: 1,500.</summary>
    public int PeerMtu { get; init; }

    /// <summary>The link address of the other end. Default: null, which means a random address.</summary>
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
/// A tunnel that transports Ethernet frames in UDP packets (VXLAN, RFC 7348). It does not learn addresses and does not broadcast. Use
/// <see cref="LinkBatch.SetFdbEntry"/> to set the host for each link address. Use <see cref="LinkBatch.SetNeighbour"/> to set the link
/// address for each IP address. The tunnel then responds to address requests itself.
/// </summary>
/// <param name="NetworkId">
/// The number of the network, 1 to 16,777,215. The namespace in which the links are created can have only one link for each number.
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

    /// <summary>The local address of the tunnel. Default: null, which means that the route selects the address.</summary>
    public IPAddress? LocalAddress { get; init; }

    /// <summary>
    /// The first source port. All packets of one flow have the same source port. Default: 0, which uses the kernel's port range for
    /// programs.
    /// </summary>
    public ushort FirstSourcePort { get; init; }

    /// <summary>The port after the last source port. Default: 0, for use without <see cref="FirstSourcePort"/>.</summary>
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

                // The value has two ports of 2 bytes each, in network byte order (struct ifla_vxlan_port_range).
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
