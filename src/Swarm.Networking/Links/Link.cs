// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using System.Net.NetworkInformation;
using Swarm.Networking.Links;

namespace Swarm.Networking.Internal;

/// <summary>A network link (interface) and its current state.</summary>
/// <param name="Index">The interface index within its network namespace.</param>
/// <param name="Name">The interface name within its network namespace.</param>
/// <param name="Kind">
/// The link type, such as <c>veth</c>, <c>bridge</c> or <c>vxlan</c>, or an empty string for physical and loopback interfaces.
/// </param>
/// <param name="IsUp">Whether the link is administratively up.</param>
/// <param name="Mtu">The MTU in bytes.</param>
/// <param name="Address">The MAC address, or null if the link has none.</param>
/// <param name="Master">The index of the bridge that the link is attached to, or 0 if none.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record Link(int Index, string Name, string Kind, bool IsUp, int Mtu, PhysicalAddress? Address, int Master)
{
    /// <summary>The group number. 0 is the default group.</summary>
    internal int Group { get; init; }

    /// <summary>The VXLAN settings, or null for other link types.</summary>
    internal VxlanLink? Tunnel { get; init; }
}

/// <summary>A permanent neighbor entry that maps an IP address to a MAC address.</summary>
internal readonly record struct Neighbor(int Link, IPAddress Address, PhysicalAddress LinkAddress);

/// <summary>A permanent VXLAN forwarding entry (<c>bridge fdb</c>) that maps a MAC address to a remote tunnel endpoint.</summary>
/// <param name="Link">The index of the VXLAN link.</param>
/// <param name="LinkAddress">The MAC address.</param>
/// <param name="Remote">The remote host's IP address.</param>
internal readonly record struct FdbEntry(int Link, PhysicalAddress LinkAddress, IPAddress Remote);
