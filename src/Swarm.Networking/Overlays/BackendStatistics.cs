// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Networking.Overlays;

/// <summary>
/// Connection counts for a service task as seen from this host, covering connections from local tasks and through this host's published
/// ports.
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
    /// Gets the total number of connections. Without IPVS, only those still tracked by the kernel are counted; closed TCP connections drop
    /// out after a few minutes.
    /// </summary>
    public long Connections { get; init; }
}
