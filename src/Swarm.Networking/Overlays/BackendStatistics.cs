// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Networking.Overlays;

/// <summary>
/// The connections of one service task, counted on this host. Includes connections from tasks on this host, and connections through its
/// published ports.
/// </summary>
public sealed record BackendStatistics
{
    /// <summary>Gets the name of the network.</summary>
    public required string Network { get; init; }

    /// <summary>Gets the name of the service.</summary>
    public required string Service { get; init; }

    /// <summary>Gets the name of the task.</summary>
    public required string Backend { get; init; }

    /// <summary>Gets the address of the task.</summary>
    public required IPAddress Address { get; init; }

    /// <summary>Gets the number of open connections.</summary>
    public long ActiveConnections { get; init; }

    /// <summary>
    /// Gets the total number of connections. Without IPVS, this includes only connections that the kernel still tracks. For TCP, this is
    /// the case for a few minutes.
    /// </summary>
    public long Connections { get; init; }
}
