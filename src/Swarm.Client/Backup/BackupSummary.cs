// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>The summary of a backup whose file was completely read and checked.</summary>
/// <param name="ClusterId">The id of the cluster that was backed up.</param>
/// <param name="ClusterName">The name of that cluster.</param>
/// <param name="Index">The index of the last log entry that the backup includes.</param>
/// <param name="CreatedAt">The time of the backup, from the clock of the manager.</param>
/// <param name="Program">The program that created the backup.</param>
/// <param name="IsEncrypted">True if the file is encrypted.</param>
/// <param name="Bytes">The size of the file in bytes.</param>
/// <param name="Counts">The number of objects of each kind, in the order of a restore. Kinds without objects are not included.</param>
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
    /// <summary>Gets the bytes that .NET must be able to use on the leader for a restore. In a container, it can use 75 % of the limit.</summary>
    public long RequiredMemory => MemoryBudget.GetMemoryForRestore(Bytes);
}
