// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>Numbers about the nodes of a cluster, from the view of one manager. Only the leader has sessions with nodes.</summary>
/// <param name="ConnectedNodes">The number of nodes with an open session now.</param>
/// <param name="LostNodes">
/// How often a node became DOWN since the start of this manager, because its heartbeats were missing. An announced shutdown does not count.
/// </param>
internal readonly record struct DispatcherStatistics(int ConnectedNodes, long LostNodes);
