// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Client;

/// <summary>The files of a workspace or a volume at one moment. Immutable.</summary>
/// <param name="Id">The snapshot's ID.</param>
public sealed record DataSnapshot(string Id)
{
    /// <summary>Gets the name that you gave it, or null. Names need not be unique.</summary>
    public string? Name { get; init; }

    /// <summary>Gets the workspace that it was taken of, or null.</summary>
    public string? SandboxId { get; init; }

    /// <summary>Gets the volume that it was taken of, or null.</summary>
    public string? Volume { get; init; }

    /// <summary>Gets the workspace's image, or null.</summary>
    public string? Image { get; init; }

    /// <summary>Gets when it was taken.</summary>
    public DateTimeOffset CreatedAt { get; init; }

    /// <summary>Gets the compressed bytes of one copy, including what it shares with other snapshots, and without its image.</summary>
    public long Size { get; init; }

    /// <summary>Gets the compressed bytes that it added to the previous snapshot.</summary>
    public long AddedSize { get; init; }

    /// <summary>Gets the IDs of the nodes that have a copy.</summary>
    public IReadOnlyList<string> NodeIds { get; init; } = [];

    /// <summary>Gets whether the cluster took it unasked, and will replace it with the next one of its kind.</summary>
    public bool IsAutomatic { get; init; }

    /// <summary>Gets whether it has the files that a restore, an import or a new image replaced.</summary>
    public bool IsUndo { get; init; }

    /// <summary>Gets the workspace's named volumes whose files it has.</summary>
    public IReadOnlyList<string> Volumes { get; init; } = [];

    /// <summary>Gets the named volumes that the workspace writes to and that it lacks, such as shared ones and caches.</summary>
    public IReadOnlyList<string> OmittedVolumes { get; init; } = [];

    internal bool OmitsVolumes { get; private init; }

    /// <summary>Gets the same snapshot, for a restore, a fork or an export that leaves out the workspace's named volumes.</summary>
    public DataSnapshot WithoutVolumes() =>
        this with
        {
            OmitsVolumes = true,
            Volumes = [],
            OmittedVolumes = [.. OmittedVolumes, .. Volumes],
        };

    internal static DataSnapshot From(SnapshotInfo info) =>
        new(info.Id)
        {
            Name = OrNull(info.Name),
            SandboxId = OrNull(info.SandboxId),
            Volume = OrNull(info.Volume),
            Image = OrNull(info.Image),
            CreatedAt = info.CreatedAt?.ToDateTimeOffset() ?? default,
            Size = info.Size,
            AddedSize = info.AddedSize,
            NodeIds = [.. info.NodeIds],
            IsAutomatic = info.IsAutomatic,
            IsUndo = info.IsUndo,
            Volumes = [.. info.Volumes],
            OmittedVolumes = [.. info.OmittedVolumes],
        };

    internal static string? OrNull(string text) => text.Length > 0 ? text : null;
}
