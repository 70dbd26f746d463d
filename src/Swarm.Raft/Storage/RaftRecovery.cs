// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Raft.Storage;

/// <summary>The content of a disk when it was opened. Immutable.</summary>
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
    /// Gets the state with which the member must start. If the index of its snapshot is not 0, first load this snapshot into the program
    /// (<see cref="RaftDisk.OpenSnapshot()"/>). All this data is durable.
    /// </summary>
    public RaftInitialState State { get; }

    /// <summary>Gets whether there was no log before. Then write the initial state of the group first.</summary>
    public bool IsNew { get; internal init; }

    /// <summary>Gets whether the directory contained no segment.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool HasNoFiles { get; init; }

    /// <summary>
    /// Gets the segment whose incomplete end was truncated; null if there was none. Usually, the truncated data was being written during a
    /// power failure, and no other member was promised this data. Without a power failure, the disk may be damaged. Report this.
    /// </summary>
    public string? TruncatedFile { get; internal init; }

    /// <summary>Gets the position in that segment where the truncated data started, in bytes.</summary>
    public long TruncatedOffset { get; internal init; }

    /// <summary>Gets the size of the truncated data in bytes.</summary>
    internal long TruncatedBytes { get; init; }

    /// <summary>
    /// Gets the number of entries in the truncated data. It contains only entries that can still be recognized, so it can be too small.
    /// </summary>
    internal int TruncatedEntries { get; init; }

    /// <summary>
    /// Gets the error of a damaged latest snapshot that was replaced by an older snapshot and the log
    /// (<see cref="RaftDiskOptions.KeepOldSnapshots"/>). Null if the latest snapshot is not damaged.
    /// </summary>
    public LogCorruptedException? DamagedSnapshot { get; internal init; }

    /// <summary>Gets the damage that <see cref="RaftDiskOptions.AcceptsLostEnd"/> has accepted; null if there is none.</summary>
    internal LogCorruptedException? LostEnd { get; init; }

    /// <summary>
    /// Gets one line for each part of the data that was damaged or incomplete, and is removed. Write these lines to the log of the program,
    /// because the operator may have to check the disk. Empty if everything is complete.
    /// </summary>
    public IReadOnlyList<string> Losses
    {
        get
        {
            var losses = new List<string>();
            if (LostEnd is { } end)
            {
                losses.Add($"{end.File} is damaged at offset {end.Offset}: {end.Finding}. The writes from there on are lost");
            }
            else if (TruncatedFile is not null)
            {
                string entries = TruncatedEntries == 0 ? "" : $" with {TruncatedEntries} entries";
                losses.Add(
                    $"{TruncatedFile}: the last {TruncatedBytes} bytes{entries} are incomplete and were removed. "
                        + "This is normal after a power failure. Otherwise, check the disk of this machine"
                );
            }

            if (DamagedSnapshot is { } snapshot)
            {
                losses.Add(
                    $"{snapshot.File} is damaged and was replaced by an older snapshot and the log: {snapshot.Finding}. Check the disk of this machine"
                );
            }

            return losses;
        }
    }
}
