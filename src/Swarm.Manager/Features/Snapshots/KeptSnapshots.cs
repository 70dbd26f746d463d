// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Stores the snapshots that outlast an operation, and names them in its result.</summary>
internal static class KeptSnapshots
{
    public static readonly TimeSpan UndoTime = TimeSpan.FromDays(7);
    public static readonly TimeSpan TemporaryTime = TimeSpan.FromDays(1);

    /// <summary>Stores a snapshot that the user asked for.</summary>
    public static void Publish(IStoreTransaction tx, DataOperationRecord operation, SnapshotRecord snapshot)
    {
        snapshot.Info.Name = operation.Spec.Name;
        snapshot.ExpiresAt = operation.Spec.IsTemporary ? tx.Now + TemporaryTime.ToDuration() : null;
        SnapshotRecords.Save(tx, snapshot);
        operation.Status.Snapshots.Add(snapshot.Info);
    }

    /// <summary>Stores the files that an operation has replaced, in place of those from the one before it.</summary>
    /// <param name="volumeNodeId">The node of the volume, or an empty string for a workspace.</param>
    /// <returns>The new snapshot's ID.</returns>
    public static string KeepForUndo(IStoreTransaction tx, DataOperationRecord operation, SnapshotRecord replaced, string volumeNodeId)
    {
        SnapshotInfo source = replaced.Info;
        string id = SnapshotRecords.GetUndoPrefix(source.SandboxId, source.Volume) + tx.Ids.NewId();
        SnapshotRecord undo = OwnVolumes.Share(tx, replaced, id, isAutomatic: true);
        undo.Info.IsUndo = true;
        undo.VolumeNodeId = volumeNodeId;

        // A new image drops files for good, so they don't expire, and a later restore doesn't displace them.
        undo.ExpiresAt = operation.Spec.Image.Length > 0 ? null : tx.Now + UndoTime.ToDuration();
        foreach (SnapshotRecord earlier in SnapshotRecords.FindUndo(tx, source.SandboxId, source.Volume))
        {
            if (earlier.ExpiresAt is null && undo.ExpiresAt is null)
            {
                // Someone who changes back from a broken image still needs the files from before it.
                SnapshotRecords.Save(tx, earlier.WithExpiresAt(tx.Now + UndoTime.ToDuration()));
            }
            else if (earlier.VolumeNodeId == volumeNodeId && earlier.ExpiresAt is not null && undo.ExpiresAt is not null)
            {
                SnapshotRecords.Remove(tx, earlier.Info.Id);
            }
        }

        SnapshotRecords.Save(tx, undo);
        operation.Status.Snapshots.Add(undo.Info);
        return id;
    }
}
