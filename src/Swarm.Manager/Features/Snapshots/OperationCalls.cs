// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using Change = System.Action<Swarm.Store.IStoreTransaction, Swarm.Api.Ext.DataOperationRecord>;
using Kind = Swarm.Api.Ext.OperationStep.Types.Kind;
using Purpose = Swarm.Api.Ext.VolumeTransfer.Types.Purpose;
using State = Swarm.Api.Ext.DataOperationRecord.Types.State;

namespace Swarm.Manager;

/// <summary>Makes the calls to nodes that an operation's steps need, and stores their results. Runs only in the switchboard's mailbox.</summary>
/// <remarks>It decides nothing about what comes next. Each call can be repeated by the next leader.</remarks>
internal sealed partial class OperationCalls(
    SnapshotContext context,
    SnapshotTransfers transfers,
    WorkspaceSaver saver,
    DataOperationRecord operation
)
{
    /// <summary>The reason of an error that another node would not avoid.</summary>
    public const string FinalReason = "restore-refused";

    public const string SkipAdvice = "To restore without keeping the current files, add --skip-undo (in C#: the option SkipUndo)";

    private string Target => operation.Target;

    /// <summary>Does the current step, or every step that is left after the outcome. Returns false if some must be retried.</summary>
    public async Task<bool> RunAsync(CancellationToken stop)
    {
        bool isWorking = operation.State == State.Working;
        bool isDone = true;
        foreach (OperationStep step in isWorking ? operation.Steps.Take(1).Where(s => s.IsCall && operation.HasBegun) : operation.Steps)
        {
            using SnapshotContext.Pins pins = context.Pin();
            try
            {
                Change? change = await CallAsync(step, pins, stop);
                await UpdateAsync(step, (tx, stored) =>
                {
                    change?.Invoke(tx, stored);
                    OperationMachine.Complete(tx, stored, step);
                });
            }
            catch (SwarmException e) when (SnapshotTransfers.IsFailure(e) && isWorking)
            {
                await UpdateAsync(step, (tx, stored) => OperationMachine.Fail(tx, stored, e, context, mayRetry: true));
            }
            catch (SwarmException e) when (SnapshotTransfers.IsFailure(e))
            {
                isDone = false;
                await UpdateAsync(step, (tx, stored) => OperationMachine.Postpone(tx, stored, step, e.Message));
            }
            finally
            {
                context.Progress.Remove(operation.Id);
            }
        }

        return isDone;

        Task UpdateAsync(OperationStep step, Change change) =>
            context.UpdateAsync(
                "data.step",
                tx =>
                {
                    if (FindWith(tx, step) is { } stored)
                    {
                        change(tx, stored);
                    }
                },
                stop
            );
    }

    // The operation may have been canceled or begun again, or a new one may have taken over the step.
    private DataOperationRecord? FindWith(IStoreReader state, OperationStep step) =>
        DataOperationRecords.Find(state, operation.Id) is { } stored
        && (stored.State == State.Working ? stored.Equals(operation) : operation.State != State.Working && stored.Steps.Contains(step))
            ? stored
            : null;

    private async Task<Change?> CallAsync(OperationStep step, SnapshotContext.Pins pins, CancellationToken stop)
    {
        VolumeTransfer volume = step.Volume.Length > 0 ? operation.GetVolume(step.Volume) : new();
        switch (step.Kind)
        {
            case Kind.Inspect:
                return await InspectAsync(volume, stop);
            case Kind.Capture:
                return await KeepingAsync(() => CaptureAsync(volume, pins, stop));
            case Kind.Snapshot:
                return await SnapshotWorkspaceAsync(stop);
            case Kind.LoadImages when operation.Workspace is not null:
                return await LoadWorkspaceImageAsync(stop);
            case Kind.Save when operation.Workspace is not null:
                return await KeepingAsync(() => SaveReplacedAsync(stop));
            case Kind.Replicate:
                return await ReplicateAsync(stop);
        }

        await (
            step.Kind switch
            {
                Kind.Check => CheckAsync(stop),
                Kind.LoadImages => LoadServiceImagesAsync(stop),
                Kind.Save => SaveWorkspacesAsync(stop),
                Kind.Copy => transfers.CopyAsync(volume.TakenId, Target, CopyLane.Stopped, Track(volume, static l => l.Size), stop),
                Kind.Fill => FillAsync(stop),
                _ => context.Volumes.RunAsync(volume.Name, () => ChangeVolumeAsync(step, volume, stop), stop),
            }
        );
        return null;
    }

    // Progress counts all of the operation's volumes, although each has its own step.
    private Action<long> Track(VolumeTransfer? volume = null, Func<Layer, long>? getSize = null)
    {
        long before = operation.Written.TakeWhile(other => other != volume).Sum(GetSize);
        long total = operation.Written.Sum(GetSize);
        context.Progress[operation.Id] = (before, total);
        return done => context.Progress[operation.Id] = (before + done, total);

        long GetSize(VolumeTransfer other) =>
            getSize is null ? 0 : SnapshotRecords.Find(context.State, other.SourceId)?.Layers.Sum(getSize) ?? 0;
    }

    private async Task<T> KeepingAsync<T>(Func<Task<T>> keep)
    {
        try
        {
            return await keep();
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.ResourceExhausted && operation.Spec.SnapshotId.Length > 0)
        {
            string message = $"the current files can't be kept for an undo: {e.Message.TrimEnd('.')}. {SkipAdvice}";
            throw new SwarmException(e.Code, message, e) { Reason = FinalReason };
        }
    }

    private async Task<NodeDataResult?> DescribeAsync(string nodeId, string name, string identity, CancellationToken stop)
    {
        try
        {
            var files = new FileSet { Volume = name, Identity = identity };
            return await context.Nodes.CallAsync(nodeId, () => new() { Describe = files }, report: null, stop);
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound)
        {
            return null;
        }
    }

    private async Task<Change?> InspectAsync(VolumeTransfer volume, CancellationToken stop)
    {
        // A workspace can resume beside a volume that can't be copied, and its snapshot lists that one as missing.
        bool isOptional = operation.Workspace is not null || operation.Spec.SnapshotSandbox is not null;
        bool isRestore = !isOptional && volume.SnapshotId.Length > 0;
        NodeDataResult? found =
            isOptional && context.State.Get<Node>(volume.NodeId) is { } node && !NodeData.IsSupported(node)
                ? new NodeDataResult { Blocker = "its node can't take snapshots" }
                : await DescribeAsync(volume.NodeId, volume.Name, isRestore ? "" : volume.RecordedIdentity, stop);
        string blocker = UntrustedText.Sanitize(UntrustedText.Truncate(found?.Blocker ?? "", 500));
        if (found is null && !isOptional && !isRestore)
        {
            string name = DataNodes.GetName(context.State, volume.NodeId);
            throw new SwarmException(SwarmErrorCode.NotFound, $"volume {volume.Name} no longer exists on node {name}");
        }

        if (blocker.Length > 0 && (!isOptional || volume.Purpose == Purpose.Replace))
        {
            throw DataOperationPlanner.Refuse($"volume {volume.Name} can't be copied: {blocker}");
        }

        return (_, stored) =>
        {
            // A volume that has taken the place of a lost one is somebody else's. The check refuses it.
            string identity = found is { Identity.Length: 0 } ? EngineVolumes.ForeignIdentity : found?.Identity ?? "";
            stored.GetVolume(volume.Name).Identity = volume.Purpose == Purpose.Create ? "" : identity;
            stored.GetVolume(volume.Name).Blocker = blocker;
        };
    }

    private async Task CheckAsync(CancellationToken stop)
    {
        if (SnapshotRecords.Find(context.State, operation.Workspace?.SnapshotId) is { Layers.Count: > 0 } container)
        {
            await transfers.CopyAsync(container.Info.Id, Target, CopyLane.Waiting, report: null, stop);
            foreach (SnapshotVolume mount in OwnVolumes.GetAnonymous(container))
            {
                await VerifyAsync(mount.SnapshotId, report: null, stop);
            }
        }

        foreach (VolumeTransfer volume in operation.Written)
        {
            if (
                operation.Workspace is null
                && !operation.IsInPlace(volume)
                && await DescribeAsync(Target, volume.Name, "", stop) is not null
            )
            {
                string message = $"node {DataNodes.GetName(context.State, Target)} has another volume named {volume.Name}. Remove it first";
                throw new SwarmException(SwarmErrorCode.AlreadyExists, message);
            }

            if (volume.SnapshotId.Length > 0)
            {
                await VerifyAsync(volume.SnapshotId, Track(volume, static layer => layer.Size), stop);
            }
        }

        foreach (string nodeId in operation.Volumes.Where(operation.Captures).Select(static volume => volume.NodeId).Distinct())
        {
            await KeepingAsync(() => CheckRoomAsync(nodeId, new CheckRoom { WillCapture = true }, stop));
        }

        if (operation.Written.Any())
        {
            await RequireRoomAsync(stop);
        }
    }

    private Task<NodeDataResult> VerifyAsync(string id, Action<long>? report, CancellationToken stop) =>
        transfers.UseAsync(
            id,
            Target,
            snapshot => CheckRoomAsync(Target, new CheckRoom { Layers = { snapshot.Layers } }, stop),
            report,
            stop
        );

    private async Task<NodeDataResult> CheckRoomAsync(string nodeId, CheckRoom check, CancellationToken stop)
    {
        try
        {
            return await context.Nodes.CallAsync(nodeId, () => new() { Check = check }, report: null, stop);
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.Unimplemented)
        {
            // A node from the previous release finds out while it writes.
            return new NodeDataResult { Size = long.MaxValue };
        }
    }

    private async Task RequireRoomAsync(CancellationToken stop)
    {
        long room = (await CheckRoomAsync(Target, new CheckRoom { WillWrite = true }, stop)).Size;
        long needed = operation.Written.Sum(volume => SnapshotRecords.Find(context.State, volume.SnapshotId)?.Layers[0].ContentSize ?? 0);
        foreach (VolumeTransfer volume in operation.Written.Where(volume => volume.Identity.Length > 0 && room is >= 0 and < long.MaxValue))
        {
            // A restore frees the old files first.
            bool isFreed = operation.IsInPlace(volume) && needed > room;
            if (isFreed || volume.Purpose == Purpose.Move)
            {
                var files = new FileSet { Volume = volume.Name, Identity = volume.Identity };
                long size = (await context.Nodes.CallAsync(volume.NodeId, () => new() { Measure = files }, report: null, stop)).Size;
                needed += isFreed ? -size : size;
            }
        }

        if (room < 0 || needed > room)
        {
            string amount = room < 0 ? "some space" : $"at least {((needed - room) >> 20) + 1} MiB";
            throw new SwarmException(
                SwarmErrorCode.ResourceExhausted,
                $"the container engine's disk on node {DataNodes.GetName(context.State, Target)} is too full for volume "
                    + $"{operation.Written.First().Name}, so nothing was changed. Free {amount} there, and try again"
            );
        }
    }

    // Workspaces bring their own images.
    private async Task LoadServiceImagesAsync(CancellationToken stop)
    {
        IEnumerable<ClusterTask> followers = operation.Written.SelectMany(v =>
            DataOperationPlanner.GetFollowers(context.State, v.NodeId, v.Name)
        );
        foreach (
            ClusterTask task in followers.Where(static t => t.ServiceId.Length > 0).DistinctBy(static t => t.Spec.Container.Image).ToArray()
        )
        {
            await PullAsync(task, $"service {task.ServiceAnnotations?.Name}", stop);
        }
    }

    private async Task<NodeDataResult> PullAsync(ClusterTask task, string user, CancellationToken stop)
    {
        ContainerSpec container = task.Spec.Container;
        bool mayPull = container.Labels.GetValueOrDefault(ContainerBuilder.PullPolicyLabel) != "never";
        try
        {
            return await LoadImageAsync(
                new ImageSource { LocalId = container.Image, Reference = mayPull ? container.Image : "" },
                task,
                null,
                stop
            );
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{user} could not start on node {DataNodes.GetName(context.State, Target)}: "
                    + $"{e.Message.TrimEnd('.')}. Load it there with 'swarmctl image load', or choose another node",
                e
            );
        }
    }

    private Task<NodeDataResult> LoadImageAsync(ImageSource image, ClusterTask task, Layer? copy, CancellationToken stop)
    {
        var request = new ImageLayer
        {
            Image = image,
            Layer = copy,
            RegistryAuth = task.Spec.Container.PullOptions?.RegistryAuth ?? "",
        };
        return context.Nodes.CallAsync(Target, () => new() { LoadImage = request }, report: null, stop);
    }

    private async Task SaveWorkspacesAsync(CancellationToken stop)
    {
        IEnumerable<ClusterTask> tasks = operation.Volumes.SelectMany(v => VolumeUsers.GetTasks(context.State, v.NodeId, [v.Name]));
        foreach (SandboxRecord record in VolumeUsers.GetWorkspaces(context.State, tasks))
        {
            await saver.SaveAsync(SandboxRecords.GetKey(record.Info.Id), liveVolumes: null, report: null, stop);
        }
    }

    private async Task<Change?> CaptureAsync(VolumeTransfer volume, SnapshotContext.Pins pins, CancellationToken stop)
    {
        // An export must be one archive, but what a restore replaces need only add to the volume's automatic snapshot.
        DataLocation? location = volume.Purpose == Purpose.Replace ? OwnVolumes.FindLocation(context.State, volume.Name) : null;
        SnapshotRecord snapshot = await transfers.CaptureVolumeAsync(
            volume.NodeId,
            volume.Name,
            volume.Identity,
            location?.SnapshotId,
            pins,
            Track(),
            stop
        );
        return (tx, stored) =>
        {
            snapshot.IsPart = true;
            snapshot.ExpiresAt = tx.Now;
            context.Add(tx, snapshot);
            stored.GetVolume(volume.Name).TakenId = snapshot.Info.Id;
        };
    }

    // These take turns for each volume, so that an undo that was taken over can't write after the restore that replaced it.
    private async Task<bool> ChangeVolumeAsync(OperationStep step, VolumeTransfer volume, CancellationToken stop)
    {
        if (FindWith(context.State, step) is null || (step.Kind != Kind.Write && context.State.Get<Node>(step.NodeId) is null))
        {
            return false;
        }

        if (step.Kind == Kind.Delete)
        {
            await context.Removal.DeleteAsync(
                new() { Volume = volume.Name, Identity = step.Identity },
                context.State.Get<Node>(step.NodeId)!,
                stop
            );
        }
        else if (step.Kind == Kind.Write)
        {
            await WriteAsync(volume, volume.SourceId, Track(volume, static layer => layer.ContentSize), stop);
        }
        else if (await DescribeAsync(step.NodeId, volume.Name, step.Identity, stop) is not null)
        {
            await WriteAsync(
                volume,
                volume.TakenId.Length > 0 ? volume.TakenId : throw DataOperationPlanner.Refuse("no files were kept"),
                null,
                stop
            );
        }

        return true;
    }

    private Task<NodeDataResult> WriteAsync(VolumeTransfer volume, string snapshotId, Action<long>? report, CancellationToken stop)
    {
        return transfers.UseAsync(snapshotId, Target, WriteFilesAsync, reportCopy: null, stop);

        Task<NodeDataResult> WriteFilesAsync(SnapshotRecord snapshot)
        {
            var restore = new RestoreFiles
            {
                Files = new FileSet { Volume = volume.Name, Identity = operation.IsInPlace(volume) ? volume.Identity : "" },
                Layers = { snapshot.Layers },
                Creator = operation.Id,
                Labels = { snapshot.Labels },
            };
            return context.Nodes.CallAsync(Target, () => new NodeDataRequest { Restore = restore }, report, stop);
        }
    }

    private async Task<Change?> ReplicateAsync(CancellationToken stop)
    {
        foreach (SnapshotInfo snapshot in operation.Status.Snapshots)
        {
            await transfers.ReplicateAllAsync(snapshot.Id, stop);
        }

        return static (tx, stored) =>
        {
            SnapshotInfo[] copied = [.. stored.Status.Snapshots.Select(info => SnapshotRecords.Find(tx, info.Id)?.Info ?? info)];
            stored.Status.Snapshots.Clear();
            stored.Status.Snapshots.Add(copied);
        };
    }
}
