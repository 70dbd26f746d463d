// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Networking.Overlays;

/// <summary>
/// The connections of one service task, counted on this host. Includes connections from tasks on this host, and connections through its
/// published ports.
/// </summary>
/// <param name="Network">The name of the network.</param>
/// <param name="Service">The name of the service.</param>
/// <param name="Backend">The name of the task.</param>
/// <param name="Address">The address of the task.</param>
/// <param name="ActiveConnections">The number of open connections.</param>
/// <param name="Connections">
/// The total number of connections. Without IPVS, this includes only connections that the kernel still tracks. For TCP, this is the case
/// for a few minutes.
/// </param>
public sealed record BackendStatistics(
    string Network,
    string Service,
    string Backend,
    IPAddress Address,
    long ActiveConnections,
    long Connections
);
