// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>A named volume on one node's disk. Volumes with the same name on different nodes hold separate data. Immutable.</summary>
/// <param name="Name">The volume name.</param>
/// <param name="NodeId">The node ID. The node may have left the cluster.</param>
/// <param name="Node">The node name.</param>
/// <param name="Slots">
/// The slots that store data in this volume, such as <c>db.1</c>, even if they currently have no task. May be empty.
/// </param>
public sealed record LocalVolume(string Name, string NodeId, string Node, IReadOnlyList<string> Slots)
{
    /// <summary>Gets whether the node is DOWN, or has left the cluster.</summary>
    public bool IsNodeLost { get; init; }

    /// <summary>Gets whether the node has left the cluster.</summary>
    public bool IsNodeRemoved { get; init; }

    /// <summary>Gets those <see cref="Slots"/> that no longer exist, because their service was removed, scaled down or changed.</summary>
    public IReadOnlyList<string> FormerSlots { get; init; } = [];
}
