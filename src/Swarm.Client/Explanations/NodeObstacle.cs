// SPDX-License-Identifier: Apache-2.0
using Swarm.Scheduler;

namespace Swarm.Client;

/// <summary>The reason why a node cannot run a task. Immutable.</summary>
/// <param name="NodeId">The id of the node.</param>
/// <param name="Node">The name of the node.</param>
/// <param name="Reason">The reason, for programs.</param>
/// <param name="Text">The reason for people, with the needed and the free amounts. Example: "8 GiB of memory needed, 3.5 GiB free".</param>
public sealed record NodeObstacle(string NodeId, string Node, PlacementReason Reason, string Text)
{
    /// <summary>Gets whether the node meets the constraints of the task, but is not ready or not active.</summary>
    internal bool IsOnlyAway { get; init; }
}
