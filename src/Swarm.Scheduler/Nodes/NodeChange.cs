// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>A change of a node, after which the node may be able to run more tasks.</summary>
/// <param name="NodeId">The id of the node. Empty if nothing changed.</param>
/// <param name="Kinds">The kinds of changes.</param>
/// <param name="ServiceId">The service of the task that left the node. Otherwise empty.</param>
public readonly record struct NodeChange(string NodeId, NodeChangeKinds Kinds, string ServiceId)
{
    /// <summary>Gets the value for "no change that can help a task".</summary>
    public static NodeChange None { get; } = new("", NodeChangeKinds.None, "");
}
