// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;

namespace Swarm.Networking.Ipvs;

/// <summary>
/// Traffic counters and rates for a service or destination. Counters accumulate from creation or from the last call to
/// <see cref="IpvsClient.ResetStatistics"/>. The kernel updates the values every two seconds.
/// </summary>
[StructLayout(LayoutKind.Sequential)]
public readonly record struct IpvsStatistics
{
    /// <summary>Gets the number of connections.</summary>
    public ulong Connections { get; init; }

    /// <summary>Gets the number of packets from clients.</summary>
    public ulong PacketsIn { get; init; }

    /// <summary>Gets the number of packets sent to clients through this machine.</summary>
    public ulong PacketsOut { get; init; }

    /// <summary>Gets the number of bytes from clients.</summary>
    public ulong BytesIn { get; init; }

    /// <summary>Gets the number of bytes sent to clients through this machine.</summary>
    public ulong BytesOut { get; init; }

    /// <summary>Gets the smoothed rate of new connections per second.</summary>
    public ulong ConnectionsPerSecond { get; init; }

    /// <summary>Gets the inbound rate in packets per second.</summary>
    public ulong PacketsInPerSecond { get; init; }

    /// <summary>Gets the outbound rate in packets per second.</summary>
    public ulong PacketsOutPerSecond { get; init; }

    /// <summary>Gets the inbound rate in bytes per second.</summary>
    public ulong BytesInPerSecond { get; init; }

    /// <summary>Gets the outbound rate in bytes per second.</summary>
    public ulong BytesOutPerSecond { get; init; }
}
