// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Keeps an automatic snapshot of each workspace, its image and its named volumes. Runs only in the switchboard's mailbox.</summary>
internal sealed class WorkspaceSaver(SnapshotContext context, SnapshotTransfers transfers)
{
    /// <summary>The most that one snapshot of a workspace or an image reads.</summary>
    public const long MaxBytes = 100L << 30;

    // A node remembers only its last capture of each source, so they must be committed in order.
    private readonly KeyedLimit _sources = new(1);
    private readonly KeyedLimit _nodes = new(4);

    public static string GetImageRecordId(ImageSource image, string reservation) =>
        "image-" + SandboxRecords.Hash(Encoding.UTF8.GetBytes($"{reservation}/{image.Fingerprint}"))[..32];

    public static SnapshotRecord CreateImageRecord(string name, ImageSource image, string reservation, string nodeId, Layer layer) =>
        new()
        {
            Info = new SnapshotInfo
            {
                Id = GetImageRecordId(image, reservation),
                Image = name,
                NodeIds = { nodeId },
                Size = layer.Size,
            },
            Layers = { layer },
            Image = image,
            Reservation = reservation,
            IsImage = true,
        };

    /// <summary>Takes and copies whatever a workspace at rest lacks. Returns false if that should be tried again later.</summary>
    public async Task<bool> ProtectAsync(string key, CancellationToken cancellationToken)
    {
        if (SandboxRecords.Find(context.State, key) is not { } record || !IsPendingOrFailed(record))
        {
            return true;
        }

        string taskId = SandboxRecords.GetCurrentTaskId(record);
        string error = "";
        string knownFailure = FindFailure(record);
        await TryAsync(() => SaveAsync(key, allowsRunning: false, report: null, cancellationToken));
        foreach (DataLocation volume in WorkspaceFiles.GetVolumes(record, context.State).ToArray())
        {
            await TryAsync(() =>
                _sources.RunAsync(volume.Volume, () => SaveVolumeAsync(volume.Volume, cancellationToken), cancellationToken)
            );
        }

        foreach (string id in GetSnapshotIds(key))
        {
            await transfers.ReplicateAsync(id, cancellationToken);
        }

        await context.UpdateAsync("snapshot.protected", Finish, cancellationToken);
        if (knownFailure.Length == 0 && FindFailure(SandboxRecords.Find(context.State, key)) is { Length: > 0 } failure)
        {
            ManagerLog.WorkspaceNotProtected(context.Manager.CreateLogger<WorkspaceSaver>(), record.Info.Id, failure);
        }

        return SandboxRecords.Find(context.State, key) is not { } after || !IsPendingOrFailed(after);

        async Task TryAsync(Func<Task> step)
        {
            try
            {
                await step();
            }
            catch (SwarmException e) when (SnapshotTransfers.IsFailure(e))
            {
                error = error.Length > 0 ? error : e.Message;
            }
        }

        // Wakes the callers that are waiting. If the workspace has been resumed, that is what failed the snapshot.
        void Finish(IStoreTransaction tx)
        {
            if (SandboxRecords.Find(tx, key) is { } current && SandboxRecords.GetCurrentTaskId(current) == taskId)
            {
                current.SaveError = error;
                current.Info.Version++;
                SandboxRecords.Save(tx, key, current);
            }
        }
    }

    /// <summary>Returns a snapshot of a workspace's current files, after taking it if necessary. Returns null if it can't be taken now.</summary>
    public Task<SnapshotRecord?> SaveAsync(string key, bool allowsRunning, Action<long>? report, CancellationToken cancellationToken)
    {
        return _sources.RunAsync(key, RunAsync, cancellationToken);

        async Task<SnapshotRecord?> RunAsync()
        {
            StoreView state = context.State;
            if (SandboxRecords.Find(state, key) is not { } record || !SandboxLifecycle.KeepsFiles(record))
            {
                return null;
            }

            bool isRunning = allowsRunning && record.Info.State == SandboxInfo.Types.State.Running;
            return isRunning || WorkspaceFiles.NeedsSnapshot(record, state)
                ? await _nodes.RunAsync(
                    record.Info.NodeId,
                    () => CaptureAsync(record, isRunning, report, cancellationToken),
                    cancellationToken
                )
                : WorkspaceFiles.FindCurrent(record, state);
        }
    }

