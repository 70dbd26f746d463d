// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Gossip;

/// <summary>A published port of a service. Immutable.</summary>
/// <param name="Name">The name. Usually empty.</param>
/// <param name="Protocol">The protocol. 0: TCP, 1: UDP, 2: SCTP. SwarmKit's API uses the same numbers.</param>
/// <param name="TargetPort">The port of the containers.</param>
/// <param name="PublishedPort">The port on each node.</param>
public readonly record struct ServiceEndpointPort(string Name, int Protocol, ushort TargetPort, ushort PublishedPort);
