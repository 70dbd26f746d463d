// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// Stores a member's log and snapshots. <see cref="Write"/>, <see cref="InstallSnapshot"/> and <see cref="Compact"/> are called
/// sequentially on the write queue; other methods can be called on any thread. If a call throws, the member reports the error and stops
/// permanently, without acknowledging anything further.
/// </summary>
public interface IRaftStorage
{
    /// <summary>
    /// Gets the total file size in bytes as of the last write, or null (the default) if it is not measured. Metrics may read it from any
    /// thread.
    /// </summary>
    long? BytesOnDisk => null;

    /// <summary>
    /// Writes each batch's entries and hard state, in order. If any batch has <see cref="Ready.MustSync"/> set, the data must be durable on
    /// return.
    /// </summary>
    /// <param name="batches">One or more results of <see cref="RawNode.TakeReady"/>. New entries replace all old entries with the same or a
    /// higher index.</param>
    void Write(ReadOnlySpan<Ready> batches);

    /// <summary>Begins writing a snapshot, which is not visible until committed. Several snapshots can be written concurrently.</summary>
    /// <param name="snapshot">The snapshot metadata.</param>
    /// <returns>A writer for the snapshot content.</returns>
    IRaftSnapshotWriter CreateSnapshot(SnapshotMetadata snapshot);

    /// <summary>Replaces the entire log with a committed snapshot received from the leader.</summary>
    /// <param name="snapshot">The snapshot metadata.</param>
    /// <param name="hardState">The hard state to store atomically with the snapshot, or null to keep the current one.</param>
    void InstallSnapshot(SnapshotMetadata snapshot, HardState? hardState);

    /// <summary>Opens a committed snapshot.</summary>
    /// <param name="snapshot">The snapshot metadata.</param>
    /// <returns>
    /// The content, or null if the snapshot no longer exists. The stream verifies data as it is read, and stays readable after the snapshot
    /// is superseded.
    /// </returns>
    Stream? OpenSnapshot(SnapshotMetadata snapshot);

    /// <summary>Allows the storage to delete entries before the given index, and snapshots older than the latest committed one.</summary>
    /// <param name="keepFrom">The index of the first entry to keep.</param>
    void Compact(ulong keepFrom);
}
