// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;
using Change = System.Action<Swarm.Store.IStoreTransaction, Swarm.Api.Ext.DataOperationRecord>;

namespace Swarm.Manager;

/// <content>The calls for a workspace's container.</content>
internal sealed partial class OperationCalls
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    // A workspace that is starting or stopping can be read again in a moment.
    private async Task<Change?> SnapshotWorkspaceAsync(CancellationToken stop)
    {
        SandboxReference reference = operation.Spec.SnapshotSandbox;
        string[] volumes = [.. operation.Volumes.Where(static v => v.Blocker.Length == 0).Select(static volume => volume.Name)];
        SnapshotRecord? saved;
        while ((saved = await TrySaveAsync()) is null)
        {
            await Task.Delay(PollInterval, context.Mailbox.Time, stop);
        }

        // A suspension may replace the automatic snapshot at any time, so the user's record is made before its copies are.
        return (tx, stored) =>
        {
            SandboxRecord record = WorkspacePlanner.Find(tx, reference);
            SnapshotRecord latest = SnapshotRecords.Require(tx, saved.Info.Id);
            OwnVolumes.Set(tx, latest, saved.Volumes.Where(v => volumes.Contains(v.Name)).Union(OwnVolumes.GetAnonymous(saved)));
            SnapshotRecord snapshot = OwnVolumes.Share(tx, latest, tx.Ids.NewId(), isAutomatic: false);
            snapshot.Info.CreatedAt = tx.Now;

            // Its allowed domains may have changed since it was suspended.
            snapshot.Task = WorkspacePlanner.GetModel(tx, record, snapshot);
            KeptSnapshots.Publish(tx, stored, snapshot);
        };

        async Task<SnapshotRecord?> TrySaveAsync()
        {
            WorkspacePlanner.FindReadable(context.State, reference);
            try
            {
                SnapshotRecord? latest = await saver.SaveWithVolumesAsync(SandboxRecords.GetKey(reference.Id), volumes, Track(), stop);

                // Copying the automatic snapshot first sends only its new layers, and gives the user's record the same holders.
                await transfers.ReplicateAllAsync(latest?.Info.Id ?? "", stop);
                return SnapshotRecords.Find(context.State, latest?.Info.Id) is null ? null : latest;
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.Aborted)
            {
                return null;
            }
        }
    }

    private async Task<Change?> LoadWorkspaceImageAsync(CancellationToken stop)
    {
        SnapshotRecord snapshot = SnapshotRecords.Require(context.State, operation.Workspace.SnapshotId);
        ClusterTask model = WorkspacePlanner.GetModel(
            context.State,
            WorkspacePlanner.Find(context.State, operation.Spec.RestoreSandbox),
            snapshot
        );
        NodeDataResult loaded = snapshot.Image is null ? await PullAsync(model, "the workspace", stop) : await LoadSavedAsync();
        return (_, stored) => stored.Workspace.Image = loaded.Image;

        async Task<NodeDataResult> LoadSavedAsync()
        {
            try
            {
                try
                {
                    return await LoadImageAsync(snapshot.Image, model, copy: null, stop);
                }
                catch (SwarmException e) when (SnapshotTransfers.IsFailure(e) && snapshot.ImageRecordId.Length > 0)
                {
                    return await transfers.UseAsync(
                        snapshot.ImageRecordId,
                        Target,
                        copy => LoadImageAsync(snapshot.Image, model, copy.Layers[0], stop),
                        null,
                        stop
                    );
                }
            }
            catch (SwarmException e) when (SnapshotTransfers.IsFailure(e) && e.Code != SwarmErrorCode.Unavailable)
            {
                string message =
                    $"its image {snapshot.Info.Image} is not available: {e.Message}. Load or pull the same image, and try again";
                throw new SwarmException(SwarmErrorCode.FailedPrecondition, message, e);
            }
        }
    }

    private async Task<Change?> SaveReplacedAsync(CancellationToken stop)
    {
        bool isPruned = false;
        try
        {
            await saver.SaveAsync(SandboxRecords.GetKey(operation.Spec.RestoreSandbox.Id), liveVolumes: null, Track(), stop);
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound)
        {
            isPruned = true;
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.FailedPrecondition && operation.Spec.Image.Length == 0)
        {
            // For example, its code has made the container unsafe to start, which a restore is the way out of.
            string message = $"the current files can't be kept for an undo: {e.Message.TrimEnd('.')}. {SkipAdvice}";
            throw new SwarmException(e.Code, message, e) { Reason = FinalReason };
        }

        return (tx, stored) =>
        {
            // All that is left of a lost container is its latest snapshot, which may be newer than the one that the user has chosen.
            SandboxRecord record = WorkspacePlanner.Find(tx, stored.Spec.RestoreSandbox);
            bool isLost = isPruned || WorkspaceFiles.FindLoss(record, tx) is not null;
            SnapshotRecord? replaced = WorkspaceFiles.FindCurrent(record, tx)
                ?? (isLost ? WorkspaceProtection.FindLatest(record.SnapshotId, tx) : null);
            stored.Workspace.TakenId =
                replaced is not null || isLost
                    ? replaced?.Info.Id ?? ""
                    : throw new SwarmException(SwarmErrorCode.Unavailable, "its current files could not be saved yet");
        };
    }

    private async Task FillAsync(CancellationToken stop)
    {
        using SnapshotContext.Pins pins = context.Pin();
        await transfers.UseAsync(operation.Workspace.SnapshotId, Target, WriteFilesAsync, reportCopy: null, stop);

        async Task<NodeDataResult> WriteFilesAsync(SnapshotRecord snapshot)
        {
            var restore = new RestoreFiles
            {
                Files = new FileSet { TaskId = operation.Workspace.TaskId },
                Layers = { snapshot.Layers },
                Journal = snapshot.Journal,
            };
            foreach (SnapshotVolume volume in OwnVolumes.GetAnonymous(snapshot))
            {
                SnapshotRecord files = SnapshotRecords.Require(context.State, volume.SnapshotId);
                pins.Add(files);
                await transfers.CopyAsync(volume.SnapshotId, Target, CopyLane.Waiting, report: null, stop);
                restore.Mounts.Add(new MountFiles { Target = volume.Target, Layers = { files.Layers } });
            }

            NodeDataResult result = await context.Nodes.CallAsync(Target, () => new NodeDataRequest { Restore = restore }, Track(), stop);
            return result.Volumes.Count == restore.Mounts.Count
                ? result
                : throw DataOperationPlanner.Refuse(
                    $"node {DataNodes.GetName(context.State, Target)} can't give a fork its volumes. Upgrade it"
                );
        }
    }
}
