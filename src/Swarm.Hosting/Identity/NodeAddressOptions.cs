// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>
/// The addresses with which a node entered its cluster, if they differ from its <see cref="SwarmNodeOptions"/>. The node uses them until it
/// leaves the cluster. Immutable.
/// </summary>
/// <param name="Listen">The address on which a manager listens, as in <see cref="SwarmNodeOptions.Listen"/>.</param>
/// <param name="Advertise">The address of a manager for other nodes, as in <see cref="SwarmNodeOptions.Advertise"/>.</param>
/// <param name="DataPath">The address for traffic between tasks, as in <see cref="SwarmNodeOptions.DataPathAddress"/>.</param>
public sealed record NodeAddressOptions(string Listen, string Advertise, string DataPath);
