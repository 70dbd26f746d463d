// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Manager.Internal;

/// <summary>Statistics for the nodes that one manager serves.</summary>
/// <param name="ConnectedNodes">The number of nodes that currently have a session open with this manager.</param>
/// <param name="LostNodes">
/// How many times a node has been marked DOWN for missed heartbeats since this manager started. Announced shutdowns are not counted.
/// </param>
/// <param name="HeldNodes">How many overdue nodes the leader has not yet marked DOWN, because many went missing together.</param>
/// <param name="FollowingNodes">The number of nodes that have a network state stream open. Only the leader has any.</param>
/// <param name="NetworkChangesSent">The number of network changes sent to nodes since this manager started.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ManagerStatistics(
    int ConnectedNodes,
    long LostNodes,
    int HeldNodes,
    int FollowingNodes,
    long NetworkChangesSent
);
