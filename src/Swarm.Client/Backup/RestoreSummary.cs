// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>The result of a restore.</summary>
/// <param name="Backup">The summary of the backup.</param>
/// <param name="Restored">The number of objects that were created, or have received their data from the backup.</param>
/// <param name="Present">The number of objects that already existed with the same content.</param>
/// <param name="Resumed">True if this restore continued an earlier, interrupted restore of the same backup.</param>
public sealed record RestoreSummary(BackupSummary Backup, ulong Restored, ulong Present, bool Resumed)
{
    /// <summary>Gets the number of objects that the cluster keeps, although they differ from the backup.</summary>
    public ulong Skipped { get; init; }

    /// <summary>Gets the first 100 of the <see cref="Skipped"/> objects, each as a sentence with the difference.</summary>
    public IReadOnlyList<string> Differences { get; init; } = [];
}
