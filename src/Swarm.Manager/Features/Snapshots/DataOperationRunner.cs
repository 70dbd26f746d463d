// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using Step = Swarm.Api.Ext.DataOperation.Types.Step;

namespace Swarm.Manager;

/// <summary>Takes a stored operation from its step to its end. Runs only in the switchboard's mailbox.</summary>
/// <remarks>
/// Every step can be repeated by the next leader. One transaction makes the operation take effect. Until then, the volumes' locations are
/// unchanged, and a failure only has to delete what was written.
/// </remarks>
internal sealed class DataOperationRunner(SnapshotContext context, SnapshotTransfers transfers, WorkspaceSaver saver, string id)
{
    private DataOperationRecord _operation = null!;

    private DataOperationSpec Spec => _operation.Status.Spec;

    private string Source => _operation.Volumes.FirstOrDefault()?.NodeId ?? "";

    private string Target => Spec.TargetNodeId;

    private IEnumerable<string> Names => _operation.Volumes.Select(static volume => volume.Name);

    /// <summary>Does the work. Returns false if something is left to delete later.</summary>
    /// <param name="canceled">Canceled when the operation is, or at the end of the term.</param>
    /// <param name="endOfTerm">Canceled at the end of the term.</param>
    public async Task<bool> RunAsync(CancellationToken canceled, CancellationToken endOfTerm)
    {
        if (DataOperationRecords.Find(context.State, id) is not { } operation)
        {
            return true;
        }

        _operation = operation;
        try
        {
            if (operation.Status.Step < Step.Cleaning)
            {
                await (Spec.SnapshotSandbox is null ? TransferAsync(canceled) : SnapshotWorkspaceAsync(canceled));
            }
        }
        catch (OperationCanceledException) when (!endOfTerm.IsCancellationRequested)
        {
            // The cancellation is already stored.
        }
        catch (SwarmException e) when (SnapshotTransfers.IsFailure(e))
        {
            await context.UpdateAsync("data.fail", tx => DataOperationRecords.Fail(tx, DataOperationRecords.Find(tx, id)!, e), endOfTerm);
        }
        finally
        {
            context.Progress.Remove(id);
        }

        await context.UpdateAsync("data.wait", static _ => { }, endOfTerm);
        _operation = DataOperationRecords.Find(context.State, id)!;
        return await CleanAsync(endOfTerm);
    }

    private Action<long> Track(long before, long total)
    {
        context.Progress[id] = (before, total);
        return done => context.Progress[id] = (before + done, total);
    }

    private async Task UpdateAsync(Step step, Action<IStoreTransaction, DataOperationRecord>? change, CancellationToken stop)
    {
        await context.UpdateAsync("data.step", Apply, stop);
        _operation = DataOperationRecords.Find(context.State, id)!;

        void Apply(IStoreTransaction tx)
        {
            DataOperationRecord operation = DataOperationRecords.Find(tx, id) is { Status.Step: < Step.Cleaning } active
                ? active
                : throw new SwarmException(SwarmErrorCode.Aborted, "the operation was canceled");
            change?.Invoke(tx, operation);
            DataOperationRecords.Enter(tx, operation, step);
        }
    }

    private async Task SnapshotWorkspaceAsync(CancellationToken stop)
    {
        string key = SandboxRecords.GetKey(Spec.SnapshotSandbox.Id);
        await UpdateAsync(Step.Reading, null, stop);
        bool isTaken = false;
        while (!isTaken)
        {
            SandboxInfo before = DataOperationPlanner.RequireWorkspace(context.State, Spec.SnapshotSandbox).Info;
            if (before.NodeId.Length > 0 && SandboxRecords.Find(context.State, key) is { } record)
            {
                RequireReadable(record);
            }

            try
            {
                if (await saver.SaveAsync(key, allowsRunning: true, Track(0, 0), stop) is { } latest)
                {
                    await transfers.ReplicateAsync(latest.Info.Id, stop);
                    await transfers.ReplicateAsync(latest.ImageRecordId, stop);
                    await context.UpdateAsync("data.share", tx => isTaken = TryShare(tx, latest.Info.Id), stop);
                    continue;
                }
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.Aborted)
            {
                // It was suspended or resumed in the meantime.
            }

            await Task.Delay(TimeSpan.FromMilliseconds(100), context.Mailbox.Time, stop);
        }

        void RequireReadable(SandboxRecord record)
        {
            if (
                WorkspaceFiles.FindCurrent(record, context.State) is null
                && !WorkspaceFiles.CanSnapshot(context.State.Get<Node>(record.Info.NodeId))
            )
            {
                string reason = WorkspaceProtection.Describe(record, context.State).Protection.Message;
                throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"the sandbox's files can't be read: {reason}");
            }
        }

