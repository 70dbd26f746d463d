// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Client;

/// <summary>What a restore or an import has replaced, and what it has not. Immutable.</summary>
public sealed record RestoreResult
{
    /// <summary>Gets the snapshot with the files that were replaced, or null if there were none or you skipped it.</summary>
    /// <remarks>Restore it to undo. It stays for a week, until the next restore, or until you remove its workspace or volume.</remarks>
    public DataSnapshot? Undo { get; init; }

    /// <summary>Gets the workspace's named volumes that still have the files from before the restore.</summary>
    /// <remarks>The snapshot lacks them, you left them out, or something other than the workspace has written to them since.</remarks>
    public IReadOnlyList<string> KeptVolumes { get; init; } = [];

    internal static RestoreResult From(DataOperation operation) =>
        new() { Undo = operation.Snapshots.Select(DataSnapshot.From).FirstOrDefault(), KeptVolumes = [.. operation.KeptVolumes] };
}
