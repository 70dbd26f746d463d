// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Ipvs;

/// <summary>A destination in the kernel and its current state.</summary>
public readonly record struct IpvsDestinationStatus
{
    /// <summary>Gets the settings.</summary>
    public required IpvsDestination Destination { get; init; }

    /// <summary>Gets the number of established connections.</summary>
    public uint ActiveConnections { get; init; }

    /// <summary>Gets the number of connections in other states.</summary>
    public uint InactiveConnections { get; init; }

    /// <summary>Gets the number of clients pinned to this destination by persistence.</summary>
    public uint PersistentConnections { get; init; }

    /// <summary>Gets the counters.</summary>
    public IpvsStatistics Statistics { get; init; }
}
