// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;

namespace Swarm.Networking.Ipvs;

/// <summary>
/// The counters of a service or destination, and the current rates. The counters start when the service or destination is created, or at
/// the last call of <see cref="IpvsClient.ResetStatistics"/>. The kernel updates the values every two seconds.
/// </summary>
[StructLayout(LayoutKind.Sequential)]
public readonly record struct IpvsStatistics
{
    /// <summary>Gets the number of connections.</summary>
    public ulong Connections { get; init; }

    /// <summary>Gets the number of packets from clients.</summary>
    public ulong PacketsIn { get; init; }

    /// <summary>Gets the number of packets to clients that passed this machine.</summary>
    public ulong PacketsOut { get; init; }

    /// <summary>Gets the number of bytes from clients.</summary>
    public ulong BytesIn { get; init; }

    /// <summary>Gets the number of bytes to clients that passed this machine.</summary>
    public ulong BytesOut { get; init; }

    /// <summary>Gets the new connections per second. The kernel smooths this value.</summary>
    public ulong ConnectionsPerSecond { get; init; }

    /// <summary>Gets the packets from clients per second.</summary>
    public ulong PacketsInPerSecond { get; init; }

    /// <summary>Gets the packets to clients per second.</summary>
    public ulong PacketsOutPerSecond { get; init; }

    /// <summary>Gets the bytes from clients per second.</summary>
    public ulong BytesInPerSecond { get; init; }

    /// <summary>Gets the bytes to clients per second.</summary>
    public ulong BytesOutPerSecond { get; init; }
}
