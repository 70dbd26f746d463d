// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// Stores the log and the snapshots of a member. The write queue calls <see cref="Write"/>, <see cref="InstallSnapshot"/> and
/// <see cref="Compact"/>, one at a time. The other methods can be called from any thread. If a call throws, the member stops permanently
/// and reports the error. It acknowledges nothing more.
/// </summary>
public interface IRaftStorage
{
    /// <summary>
    /// Gets the size of all files at the last write, in bytes, for metrics. Any thread can read it. Null by default: not measured.
    /// </summary>
    long? BytesOnDisk => null;

    /// <summary>
    /// Writes the entries and hard states of several batches, in order. On return they are durable if one of the batches has
    /// <see cref="Ready.MustSync"/>.
    /// </summary>
    /// <param name="batches">One or more results of <see cref="RawNode.TakeReady"/>. New entries replace all old entries with the same or a
    /// higher index.</param>
    void Write(ReadOnlySpan<Ready> batches);

    /// <summary>
    /// Starts to write a snapshot. It is invisible until it is committed. Several snapshots can be written at the same time.
    /// </summary>
    /// <param name="snapshot">The last entry and the members that the snapshot contains.</param>
    /// <returns>The object that receives the content.</returns>
    IRaftSnapshotWriter CreateSnapshot(SnapshotMetadata snapshot);

    /// <summary>Replaces the complete log by a committed snapshot that the leader sent.</summary>
    /// <param name="snapshot">The last entry and the members that the snapshot contains.</param>
    /// <param name="hardState">The hard state to store in the same step. After a crash, there must be both or neither. Null: keep the old
    /// hard state.</param>
    void InstallSnapshot(SnapshotMetadata snapshot, HardState? hardState);

    /// <summary>Opens a committed snapshot.</summary>
    /// <param name="snapshot">The last entry and the members that the snapshot contains.</param>
    /// <returns>
    /// The content. Reading checks it. It stays readable after a newer snapshot replaces it. Null if the snapshot no longer exists.
    /// </returns>
    Stream? OpenSnapshot(SnapshotMetadata snapshot);

    /// <summary>
    /// Allows the storage to delete the entries before an index, and all snapshots that are older than the latest committed one.
    /// </summary>
    /// <param name="keepFrom">The first entry to keep.</param>
    void Compact(ulong keepFrom);
}
