// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>The result of a restore.</summary>
/// <param name="Backup">The summary of the backup.</param>
/// <param name="Restored">The number of objects created or populated from the backup.</param>
/// <param name="Present">The number of objects that already existed with the same content.</param>
/// <param name="Resumed">True if this restore continued an earlier, interrupted restore of the same backup.</param>
public sealed record RestoreSummary(BackupSummary Backup, ulong Restored, ulong Present, bool Resumed)
{
    /// <summary>Gets the number of existing objects that differ from the backup and were left unchanged.</summary>
    public ulong Skipped { get; init; }

    /// <summary>Gets descriptions of how the first 100 <see cref="Skipped"/> objects differ from the backup.</summary>
    public IReadOnlyList<string> Differences { get; init; } = [];

    /// <summary>Gets the volumes and workspaces whose files were restored.</summary>
    public IReadOnlyList<string> RestoredData { get; init; } = [];

    /// <summary>Gets those that were not restored because the cluster or its machines already have them, each with the reason.</summary>
    public IReadOnlyList<string> KeptData { get; init; } = [];

    /// <summary>Gets those that no node could take, each with the reason. See <see cref="RestoreBackupOptions.AllowPartial"/>.</summary>
    public IReadOnlyList<string> MissingData { get; init; } = [];
}
