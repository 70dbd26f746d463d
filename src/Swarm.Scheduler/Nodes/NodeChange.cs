// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>A change that may allow a node to accept more tasks.</summary>
public readonly record struct NodeChange
{
    /// <summary>Gets the node ID, or an empty string if nothing changed.</summary>
    public required string NodeId { get; init; }

    /// <summary>Gets what changed.</summary>
    public NodeChangeKinds Kinds { get; init; }

    /// <summary>Gets the service ID of the task that left the node, or an empty string for other changes.</summary>
    public required string ServiceId { get; init; }

    /// <summary>Gets a value indicating that nothing relevant to placement changed.</summary>
    public static NodeChange None { get; } = new() { NodeId = "", ServiceId = "" };
}
