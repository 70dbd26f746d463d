// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>Immutable metadata for a snapshot. The content is owned by the application and is opaque to the Raft core.</summary>
public sealed class SnapshotMetadata
{
    /// <summary>The empty snapshot, which represents the state before the first entry.</summary>
    public static readonly SnapshotMetadata None = new(0, 0, ConfState.Empty);

    /// <summary>Creates snapshot metadata.</summary>
    /// <param name="index">The index of the last entry covered by the snapshot.</param>
    /// <param name="term">The term of that entry.</param>
    /// <param name="configuration">The membership as of that entry.</param>
    public SnapshotMetadata(ulong index, ulong term, ConfState configuration)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        Index = index;
        Term = term;
        Configuration = configuration;
    }

    /// <summary>Gets the index of the last entry covered by the snapshot, or 0 if there is none.</summary>
    public ulong Index { get; }

    /// <summary>Gets the term of the last entry covered by the snapshot.</summary>
    public ulong Term { get; }

    /// <summary>Gets the membership at the time of the snapshot.</summary>
    public ConfState Configuration { get; }

    /// <inheritdoc/>
    public override string ToString() => $"{Term}/{Index} {Configuration}";
}
