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

    // A node works on four sets at once. One is left for the work that someone waits for.
    private readonly KeyedLimit _background = new(3);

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
        await TryAsync(record.Info.NodeId, () => SaveAsync(key, liveVolumes: null, report: null, cancellationToken));
        foreach (DataLocation volume in WorkspaceFiles.GetVolumes(record, context.State).ToArray())
        {
            await TryAsync(volume.NodeId, () => SaveVolumeAsync(key, volume.Volume, cancellationToken));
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

        async Task TryAsync<T>(string nodeId, Func<Task<T>> step)
        {
            try
            {
                await _background.RunAsync(nodeId, step, cancellationToken);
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
    /// <param name="liveVolumes">The volumes to take along if it is running, or null if it must not be.</param>
    public Task<SnapshotRecord?> SaveAsync(string key, string[]? liveVolumes, Action<long>? report, CancellationToken cancellationToken)
    {
        return _sources.RunAsync(key, RunAsync, cancellationToken);

        async Task<SnapshotRecord?> RunAsync()
        {
            StoreView state = context.State;
            if (SandboxRecords.Find(state, key) is not { } record || !SandboxLifecycle.KeepsFiles(record))
            {
                return null;
            }

            string[]? live = record.Info.State == SandboxInfo.Types.State.Running ? liveVolumes : null;
            return live is not null || WorkspaceFiles.NeedsSnapshot(record, state)
                ? await CaptureAsync(record, live, report, cancellationToken)
                : WorkspaceFiles.FindCurrent(record, state);
        }
    }

    /// <summary>Like <see cref="SaveAsync"/>, but the snapshot has the same moment of those volumes that are still the workspace's own.</summary>
    public async Task<SnapshotRecord?> SaveWithVolumesAsync(string key, string[] volumes, Action<long>? report, CancellationToken stop)
    {
        SnapshotRecord? saved = await SaveAsync(key, volumes, report, stop);
        if (saved is null || volumes.Length == 0 || FindCurrent(context.State)?.Info.Id != saved.Info.Id)
        {
            return saved is null || HasVolumes(saved) ? saved : null;
        }

        foreach (string name in volumes)
        {
            await SaveVolumeAsync(key, name, stop);
        }

        await context.UpdateAsync("snapshot.link", tx => Link(tx, key), stop);
        return FindCurrent(context.State) is { } linked && HasVolumes(linked) ? linked : null;

        SnapshotRecord? FindCurrent(StoreView state) =>
            SandboxRecords.Find(state, key) is { } record ? WorkspaceFiles.FindCurrent(record, state) : null;

        bool HasVolumes(SnapshotRecord snapshot)
        {
            StoreView state = context.State;
            IEnumerable<Mount> own = SandboxRecords.Find(state, key) is { } record
                ? OwnVolumes.GetMounts(record, snapshot.Task, state)
                : [];
            string[] missing = [.. own.Select(static mount => mount.Source).Intersect(volumes).Except(snapshot.Info.Volumes)];
            foreach (DataLocation volume in missing.Select(name => OwnVolumes.FindLocation(state, name)).OfType<DataLocation>())
            {
                DataOperationRecord? holder = DataOperationRecords.Find(
                    state,
                    DataOperationRecords.FindLock(state, volume.NodeId, volume.Volume) ?? ""
                );
                if (!WorkspaceFiles.CanSnapshot(state.Get<Node>(volume.NodeId)) || holder?.Status.Step == DataOperation.Types.Step.Finished)
                {
                    string problem = holder?.Status.Error ?? $"its node {DataNodes.GetName(state, volume.NodeId)} is down or was removed";
                    throw DataOperationPlanner.Refuse($"the sandbox's volume {volume.Volume} can't be read: {problem}");
                }
            }

            return missing.Length == 0;
        }
    }

    // The current snapshots of a workspace and of its own volumes are of one moment, so the first names the others.
    private static void Link(IStoreTransaction tx, string key)
    {
        if (SandboxRecords.Find(tx, key) is not { } record || !WorkspaceFiles.IsSaved(record, tx))
        {
            return;
        }

        SnapshotRecords.Update(tx, record.SnapshotId, snapshot =>
        {
            IEnumerable<SnapshotVolume> current =
                from location in WorkspaceFiles.GetVolumes(record, tx).ToArray()
                let saved = WorkspaceFiles.FindCurrent(location, tx)
                where saved is not null
                from volume in WorkspaceVolumes.Claim(tx, record, snapshot.Task, location.Volume, saved.Info.Id)
                select volume;
            OwnVolumes.Set(tx, snapshot, OwnVolumes.GetAnonymous(snapshot).Concat(current));
        });
    }

    // The older one stays until the new one has its copies, because a stale copy is better than none.
    private static void Replace(IStoreReader state, string oldId, SnapshotRecord snapshot)
    {
        if (SnapshotRecords.Find(state, oldId) is not { } old)
        {
            return;
        }

        bool isElsewhere = old.Info.NodeIds.Except(snapshot.Info.NodeIds).Any();
        snapshot.PreviousId = isElsewhere ? old.Info.Id : old.PreviousId;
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
        string[]? liveVolumes,
        Action<long>? report,
        CancellationToken cancellationToken
    )
    {
        using SnapshotContext.Pins pins = context.Pin();
        SandboxInfo info = record.Info;
        string key = SandboxRecords.GetKey(info.Id);
        ClusterTask before = context.State.Get<ClusterTask>(SandboxRecords.GetCurrentTaskId(record)) ?? throw Changed();
        var files = new FileSet { TaskId = info.TaskId };
        bool isRunning = liveVolumes is not null;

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

        // The claims come first, so that any other task that writes meanwhile ends their era.
        SnapshotVolume[] mounts = [];
        if (liveVolumes?.Length > 0)
        {
            await context.UpdateAsync(
                "snapshot.claim",
                tx => mounts = [.. liveVolumes.SelectMany(name => WorkspaceVolumes.Claim(tx, record, before, name, ""))],
                cancellationToken
            );
        }

        DataLocation[] volumes =
        [
            .. mounts
                .Select(static m => m.Name)
                .Distinct()
                .Select(name => OwnVolumes.FindLocation(context.State, name))
                .OfType<DataLocation>(),
        ];
        IEnumerable<(CaptureFiles, string?)> others = volumes.Select(static volume =>
            (
                new CaptureFiles
                {
                    Files = new FileSet { Volume = volume.Volume, Identity = volume.Identity },
                    MaxBytes = long.MaxValue,
                },
                (string?)volume.SnapshotId
            )
        );
        SnapshotRecord[] taken = await transfers.CaptureAsync(
            info.NodeId,
            [(request, record.SnapshotId), .. others],
            pins,
            report,
            cancellationToken
        );
        SnapshotRecord snapshot = taken[0];
        snapshot.Info.SandboxId = info.Id;
        snapshot.Info.Image = info.Image;
        snapshot.Info.IsAutomatic = true;
        snapshot.Image = image;
        snapshot.ImageRecordId = imageRecordId;
        snapshot.Sandbox = SnapshotSubjects.Of(record);
        snapshot.Task = WorkspaceTasks.ToModel(before);
        await context.UpdateAsync("snapshot.save", Commit, cancellationToken);
        return SnapshotRecords.Find(context.State, snapshot.Info.Id);

        void Commit(IStoreTransaction tx)
        {
            if (
                SandboxRecords.Find(tx, key) is not { } current
                || current.Info.TaskId != info.TaskId
                || (current.IsRestoring && !SandboxLifecycle.IsHeld(current))
            )
            {
                throw Changed();
            }

            // A task that was released in the meantime has made these files old.
            ClusterTask? task = tx.Get<ClusterTask>(SandboxRecords.GetCurrentTaskId(current));
            bool isUnused = before.ObservedState().IsTerminal() || task?.DesiredState == TaskState.Ready;
            foreach ((DataLocation volume, SnapshotRecord files) in volumes.Zip(taken.Skip(1)))
            {
                files.Labels.MergeFrom(SnapshotRecords.Find(tx, volume.SnapshotId)?.Labels ?? GetLabels(before, volume.Volume));
                AddVolume(tx, OwnVolumes.FindLocation(tx, volume.Volume) ?? throw Changed(), files);
                Array.ForEach(mounts, mount => mount.SnapshotId = mount.Name == volume.Volume ? files.Info.Id : mount.SnapshotId);
            }

            Replace(tx, current.SnapshotId, snapshot);
            OwnVolumes.Set(tx, snapshot, mounts.Where(static mount => mount.SnapshotId.Length > 0));
            context.Add(tx, snapshot);
            current.SnapshotId = snapshot.Info.Id;
            current.SavedTaskId = !isRunning && isUnused && task?.Id == before.Id ? before.Id : "";
            current.SaveError = "";

            // A sandbox from the previous release can't stay frozen for its volumes.
            if (taken.Length <= volumes.Length)
            {
                SandboxLifecycle.Suspend(current, "it was suspended to take a snapshot of its volumes");
            }

            SandboxController.Save(tx, key, current);
            Link(tx, key);
        }

        static IDictionary<string, string> GetLabels(ClusterTask task, string volume) =>
            task.Spec.Container.Mounts.First(mount => mount.Source == volume).VolumeOptions?.Labels ?? [];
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

    private void AddVolume(IStoreTransaction tx, DataLocation volume, SnapshotRecord snapshot)
    {
        snapshot.Info.IsAutomatic = true;
        Replace(tx, volume.SnapshotId, snapshot);
        context.Add(tx, snapshot);
        DataLocationController.Write(tx, DataLocationRecords.GetStandaloneId(volume.Volume), volume.WithSnapshotId(snapshot.Info.Id));
    }

    private Task<bool> SaveVolumeAsync(string key, string name, CancellationToken cancellationToken)
    {
        string id = context.Manager.Ids.NewId();
        DataLocation? volume = null;
        return _sources.RunAsync(name, RunAsync, cancellationToken);

        async Task<bool> RunAsync()
        {
            await context.UpdateAsync("snapshot.begin-volume", Begin, cancellationToken);
            if (volume is null)
            {
                return false;
            }

            using SnapshotContext.Pins pins = context.Pin();
            SnapshotRecord snapshot = await transfers.CaptureVolumeAsync(
                volume.NodeId,
                name,
                volume.Identity,
                volume.SnapshotId,
                pins,
                null,
                cancellationToken
            );
            snapshot.Info.Id = id;
            await context.UpdateAsync("snapshot.save-volume", tx => Commit(tx, snapshot), cancellationToken);
            return true;
        }

        // The mark is cleared as soon as a task may write.
        void Begin(IStoreTransaction tx)
        {
            volume =
                OwnVolumes.FindLocation(tx, name) is { } stored && WorkspaceFiles.NeedsSnapshot(stored, tx) ? stored.WithSavedId(id) : null;
            if (volume is not null)
            {
                DataLocationController.Write(tx, DataLocationRecords.GetStandaloneId(name), volume);
            }
        }

        void Commit(IStoreTransaction tx, SnapshotRecord snapshot)
        {
            if (OwnVolumes.FindLocation(tx, name) is { } current && current.SavedId == id)
            {
                AddVolume(tx, current, snapshot);
                Link(tx, key);
            }
        }
    }

    private static SwarmException Changed() => new(SwarmErrorCode.Aborted, "the workspace was removed or restored in the meantime");
}
