// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>The disk space of a workspace or a volume. Immutable.</summary>
/// <param name="Name">The workspace's ID, or the volume's name.</param>
/// <param name="NodeId">Its node, or an empty string for a workspace that exists only as a snapshot.</param>
/// <param name="Size">The bytes of its files, or null if its node can't tell. A workspace's image and named volumes don't count.</param>
/// <param name="SnapshotSize">The compressed bytes of one copy of all its snapshots.</param>
public sealed record DiskUsage(string Name, string NodeId, long? Size, long SnapshotSize)
{
    /// <summary>Gets why <see cref="Size"/> is unknown, or null.</summary>
    public string? Error { get; init; }
}
