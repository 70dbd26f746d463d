// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>A named volume on the disk of one node. A volume with the same name on another node has other data. Immutable.</summary>
/// <param name="Name">The name of the volume.</param>
/// <param name="NodeId">The id of the node. The node can have left the cluster.</param>
/// <param name="Node">The name of the node.</param>
/// <param name="Slots">The slots whose data is here, such as <c>db.1</c>, also if they have no task now. Can be empty.</param>
public sealed record LocalVolume(string Name, string NodeId, string Node, IReadOnlyList<string> Slots)
{
    /// <summary>Gets whether the node is DOWN, or has left the cluster.</summary>
    public bool IsNodeLost { get; init; }

    /// <summary>Gets whether the node has left the cluster.</summary>
    public bool IsNodeRemoved { get; init; }

    /// <summary>Gets those <see cref="Slots"/> that no longer exist, because their service was removed, scaled down or changed.</summary>
    public IReadOnlyList<string> FormerSlots { get; init; } = [];
}
