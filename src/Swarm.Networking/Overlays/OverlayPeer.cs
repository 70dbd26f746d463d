// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.NetworkInformation;
using System.Text.Json.Serialization;

namespace Swarm.Networking.Overlays;

/// <summary>A task or balancer on another host.</summary>
/// <param name="Addresses">The peer's addresses on the network.</param>
/// <param name="Host">The remote host's <see cref="HostNetworks.Address"/>.</param>
public sealed record OverlayPeer(IReadOnlyList<IPAddress> Addresses, IPAddress Host)
{
    /// <summary>Gets the peer's MAC address, which is derived from its IP addresses so that every host can compute it.</summary>
    [JsonIgnore]
    public PhysicalAddress LinkAddress => Addresses.Count > 0 ? OverlayPlan.LinkAddressOf(Addresses) : PhysicalAddress.None;
}
