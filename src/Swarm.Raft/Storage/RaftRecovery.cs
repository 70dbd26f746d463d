// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Raft.Storage;

/// <summary>The immutable state recovered when a disk was opened.</summary>
public sealed class RaftRecovery
{
    internal RaftRecovery(LogIdentity identity, RaftInitialState state)
    {
        Identity = identity;
        State = state;
    }

    /// <summary>Gets the owner of the log.</summary>
    public LogIdentity Identity { get; }

    /// <summary>
    /// Gets the durable state to start the member from. If its snapshot index is nonzero, restore that snapshot first (see
    /// <see cref="RaftDisk.OpenSnapshot()"/>).
    /// </summary>
    public RaftInitialState State { get; }

    /// <summary>Gets whether the log is new. If so, write the group's initial state before starting.</summary>
    public bool IsNew { get; internal init; }

    /// <summary>Gets whether the directory contained no segment.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool HasNoFiles { get; init; }

    /// <summary>
    /// Gets the segment whose torn tail was truncated, if any. This is normal after a power failure, and affects only unacknowledged data.
    /// Otherwise, it may indicate a faulty disk, so report it.
    /// </summary>
    public string? TruncatedFile { get; internal init; }

    /// <summary>Gets the byte offset at which the segment was truncated.</summary>
    public long TruncatedOffset { get; internal init; }

    /// <summary>Gets the size of the truncated data in bytes.</summary>
    internal long TruncatedBytes { get; init; }

    /// <summary>Gets the number of recognizable entries in the truncated data. The actual number may be higher.</summary>
    internal int TruncatedEntries { get; init; }

    /// <summary>
    /// Gets the error that made recovery fall back to an older snapshot (see <see cref="RaftDiskOptions.KeepOldSnapshots"/>), or null if
    /// the latest snapshot is intact.
    /// </summary>
    public LogCorruptedException? CorruptSnapshot { get; internal init; }

    /// <summary>Gets the corruption tolerated because of <see cref="RaftDiskOptions.AllowLostTail"/>, if any.</summary>
    internal LogCorruptedException? LostTail { get; init; }

    /// <summary>
    /// Gets a message for each piece of corrupt or incomplete data that was discarded, if any. Log these, because an operator may need to
    /// check the disk.
    /// </summary>
    public IReadOnlyList<string> DataLossWarnings
    {
        get
        {
            var losses = new List<string>();
            if (LostTail is { } end)
            {
                losses.Add($"{end.File} is corrupt at offset {end.Offset}: {end.Detail}. All writes from that point on were lost");
            }
            else if (TruncatedFile is not null)
            {
                string entries = TruncatedEntries == 0 ? "" : $" ({TruncatedEntries} entries)";
                losses.Add(
                    $"{TruncatedFile}: the last {TruncatedBytes} bytes{entries} were incomplete and have been truncated. "
                        + "This is normal after a power failure. Otherwise, check this machine's disk"
                );
            }

            if (CorruptSnapshot is { } snapshot)
            {
                losses.Add(
                    $"{snapshot.File} is corrupt and the state was recovered from an older snapshot and the log: {snapshot.Detail}. "
                        + "Check this machine's disk"
                );
            }

            return losses;
        }
    }
}
