// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Networking.Overlays;

/// <summary>A task or balancer on another host.</summary>
/// <param name="Addresses">The peer's addresses on the network.</param>
/// <param name="Host">The remote host's <see cref="HostNetworks.Address"/>.</param>
public sealed record OverlayPeer(IReadOnlyList<IPAddress> Addresses, IPAddress Host);
