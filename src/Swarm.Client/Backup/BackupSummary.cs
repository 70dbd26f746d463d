// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>Describes a backup that has been fully read and verified.</summary>
/// <param name="ClusterId">The id of the cluster that was backed up.</param>
/// <param name="ClusterName">The name of that cluster.</param>
/// <param name="Index">The index of the last log entry that the backup includes.</param>
/// <param name="CreatedAt">When the backup was taken, according to the manager's clock.</param>
/// <param name="Program">The software that created the backup.</param>
/// <param name="IsEncrypted">True if the file is encrypted.</param>
/// <param name="Bytes">The size of the file in bytes.</param>
/// <param name="Counts">The object count for each kind, in restore order. Kinds with no objects are omitted.</param>
/// <param name="Nodes">The nodes at the time of the backup, for information only. A restore does not create nodes.</param>
public sealed record BackupSummary(
    string ClusterId,
    string ClusterName,
    ulong Index,
    DateTimeOffset CreatedAt,
    string Program,
    bool IsEncrypted,
    long Bytes,
    IReadOnlyList<KeyValuePair<string, int>> Counts,
    IReadOnlyList<Node> Nodes
)
{
    /// <summary>Gets whether the backup was taken with <see cref="SaveBackupOptions.WithData"/>.</summary>
    public bool HasData { get; init; }

    /// <summary>Gets the volumes and workspaces whose files are in the backup, such as "volume rows on node-1".</summary>
    public IReadOnlyList<string> Data { get; init; } = [];

    /// <summary>Gets how many of the <see cref="Bytes"/> are those files.</summary>
    public long DataBytes { get; init; }

    /// <summary>Gets the files that are not in the backup. Without data, those are all volumes and workspaces.</summary>
    public IReadOnlyList<string> LeftOut { get; init; } = [];

    /// <summary>
    /// Gets the memory, in bytes, that must be available to .NET on the leader to restore this backup. In a container, .NET can use 75% of
    /// the memory limit.
    /// </summary>
    public long RequiredMemory => MemoryBudget.GetMemoryForRestore(Bytes - DataBytes);
}
