// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;

namespace Swarm.Networking.Ipvs;

/// <summary>
/// The counters of a service or destination, and the current rates. The counters start when the service or destination is created, or at
/// the last call of <see cref="IpvsClient.ResetStatistics"/>. The kernel updates the values every two seconds.
/// </summary>
/// <param name="Connections">The number of connections.</param>
/// <param name="PacketsIn">The number of packets from clients.</param>
/// <param name="PacketsOut">The number of packets to clients that passed this machine.</param>
/// <param name="BytesIn">The number of bytes from clients.</param>
/// <param name="BytesOut">The number of bytes to clients that passed this machine.</param>
/// <param name="ConnectionsPerSecond">New connections per second. The kernel smooths this value.</param>
/// <param name="PacketsInPerSecond">Packets from clients per second.</param>
/// <param name="PacketsOutPerSecond">Packets to clients per second.</param>
/// <param name="BytesInPerSecond">Bytes from clients per second.</param>
/// <param name="BytesOutPerSecond">Bytes to clients per second.</param>
[StructLayout(LayoutKind.Sequential)]
public readonly record struct IpvsStatistics(
    ulong Connections,
    ulong PacketsIn,
    ulong PacketsOut,
    ulong BytesIn,
    ulong BytesOut,
    ulong ConnectionsPerSecond,
    ulong PacketsInPerSecond,
    ulong PacketsOutPerSecond,
    ulong BytesInPerSecond,
    ulong BytesOutPerSecond
);