    // The older one stays until the new one has its copies, because a stale copy is better than none.
    private static void Replace(IStoreTransaction tx, string oldId, SnapshotRecord snapshot)
    {
        if (SnapshotRecords.Find(tx, oldId) is not { } old)
        {
            return;
        }

        bool isElsewhere = old.Info.NodeIds.Except(snapshot.Info.NodeIds).Any();
        snapshot.PreviousId = isElsewhere ? old.Info.Id : old.PreviousId;
        SnapshotRecords.Remove(tx, isElsewhere ? old.PreviousId : old.Info.Id);
    }

    private bool IsPendingOrFailed(SandboxRecord record) =>
        SandboxLifecycle.KeepsFiles(record)
        && (record.Info.State == SandboxInfo.Types.State.Suspended || WorkspaceFiles.IsAtRest(record, context.State))
        && (record.SaveError.Length > 0 || WorkspaceProtection.Describe(record.Clone(), context.State).Protection.IsPending);

    private string FindFailure(SandboxRecord? record)
    {
        Protection? protection = record is null ? null : WorkspaceProtection.Describe(record.Clone(), context.State).Protection;
        return protection?.SaveError.Length > 0 ? protection.SaveError : protection?.CopyError ?? "";
    }

    private string[] GetSnapshotIds(string key)
    {
        StoreView state = context.State;
        if (SandboxRecords.Find(state, key) is not { } record)
        {
            return [];
        }

        SnapshotRecord? current = WorkspaceFiles.FindCurrent(record, state);
        return
        [
            current?.Info.Id ?? "",
            current?.ImageRecordId ?? "",
            .. WorkspaceFiles.GetVolumes(record, state).Select(v => v.SnapshotId),
        ];
    }

    private async Task<SnapshotRecord?> CaptureAsync(
        SandboxRecord record,
        bool isRunning,
        Action<long>? report,
        CancellationToken cancellationToken
    )
    {
        using SnapshotContext.Pins pins = context.Pin();
        SandboxInfo info = record.Info;
        string key = SandboxRecords.GetKey(info.Id);
        ClusterTask before = context.State.Get<ClusterTask>(SandboxRecords.GetCurrentTaskId(record)) ?? throw Changed();
        var files = new FileSet { TaskId = info.TaskId };
        SnapshotRecord? since = SnapshotRecords.Find(context.State, record.SnapshotId);

        // The image comes first, because the container protects it from a prune only until its files have been read.
        NodeDataResult described = await context.Nodes.CallAsync(info.NodeId, () => new() { Describe = files }, null, cancellationToken);
        ImageSource image = described.Image ?? throw new SwarmException(SwarmErrorCode.Internal, "its node did not report its image");
        string imageRecordId = await _sources.RunAsync(
            image.Fingerprint,
            () => KeepImageAsync(info, image, pins, cancellationToken),
            cancellationToken
        );
        var request = new CaptureFiles
        {
            Files = files,
            MaxBytes = MaxBytes,
            AllowsRunning = isRunning,
        };
        SnapshotRecord snapshot = await transfers.CaptureAsync(info.NodeId, request, since, pins, report, cancellationToken);
        snapshot.Info.SandboxId = info.Id;
        snapshot.Info.Image = info.Image;
        snapshot.Info.IsAutomatic = true;
        snapshot.Image = image;
        snapshot.ImageRecordId = imageRecordId;
        snapshot.Sandbox = SnapshotSubjects.Of(record);
        snapshot.Task = WorkspaceTasks.ToModel(before);
        await context.UpdateAsync("snapshot.save", Commit, cancellationToken);
        return snapshot;

        void Commit(IStoreTransaction tx)
        {
            if (SandboxRecords.Find(tx, key) is not { } current || current.Info.TaskId != info.TaskId || current.IsRestoring)
            {
                throw Changed();
            }

            // A task that was released in the meantime has made these files old.
            ClusterTask? task = tx.Get<ClusterTask>(SandboxRecords.GetCurrentTaskId(current));
            bool isUnused = before.ObservedState().IsTerminal() || task?.DesiredState == TaskState.Ready;
            Replace(tx, current.SnapshotId, snapshot);
            context.Add(tx, snapshot);
            current.SnapshotId = snapshot.Info.Id;
            current.SavedTaskId = !isRunning && isUnused && task?.Id == before.Id ? before.Id : "";
            current.SaveError = "";
            SandboxRecords.Save(tx, key, current);
        }
    }

