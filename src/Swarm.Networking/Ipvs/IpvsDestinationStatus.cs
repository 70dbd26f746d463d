// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Ipvs;

/// <summary>A destination in the kernel and its current state.</summary>
/// <param name="Destination">The settings.</param>
/// <param name="ActiveConnections">The number of established connections.</param>
/// <param name="InactiveConnections">The number of connections in other states.</param>
/// <param name="PersistentConnections">The number of clients that stay with this destination because of persistence.</param>
/// <param name="Statistics">The counters.</param>
public readonly record struct IpvsDestinationStatus(
    IpvsDestination Destination,
    uint ActiveConnections,
    uint InactiveConnections,
    uint PersistentConnections,
    IpvsStatistics Statistics
);
