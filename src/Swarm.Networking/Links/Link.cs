// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using System.Net.NetworkInformation;
using Swarm.Networking.Links;

namespace Swarm.Networking.Internal;

/// <summary>A network link (interface) and its current state.</summary>
/// <param name="Index">The index in its network namespace.</param>
/// <param name="Name">The name in its network namespace.</param>
/// <param name="Kind">The type, for example <c>veth</c>, <c>bridge</c> or <c>vxlan</c>. "" for hardware and the loopback link.</param>
/// <param name="IsUp">Whether the link is enabled.</param>
/// <param name="Mtu">The largest packet in bytes.</param>
/// <param name="Address">The link address (MAC address). Null if the link has none.</param>
/// <param name="Master">The index of the bridge if the link is a port of a bridge. Otherwise 0.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record Link(int Index, string Name, string Kind, bool IsUp, int Mtu, PhysicalAddress? Address, int Master)
{
    /// <summary>The group number. 0 is the default group.</summary>
    internal int Group { get; init; }

    /// <summary>The settings of a VXLAN link. Null for other links.</summary>
    internal VxlanLink? Tunnel { get; init; }
}

/// <summary>A permanent neighbour entry: it assigns a link address to an IP address.</summary>
internal readonly record struct Neighbour(int Link, IPAddress Address, PhysicalAddress LinkAddress);

/// <summary>
/// A permanent forwarding entry of a VXLAN link (<c>bridge fdb</c>): it assigns a link address to a host at the other end of the tunnel.
/// </summary>
/// <param name="Link">The index of the VXLAN link.</param>
/// <param name="LinkAddress">The link address (MAC address).</param>
/// <param name="Remote">The IP address of the host.</param>
internal readonly record struct FdbEntry(int Link, PhysicalAddress LinkAddress, IPAddress Remote);
