// SPDX-License-Identifier: Apache-2.0
using Swarm.Scheduler;

namespace Swarm.Client;

/// <summary>The reason why a node cannot run a task. Immutable.</summary>
/// <param name="NodeId">The node ID.</param>
/// <param name="Node">The node name.</param>
/// <param name="Reason">The machine-readable reason.</param>
/// <param name="Text">The human-readable reason, such as "8 GiB of memory needed, 3.5 GiB free".</param>
public sealed record IneligibleNode(string NodeId, string Node, PlacementReason Reason, string Text)
{
    /// <summary>Gets whether the node meets the task's constraints but is not ready or not active.</summary>
    internal bool IsOnlyUnavailable { get; init; }
}
