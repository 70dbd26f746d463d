// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Ipvs;

/// <summary>Connection idle timeouts, in whole seconds. When setting them, zero keeps the current value.</summary>
/// <param name="Tcp">The timeout for established TCP connections. The kernel default is 900 s.</param>
/// <param name="TcpFin">The timeout for TCP connections after a FIN. The kernel default is 120 s.</param>
/// <param name="Udp">The timeout for UDP flows. The kernel default is 300 s.</param>
public readonly record struct IpvsTimeouts(TimeSpan Tcp, TimeSpan TcpFin, TimeSpan Udp);
