// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;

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

    /// <summary>Gets the services, runs, sandboxes, workspaces and pools that use it.</summary>
    public IReadOnlyList<VolumeUser> Users { get; init; } = [];

    /// <summary>Gets how safe its current files are.</summary>
    public ProtectionLevel Protection { get; init; }

    /// <summary>Gets why <see cref="Protection"/> is not <see cref="ProtectionLevel.Replicated"/>, or an empty string.</summary>
    public string ProtectionMessage { get; init; } = "";

    /// <summary>Gets its latest snapshot that can be read, with only the holders that are up, or null.</summary>
    /// <remarks>If several nodes use volumes with this name, the snapshot may be of any of them.</remarks>
    public DataSnapshot? Snapshot { get; init; }

    /// <summary>Gets whether nothing can have written to it since <see cref="Snapshot"/>. Always false for a service's volume.</summary>
    public bool IsSnapshotCurrent { get; init; }

    /// <summary>Gets whether data that something needs would be lost with its node. That is never so for a cache.</summary>
    public bool IsLastCopy { get; init; }

    internal static LocalVolume From(StoredData data) =>
        new(UntrustedText.Sanitize(data.Name), data.NodeId, UntrustedText.Sanitize(data.NodeName), [.. data.Slots])
        {
            IsNodeLost = data.IsNodeLost,
            IsNodeRemoved = data.IsNodeRemoved,
            FormerSlots = [.. data.FormerSlots],
            Users = [.. data.Users.Select(static u => new VolumeUser((VolumeUserKind)u.Kind, u.Name) { IsSuspended = u.IsSuspended })],
            Protection = (ProtectionLevel)data.Protection.Level,
            ProtectionMessage = data.Protection.Message,
            Snapshot = data.Protection.Snapshot is { } snapshot ? DataSnapshot.From(snapshot) : null,
            IsSnapshotCurrent = data.Protection.IsSnapshotCurrent,
            IsLastCopy = data.Protection.SoleNodeIds.Contains(data.NodeId),
        };
}