    // Returns the record with the image's copy, or an empty string if a registry has it.
    private async Task<string> KeepImageAsync(
        SandboxInfo info,
        ImageSource image,
        SnapshotContext.Pins pins,
        CancellationToken cancellationToken
    )
    {
        string reservation = context.State.Get<Node>(info.NodeId) is { } node ? ReservedNodes.Of(node) : "";
        string id = GetImageRecordId(image, reservation);
        pins.AddImage(id);

        // A sweep may have removed the record just before it was pinned.
        await context.UpdateAsync("snapshot.wait", static _ => { }, cancellationToken);
        if (SnapshotHolders.Exists(SnapshotRecords.Find(context.State, id), context.State))
        {
            return id;
        }

        if (image.Reference.Length > 0)
        {
            return "";
        }

        Layer layer = null!;
        NodeDataResult result = await context.Nodes.CallAsync(info.NodeId, CreateRequest, report: null, cancellationToken);
        SnapshotRecord copy = CreateImageRecord(info.Image, image, reservation, info.NodeId, NodeDataClient.Complete(layer, result.Layer));
        await context.UpdateAsync("snapshot.save-image", tx => context.Add(tx, copy), cancellationToken);
        return id;

        NodeDataRequest CreateRequest()
        {
            layer = pins.Create();
            return new NodeDataRequest
            {
                SaveImage = new ImageLayer { Image = image, Layer = layer },
            };
        }
    }

    private async Task<bool> SaveVolumeAsync(string name, CancellationToken cancellationToken)
    {
        string locationId = DataLocationRecords.GetStandaloneId(name);
        string id = context.Manager.Ids.NewId();
        DataLocation? volume = null;
        await context.UpdateAsync("snapshot.begin-volume", Begin, cancellationToken);
        if (volume is null)
        {
            return false;
        }

        using SnapshotContext.Pins pins = context.Pin();
        var request = new CaptureFiles
        {
            Files = new FileSet { Volume = name, Identity = volume.Identity },
            MaxBytes = long.MaxValue,
        };
        NodeDataResult described = await context.Nodes.CallAsync(
            volume.NodeId,
            () => new() { Describe = request.Files },
            null,
            cancellationToken
        );
        SnapshotRecord? since = SnapshotRecords.Find(context.State, volume.SnapshotId);
        SnapshotRecord snapshot = await _nodes.RunAsync(
            volume.NodeId,
            () => transfers.CaptureAsync(volume.NodeId, request, since, pins, report: null, cancellationToken),
            cancellationToken
        );
        snapshot.Info.Id = id;
        snapshot.Info.IsAutomatic = true;
        snapshot.Labels.Add(described.Labels);
        await context.UpdateAsync("snapshot.save-volume", Commit, cancellationToken);
        return true;

        // The mark is cleared as soon as a task may write.
        void Begin(IStoreTransaction tx)
        {
            volume =
                DataLocationRecords.Read(tx.Get<Resource>(locationId)) is { } stored && WorkspaceFiles.NeedsSnapshot(stored, tx)
                    ? stored.WithSavedId(id)
                    : null;
            if (volume is not null)
            {
                DataLocationController.Write(tx, locationId, volume);
            }
        }

        void Commit(IStoreTransaction tx)
        {
            if (DataLocationRecords.Read(tx.Get<Resource>(locationId)) is { } current && current.SavedId == id)
            {
                Replace(tx, current.SnapshotId, snapshot);
                context.Add(tx, snapshot);
                DataLocationController.Write(tx, locationId, current.WithSnapshotId(id));
            }
        }
    }

    private static SwarmException Changed() => new(SwarmErrorCode.Aborted, "the workspace was removed or restored in the meantime");
}