        bool TryShare(IStoreTransaction tx, string latestId)
        {
            if (DataOperationRecords.Find(tx, id) is not { Status.Step: < Step.Cleaning } operation)
            {
                return true;
            }

            if (SnapshotRecords.Find(tx, latestId) is not { } latest)
            {
                return false;
            }

            SnapshotRecord snapshot = SnapshotRecords.Share(latest, tx.Ids.NewId(), isAutomatic: false);
            snapshot.Info.Name = Spec.Name;
            snapshot.ExpiresAt = Spec.IsTemporary ? SnapshotSweeper.GetExpiry(tx) : null;
            snapshot.Info.CreatedAt = tx.Now;

            // Its allowed domains may have changed since it was suspended.
            SandboxRecord record = DataOperationPlanner.RequireWorkspace(tx, Spec.SnapshotSandbox);
            snapshot.Task = WorkspaceTasks.ToModel(WorkspaceTasks.FindModel(record, tx)!);
            SnapshotRecords.Save(tx, snapshot);
            operation.Status.Snapshots.Add(snapshot.Info);
            DataOperationRecords.Enter(tx, operation, Step.Cleaning);
            return true;
        }
    }

    private async Task TransferAsync(CancellationToken stop)
    {
        if (_operation.Status.Step == Step.Stopping)
        {
            await StopUsersAsync(stop);
        }

        if (_operation.Status.Step == Step.Reading)
        {
            await CaptureAsync(stop);
        }

        if (Target.Length > 0)
        {
            await WriteAsync(stop);
        }

        await UpdateAsync(Step.Cleaning, Commit, stop);
    }

    private async Task<NodeDataResult?> DescribeAsync(string nodeId, string name, string identity, CancellationToken stop)
    {
        try
        {
            var files = new FileSet { Volume = name, Identity = identity };
            NodeDataResult volume = await context.Nodes.CallAsync(nodeId, () => new() { Describe = files }, report: null, stop);
            string blocker = UntrustedText.Sanitize(UntrustedText.Truncate(volume.Blocker, 500));
            return blocker.Length == 0
                ? volume
                : throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"volume {name} can't be copied: {blocker}");
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound)
        {
            return null;
        }
    }

    // Whatever can be refused is refused before anything stops.
    private async Task StopUsersAsync(CancellationToken stop)
    {
        bool isRestore = Spec.RestoreVolume is not null;
        var identities = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (VolumeTransfer volume in _operation.Volumes)
        {
            bool isReachable = !isRestore || Source == Target;
            NodeDataResult? source = isReachable
                ? await DescribeAsync(Source, volume.Name, isRestore ? "" : volume.RecordedIdentity, stop)
                : null;
            if (source is null && !isRestore)
            {
                string node = DataNodes.GetName(context.State, Source);
                throw new SwarmException(SwarmErrorCode.NotFound, $"volume {volume.Name} no longer exists on node {node}");
            }

            // An automatic restore must not overwrite a volume that someone has created in place of the lost one.
            bool isStranger = source is not null && isRestore && _operation.IsRecovery;
            if (isStranger || (Target.Length > 0 && Target != Source && await DescribeAsync(Target, volume.Name, "", stop) is not null))
            {
                string node = DataNodes.GetName(context.State, Target);
                throw new SwarmException(
                    SwarmErrorCode.AlreadyExists,
                    $"node {node} has another volume named {volume.Name}. Remove it first"
                );
            }

            identities[volume.Name] = source is { Identity.Length: 0 } ? EngineVolumes.ForeignIdentity : source?.Identity ?? "";
        }

        if (isRestore)
        {
            SnapshotRecord snapshot = SnapshotRecords.Find(context.State, Spec.SnapshotId)
                ?? throw SnapshotRecords.NotFound(Spec.SnapshotId);
            await transfers.CopyAsync(Spec.SnapshotId, Target, Track(0, snapshot.Info.Size), stop);
        }

        if (Spec.MoveVolumes is not null && context.State.Get<Node>(Source) is { } home)
        {
            IEnumerable<ClusterTask> followers = Names.SelectMany(name => DataOperationPlanner.GetFollowers(context.State, home, name));
            await TargetImages.RequireAsync(context, Target, followers, stop);
        }

        await UpdateAsync(Step.Stopping, Lock, stop);
        await context.UntilAsync(HaveStopped, stop);
        if (Spec.MoveVolumes is not null)
        {
            foreach (SandboxRecord record in VolumeUsers.GetWorkspaces(context.State, VolumeUsers.GetTasks(context.State, Source, Names)))
            {
                await saver.SaveAsync(SandboxRecords.GetKey(record.Info.Id), allowsRunning: false, report: null, stop);
            }
        }

        await UpdateAsync(Step.Reading, null, stop);

        void Lock(IStoreTransaction tx, DataOperationRecord operation)
        {
            foreach (string nodeId in new[] { Source, Target }.Distinct().Where(nodeId => tx.Get<Node>(nodeId) is not null))
            {
                if (!DataOperationRecords.HasLocks(tx, operation, nodeId))
                {
                    DataOperationRecords.Lock(tx, operation, nodeId);
                }
            }

            foreach (VolumeTransfer volume in operation.Volumes)
            {
                volume.Identity = identities[volume.Name];
            }

            DataOperationPlanner.RequireStoppable(tx, operation);
            DataOperationPlanner.StopUsers(tx, VolumeUsers.GetTasks(tx, Source, Names));
        }

        bool HaveStopped(StoreView state)
        {
            if (DataNodes.IsDown(state.Get<Node>(Source)))
            {
                return isRestore && Source != Target
                    ? true
                    : throw new SwarmException(SwarmErrorCode.Unavailable, $"node {DataNodes.GetName(state, Source)} is down");
            }

            // A global service's next task has its node from the start.
            return !VolumeUsers
                .GetTasks(state, Source, Names)
                .Any(static t => t.HoldsResources() && t.ObservedState() >= TaskState.Assigned);
        }
    }

    // A restore keeps the files that it replaces, in case it fails halfway.
    private async Task CaptureAsync(CancellationToken stop)
    {
        long done = 0;
        for (int i = 0; i < _operation.Volumes.Count; i++)
        {
            if (_operation.Volumes[i] is not { Identity.Length: > 0, TakenId.Length: 0 } volume)
            {
                continue;
            }

            using SnapshotContext.Pins pins = context.Pin();
            var request = new CaptureFiles
            {
                Files = new FileSet { Volume = volume.Name, Identity = volume.Identity },
                MaxBytes = long.MaxValue,
            };
            NodeDataResult? described = await DescribeAsync(Source, volume.Name, volume.Identity, stop);
            SnapshotRecord snapshot = await transfers.CaptureAsync(Source, request, since: null, pins, Track(done, 0), stop);
            snapshot.Info.IsAutomatic = true;
            snapshot.Labels.Add(described?.Labels ?? []);
            done += snapshot.Layers[0].ContentSize;
            await UpdateAsync(
                Step.Reading,
                (tx, operation) =>
                {
                    context.Add(tx, snapshot);
                    operation.Volumes[i].TakenId = snapshot.Info.Id;
                },
                stop
            );
        }
    }

    private async Task WriteAsync(CancellationToken stop)
    {
        SnapshotRecord[] snapshots =
        [
            .. _operation
                .Volumes.Select(static volume => volume.SnapshotId.Length > 0 ? volume.SnapshotId : volume.TakenId)
                .Select(snapshotId => SnapshotRecords.Find(context.State, snapshotId) ?? throw SnapshotRecords.NotFound(snapshotId)),
        ];
        await UpdateAsync(Step.Copying, null, stop);
        long done = 0;
        foreach (SnapshotRecord snapshot in snapshots)
        {
            await transfers.CopyAsync(snapshot.Info.Id, Target, Track(done, snapshots.Sum(static s => s.Info.Size)), stop);
            done += snapshot.Info.Size;
        }

        await UpdateAsync(Step.Writing, (_, operation) => operation.HasOverwritten = IsInPlace(operation.Volumes[0]), stop);
        done = 0;
        foreach ((VolumeTransfer volume, SnapshotRecord snapshot) in _operation.Volumes.Zip(snapshots))
        {
            await RestoreAsync(volume, snapshot.Info.Id, Track(done, snapshots.Sum(GetContentSize)), stop);
            done += GetContentSize(snapshot);
        }

        static long GetContentSize(SnapshotRecord snapshot) => snapshot.Layers.Sum(static layer => layer.ContentSize);
    }

    private bool IsInPlace(VolumeTransfer volume) => Source == Target && volume.Identity.Length > 0;

    private string GetNewIdentity(VolumeTransfer volume) => IsInPlace(volume) ? volume.Identity : EngineVolumes.IdentityFromLabel(id);

    private Task<NodeDataResult> RestoreAsync(VolumeTransfer volume, string snapshotId, Action<long>? report, CancellationToken stop)
    {
        return transfers.UseAsync(snapshotId, Target, WriteFilesAsync, reportCopy: null, stop);

        Task<NodeDataResult> WriteFilesAsync(SnapshotRecord snapshot)
        {
            var restore = new RestoreFiles
            {
                Files = new FileSet { Volume = volume.Name, Identity = IsInPlace(volume) ? volume.Identity : "" },
                Layers = { snapshot.Layers },
                Creator = id,
                Labels = { snapshot.Labels },
            };
            return context.Nodes.CallAsync(Target, () => new NodeDataRequest { Restore = restore }, report, stop);
        }
    }

    private void Commit(IStoreTransaction tx, DataOperationRecord operation)
    {
        if (Target.Length == 0)
        {
            foreach (VolumeTransfer volume in operation.Volumes)
            {
                SnapshotRecord snapshot = SnapshotRecords.Find(tx, volume.TakenId) ?? throw SnapshotRecords.NotFound(volume.TakenId);
                snapshot.Info.IsAutomatic = false;
                snapshot.Info.Name = Spec.Name;
                snapshot.ExpiresAt = Spec.IsTemporary ? SnapshotSweeper.GetExpiry(tx) : null;
                SnapshotRecords.Save(tx, snapshot);
                operation.Status.Snapshots.Add(snapshot.Info);
            }

            DataOperationRecords.Unlock(tx, operation, Source);
            return;
        }

        Node target =
            tx.Get<Node>(Target) is { } node && !DataNodes.IsDown(node)
                ? node
                : throw new SwarmException(SwarmErrorCode.Unavailable, $"node {DataNodes.GetName(tx, Target)} is down");
        if (Spec.MoveVolumes is not null)
        {
            ReleaseContainers(tx);
        }

        foreach (VolumeTransfer volume in operation.Volumes)
        {
            // A target with the source's host name looks like that machine as soon as it reports the new volume.
            (string Id, DataLocation Location)[] locations = Array.FindAll(VolumeUsers.GetLocations(tx, volume.Name), found =>
                found.Location.NodeId == Source || VolumeUsers.FindNodeId(tx, found.Location) == Source
            );
            string standaloneId = DataLocationRecords.GetStandaloneId(volume.Name);

            // A backup brings its own locations. A global service's volume has none.
            if (locations.Length == 0 && !Spec.KeepsExisting && tx.Get<Resource>(standaloneId) is null)
            {
                locations = [(standaloneId, new DataLocation { Source = volume.Name, Volume = volume.Name })];
            }

            foreach ((string locationId, DataLocation location) in locations)
            {
                DataLocation moved = location.WithSavedId(
                    Spec.SnapshotId is "" || Spec.SnapshotId == location.SavedId ? location.SavedId : ""
                );
                DataLocationController.Move(tx, locationId, moved, target, GetNewIdentity(volume));
            }
        }

        DataOperationRecords.Unlock(tx, operation, Target);
    }

    // A workspace's container holds on to the old volume. Its next resume restores it beside the new one.
    private void ReleaseContainers(IStoreTransaction tx)
    {
        foreach (SandboxRecord record in VolumeUsers.GetWorkspaces(tx, VolumeUsers.GetTasks(tx, Source, Names)))
        {
            if (WorkspaceFiles.FindCurrent(record, tx) is null)
            {
                throw new SwarmException(SwarmErrorCode.Aborted, $"workspace '{record.Info.Id}' has no snapshot to follow its volume with");
            }

            SandboxRecords.StopTask(tx, record, TaskState.Remove);
            SandboxLifecycle.Observe(record, tx, tx.Now);
            SandboxController.Save(tx, SandboxRecords.GetKey(record.Info.Id), record);
        }
    }

    // The lock on a volume that must go stays until it has, so that no task mounts it.
    private async Task<bool> CleanAsync(CancellationToken stop)
    {
        bool hasFailed = _operation.Status.ErrorCode.Length > 0;
        string nodeId = hasFailed ? Target : Source;
        bool isClean = true;
        try
        {
            if (context.State.Get<Node>(nodeId) is { } node && DataOperationRecords.HasLocks(context.State, _operation, nodeId))
            {
                foreach (VolumeTransfer volume in _operation.Volumes)
                {
                    await CleanAsync(node, volume, hasFailed, stop);
                }
            }
        }
        catch (SwarmException e) when (SnapshotTransfers.IsFailure(e))
        {
            isClean = false;
        }

        foreach (SnapshotInfo snapshot in _operation.Status.Step == Step.Cleaning ? _operation.Status.Snapshots : [])
        {
            await transfers.ReplicateAsync(snapshot.Id, stop);
        }

        await context.UpdateAsync("data.finish", Finish, stop);
        return isClean;

        void Finish(IStoreTransaction tx)
        {
            DataOperationRecord operation = DataOperationRecords.Find(tx, id)!;
            if (isClean)
            {
                DataOperationRecords.Unlock(tx, operation, nodeId);
            }

            if (operation.Status.Step != Step.Finished)
            {
                for (int i = 0; i < operation.Status.Snapshots.Count; i++)
                {
                    operation.Status.Snapshots[i] = SnapshotRecords.Find(tx, operation.Status.Snapshots[i].Id)?.Info
                        ?? operation.Status.Snapshots[i];
                }

                DataOperationRecords.Enter(tx, operation, Step.Finished);
            }
        }
    }

    private async Task CleanAsync(Node node, VolumeTransfer volume, bool hasFailed, CancellationToken stop)
    {
        if (hasFailed && IsInPlace(volume))
        {
            if (await DescribeAsync(node.Id, volume.Name, volume.Identity, stop) is not null)
            {
                await RestoreAsync(volume, volume.TakenId, report: null, stop);
            }

            return;
        }

        // Without an identity, the volume could be anyone's.
        string former = volume.Identity.Length > 0 ? volume.Identity : volume.RecordedIdentity;
        string identity = hasFailed ? GetNewIdentity(volume) : former;
        if (identity.Length > 0)
        {
            await context.Removal.DeleteAsync(new DataLocation { Volume = volume.Name, Identity = identity }, node, stop);
        }
    }
}
