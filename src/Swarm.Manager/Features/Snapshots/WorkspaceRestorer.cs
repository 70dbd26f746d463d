// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>One attempt to put a workspace's snapshot into a new container. Runs only in the switchboard's mailbox.</summary>
/// <remarks>
/// Nothing runs in that container until it has replaced the old one, and then only through an ordinary resume. So a failure at any step
/// leaves the workspace as it was.
/// </remarks>
internal sealed class WorkspaceRestorer(SnapshotContext context, SnapshotTransfers transfers, string key, CancellationToken stop)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    // Nodes that have failed to receive the files, for example because their disks are full.
    private readonly Dictionary<string, string> _failures = new(StringComparer.Ordinal);
    private string _snapshotId = "";
    private string _taskId = "";
    private string? _nodeId;

    public async Task<bool> RunAsync()
    {
        if (SandboxRecords.Find(context.State, key) is not { IsRestoring: true } record)
        {
            return true;
        }

        _snapshotId = record.RestoreId;
        long started = context.Mailbox.Time.GetTimestamp();
        while (Find(context.State) is not null)
        {
            try
            {
                await RestoreAsync();
                return true;
            }
            catch (SwarmException e) when (SnapshotTransfers.IsFailure(e))
            {
                // Without a node, it is waiting for room, like any pending task.
                bool isTemporary = e.Code is SwarmErrorCode.Unavailable or SwarmErrorCode.Aborted;
                bool triesOthers = !isTemporary && _nodeId is not null && _failures.TryAdd(_nodeId, e.Message);
                bool isLate = context.Mailbox.Time.GetElapsedTime(started) > record.Limits.PlacementTimeout.ToTimeSpan();
                bool givesUp = !triesOthers && (isLate || !isTemporary);
                await UpdateAsync("workspace.restore-failed", (tx, current) => OnFailure(tx, current, e.Message, givesUp));
                await Task.Delay(triesOthers || givesUp ? TimeSpan.Zero : RetryDelay, context.Mailbox.Time, stop);
            }
        }

        return true;
    }

    private static SwarmException Abandoned() => new(SwarmErrorCode.Aborted, "the restore was canceled");

    private static void OnFailure(IStoreTransaction tx, SandboxRecord record, string message, bool givesUp)
    {
        SandboxRecords.StopTask(tx, new SandboxRecord { Info = new(), RestoringTaskId = record.RestoringTaskId }, TaskState.Remove);
        bool isHomeBack =
            record.RestoreId == record.SnapshotId
            && WorkspaceFiles.FindLoss(record, tx) is null
            && !WorkspaceFiles.LacksVolume(record, tx)
            && NodeAvailabilityRules.AcceptsTasks(tx.Get<Node>(record.Info.NodeId)!);
        if (givesUp || isHomeBack)
        {
            SandboxLifecycle.EndRestore(record, $"its snapshot could not be restored: {message}", hasFailed: !isHomeBack, tx.Now);
        }
        else
        {
            SandboxLifecycle.ReportRestore(record, $"waiting to restore its files: {message}", tx.Now);
        }
    }

    private SandboxRecord? Find(IStoreReader state) =>
        SandboxRecords.Find(state, key) is { IsRestoring: true } record && record.RestoreId == _snapshotId ? record : null;

    private Task UpdateAsync(string name, Action<IStoreTransaction, SandboxRecord> change) =>
        context.UpdateAsync(
            name,
            tx =>
            {
                if (Find(tx) is { } record)
                {
                    IStoreTransaction admitted = context.Admit(tx);
                    change(admitted, record);
                    SandboxController.Save(admitted, key, record);
                }
            },
            stop
        );

    private async Task RestoreAsync()
    {
        _nodeId = null;
        SandboxRecord record = Find(context.State) ?? throw Abandoned();
        SnapshotRecord snapshot = SnapshotRecords.Find(context.State, _snapshotId) ?? throw SnapshotRecords.NotFound(_snapshotId);
        if (SnapshotHolders.GetLive(snapshot, context.State).Length == 0)
        {
            throw transfers.NoSource(snapshot);
        }

        ClusterTask model = WorkspaceTasks.ToModel(WorkspaceTasks.FindModel(record, context.State)!);
        var volumes = new WorkspaceVolumes(context, model, stop);
        string? required = await volumes.InspectAsync();
        string nodeId = "";
        await UpdateAsync("workspace.place", (tx, current) => nodeId = Place(tx, current, snapshot, model, required));
        _nodeId = nodeId.Length > 0 ? nodeId : throw Abandoned();
        string imageId = await LoadImageAsync(snapshot, model, nodeId);
        await transfers.CopyAsync(_snapshotId, nodeId, report: null, stop);
        await volumes.BringAsync(nodeId);

        await UpdateAsync("workspace.prepare", (tx, current) =>
        {
            WorkspaceTasks.CreateRestoring(tx, current, nodeId, imageId);
            _taskId = current.RestoringTaskId;
        });
        await WaitForTaskAsync(TaskState.Ready, record.Limits.StartTimeout.ToTimeSpan());
        await transfers.UseAsync(_snapshotId, nodeId, WriteFilesAsync, reportCopy: null, stop);

        // The guest must start again, to find the users and the directories that the files have brought.
        await UpdateAsync("workspace.restored", (tx, _) =>
            tx.Update(RequireTask(tx, TaskState.Ready).WithDesiredState(TaskState.Shutdown))
        );
        await WaitForTaskAsync(TaskState.Shutdown, record.Limits.StartTimeout.ToTimeSpan());
        await UpdateAsync("workspace.promote", (tx, current) =>
        {
            RequireTask(tx, TaskState.Shutdown);
            WorkspaceTasks.Promote(tx, current);
        });

        Task<NodeDataResult> WriteFilesAsync(SnapshotRecord stored)
        {
            var restore = new RestoreFiles
            {
                Files = new FileSet { TaskId = _taskId },
                Layers = { stored.Layers },
                Journal = stored.Journal,
            };
            return context.Nodes.CallAsync(nodeId, () => new NodeDataRequest { Restore = restore }, report: null, stop);
        }
    }

    private string Place(IStoreTransaction tx, SandboxRecord record, SnapshotRecord snapshot, ClusterTask model, string? required)
    {
        Node[] candidates =
        [
            .. tx.All<Node>().Where(node => (required ?? node.Id) == node.Id && SnapshotHolders.MayHold(node, snapshot.Reservation)),
        ];
        if (_failures.Count > 0 && (_failures.Count > 2 || Array.TrueForAll(candidates, node => _failures.ContainsKey(node.Id))))
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, _failures.Values.First());
        }

        try
        {
            IEnumerable<Node> untried = candidates.Where(node => !_failures.ContainsKey(node.Id));
            Node chosen = NodeChoice.Choose(
                tx,
                context.Manager.Placement,
                [model],
                untried,
                [record.Info.NodeId, .. snapshot.Info.NodeIds]
            );
            SandboxLifecycle.ReportRestore(record, $"its files are being restored on node {DataNodes.GetName(tx, chosen.Id)}", tx.Now);
            return chosen.Id;
        }
        catch (SwarmException e)
        {
            throw _failures.Count > 0
                ? new SwarmException(SwarmErrorCode.FailedPrecondition, _failures.Values.First())
                : new SwarmException(SwarmErrorCode.Unavailable, e.Message, e);
        }
    }

    private async Task<string> LoadImageAsync(SnapshotRecord snapshot, ClusterTask model, string nodeId)
    {
        try
        {
            try
            {
                return (await LoadAsync(layer: null)).Image?.LocalId ?? "";
            }
            catch (SwarmException e) when (SnapshotTransfers.IsFailure(e) && snapshot.ImageRecordId.Length > 0)
            {
                NodeDataResult loaded = await transfers.UseAsync(
                    snapshot.ImageRecordId,
                    nodeId,
                    copy => LoadAsync(copy.Layers[0]),
                    null,
                    stop
                );
                return loaded.Image?.LocalId ?? "";
            }
        }
        catch (SwarmException e) when (SnapshotTransfers.IsFailure(e) && e.Code != SwarmErrorCode.Unavailable)
        {
            string message = $"its image {snapshot.Info.Image} is not available: {e.Message}. Load or pull the same image, and try again";
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, message, e);
        }

        Task<NodeDataResult> LoadAsync(Layer? layer)
        {
            var image = new ImageLayer
            {
                Image = snapshot.Image,
                Layer = layer,
                RegistryAuth = model.Spec.Container.PullOptions?.RegistryAuth ?? "",
            };
            return context.Nodes.CallAsync(nodeId, () => new NodeDataRequest { LoadImage = image }, report: null, stop);
        }
    }

    private async Task WaitForTaskAsync(TaskState expected, TimeSpan timeout)
    {
        long started = context.Mailbox.Time.GetTimestamp();
        await context.UntilAsync(HasArrived, stop);
        RequireTask(context.State, expected);

        bool HasArrived(StoreView state)
        {
            ClusterTask task = RequireTask(state, expected: null);
            string? problem = task switch
            {
                _ when task.ObservedState() >= expected => null,
                _ when DataNodes.IsDown(state.Get<Node>(_nodeId!)) => $"node {DataNodes.GetName(state, _nodeId!)} is down",
                { NodeId.Length: 0, Status.Err.Length: > 0 } when context.Mailbox.Time.GetElapsedTime(started) > 30 * RetryDelay =>
                    task.Status.Err,
                _ when context.Mailbox.Time.GetElapsedTime(started) > timeout =>
                    $"its new container was not ready within {GoDuration.Describe(timeout)}",
                _ => null,
            };
            return problem is null ? task.ObservedState() >= expected : throw new SwarmException(SwarmErrorCode.Unavailable, problem);
        }
    }

    private ClusterTask RequireTask(IStoreReader state, TaskState? expected)
    {
        ClusterTask? task = Find(state)?.RestoringTaskId == _taskId ? state.Get<ClusterTask>(_taskId) : null;
        if (task is null or { DesiredState: TaskState.Remove })
        {
            throw Abandoned();
        }

        // A task that was only stopped, by a drain or a reboot, is worth another attempt.
        bool wasStopped = task.DesiredState == TaskState.Shutdown || task.ObservedState() == TaskState.Shutdown;
        return expected is null || task.ObservedState() == expected
            ? task
            : throw new SwarmException(
                wasStopped ? SwarmErrorCode.Unavailable : SwarmErrorCode.FailedPrecondition,
                $"its new container has stopped: {(task.Status.Err.Length > 0 ? task.Status.Err : task.Status.Message)}"
            );
    }
}
