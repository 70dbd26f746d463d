// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Networking.Ipvs;

/// <summary>The settings for a virtual service's destination (real server).</summary>
/// <param name="Address">The address.</param>
/// <param name="Port">The port. For firewall-mark services, use 0 to preserve the original destination port.</param>
public sealed record IpvsDestination(IPAddress Address, ushort Port)
{
    /// <summary>Gets the packet forwarding method. The default is NAT.</summary>
    public IpvsForwarding Forwarding { get; init; }

    /// <summary>
    /// Gets the relative weight used by weighted schedulers, from 0 to 2^31-1. The default is 1. A weight of 0 stops new connections
    /// without affecting existing ones.
    /// </summary>
    public int Weight { get; init; } = 1;

    /// <summary>
    /// Gets the connection count above which the destination stops receiving new connections. The default is 0, meaning no limit.
    /// </summary>
    public uint UpperThreshold { get; init; }

    /// <summary>
    /// Gets the connection count below which a destination that hit the upper threshold resumes receiving connections. The default is 0,
    /// meaning three quarters of the upper threshold.
    /// </summary>
    public uint LowerThreshold { get; init; }
}
