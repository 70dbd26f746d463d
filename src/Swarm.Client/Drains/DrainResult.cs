// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>What a finished drain has left on its nodes. Immutable.</summary>
/// <param name="Warnings">Sentences naming the volumes, workspaces and snapshots that would be lost with the nodes.</param>
public sealed record DrainResult(IReadOnlyList<string> Warnings)
{
    /// <summary>Gets whether nothing is left. The cluster doesn't track the files in bind mounts and anonymous volumes.</summary>
    public bool IsEmpty => Warnings.Count == 0;
}
