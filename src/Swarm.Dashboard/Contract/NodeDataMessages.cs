// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Dashboard.Contract;

/// <summary>The volumes and snapshots on a node.</summary>
/// <param name="Volumes">Its local volumes, by name.</param>
/// <param name="Snapshots">The newest of the snapshots that it has a copy of.</param>
/// <param name="SnapshotCount">The number of all those snapshots.</param>
/// <param name="Losses">Sentences about what would be lost with the node.</param>
internal sealed record NodeDataPage(
    IReadOnlyList<LocalVolumeRow> Volumes,
    IReadOnlyList<SnapshotRow> Snapshots,
    int SnapshotCount,
    IReadOnlyList<string> Losses
);

/// <summary>A local volume.</summary>
/// <param name="Id">Its name.</param>
/// <param name="Copy">Its users and its latest snapshot, or null while it is arriving.</param>
/// <param name="Operation">The move, snapshot or restore that is using it, if any.</param>
internal sealed record LocalVolumeRow(string Id, VolumeCopy? Copy, DataOperationRow? Operation);

/// <summary>An operation in progress.</summary>
/// <param name="Kind"><c>move</c>, <c>snapshot</c> or <c>restore</c>.</param>
/// <param name="Step">What it is doing, such as <c>copying</c>.</param>
/// <param name="Target">The ID of the node that it writes to, if any.</param>
/// <param name="DoneBytes">The bytes that this step has processed.</param>
/// <param name="TotalBytes">The bytes that this step will process, or 0 if unknown.</param>
/// <param name="Error">Why it failed and what to do, if it has.</param>
internal sealed record DataOperationRow(string Kind, string Step, string? Target, long DoneBytes, long TotalBytes, string? Error);

/// <summary>A snapshot. Its name and source may come from the application's users, so treat them as untrusted.</summary>
/// <param name="Id">Its ID.</param>
/// <param name="Name">The name that the user gave it, if any.</param>
/// <param name="Source">The workspace or volume that it was taken of.</param>
/// <param name="IsAutomatic">Whether the cluster took it.</param>
/// <param name="CreatedAt">When it was taken.</param>
/// <param name="Bytes">The size of one copy.</param>
/// <param name="Nodes">The IDs of the nodes that have a copy.</param>
internal sealed record SnapshotRow(
    string Id,
    string? Name,
    string Source,
    bool IsAutomatic,
    DateTimeOffset CreatedAt,
    long Bytes,
    IReadOnlyList<string> Nodes
);

/// <summary>The measured size of a workspace or a volume.</summary>
/// <param name="Id">Its kind and name, such as <c>volume rows</c>.</param>
/// <param name="Bytes">The size of its files.</param>
/// <param name="SnapshotBytes">The size of one copy of its snapshots.</param>
/// <param name="Error">Why the size is unknown, if it is.</param>
internal sealed record DiskUsageRow(string Id, long Bytes, long SnapshotBytes, string? Error);
