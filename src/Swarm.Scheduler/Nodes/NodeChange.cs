// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>A change of a node, after which the node may be able to run more tasks.</summary>
public readonly record struct NodeChange
{
    /// <summary>Gets the id of the node. Empty if nothing changed.</summary>
    public required string NodeId { get; init; }

    /// <summary>Gets the kinds of changes.</summary>
    public NodeChangeKinds Kinds { get; init; }

    /// <summary>Gets the service of the task that left the node. Otherwise empty.</summary>
    public required string ServiceId { get; init; }

    /// <summary>Gets the value for "no change that can help a task".</summary>
    public static NodeChange None { get; } = new() { NodeId = "", ServiceId = "" };
}
