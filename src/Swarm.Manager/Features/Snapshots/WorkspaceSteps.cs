// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using Kind = Swarm.Api.Ext.OperationStep.Types.Kind;
using Purpose = Swarm.Api.Ext.VolumeTransfer.Types.Purpose;
using SandboxState = Swarm.Api.Ext.SandboxInfo.Types.State;

namespace Swarm.Manager;

/// <summary>The steps that give a workspace a new container, within one transaction.</summary>
/// <remarks>
/// Nothing runs in that container until it has replaced the old one, and then only through an ordinary resume. So a failure at any step
/// leaves the workspace as it was.
/// </remarks>
internal sealed class WorkspaceSteps
{
    private const int MaxNodes = 3;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxPlacementTime = TimeSpan.FromSeconds(30);

    private readonly IStoreTransaction _tx;
    private readonly DataOperationRecord _operation;
    private readonly SnapshotContext _context;
    private readonly SandboxRecord _record;

    /// <exception cref="SwarmException">The workspace was removed, or no longer needs the operation.</exception>
    public WorkspaceSteps(IStoreTransaction tx, DataOperationRecord operation, SnapshotContext context)
    {
        _tx = tx;
        _operation = operation;
        _context = context;
        _record = WorkspacePlanner.Find(tx, operation.Spec.RestoreSandbox);
        if (IsOvertaken(operation, _record))
        {
            throw new SwarmException(SwarmErrorCode.Aborted, "the workspace was restored, adopted or resumed in the meantime. Try again");
        }
    }

    private WorkspaceTransfer Workspace => _operation.Workspace;

    private SnapshotRecord Snapshot => field ??= SnapshotRecords.Require(_tx, Workspace.SnapshotId);

    private ClusterTask Model => WorkspacePlanner.GetModel(_tx, _record, Snapshot);

    private TimeSpan Elapsed => (_tx.Now - _operation.StepSince).ToTimeSpan().Duration();

    /// <summary>Removes the new container after a failure. Returns whether to start over, and otherwise gives the workspace back.</summary>
    public static bool TryRetry(
        IStoreTransaction tx,
        DataOperationRecord operation,
        SwarmException error,
        SnapshotContext context,
        bool mayRetry
    )
    {
        WorkspaceTransfer workspace = operation.Workspace;
        string key = SandboxRecords.GetKey(operation.Spec.RestoreSandbox.Id);
        SandboxRecords.StopTask(tx, new SandboxRecord { Info = new(), RestoringTaskId = workspace.TaskId }, TaskState.Remove);
        if (SandboxRecords.Find(tx, key) is not { } record || !SandboxRecords.Matches(record.Info, operation.Spec.RestoreSandbox.TaskId))
        {
            return false;
        }

        // Without a node, it is waiting for room, like any pending task. A user's restore stays where its container can be saved.
        bool isTemporary = error.Code is SwarmErrorCode.Unavailable or SwarmErrorCode.Aborted;
        bool triesOthers = !isTemporary && error.Reason != OperationCalls.FinalReason && operation.Target.Length > 0;
        bool isLate = (tx.Now - workspace.StartedAt).ToTimeSpan().Duration() > record.Limits.PlacementTimeout.ToTimeSpan();
        bool isHomeBack =
            workspace.IsRecovery
            && WorkspaceFiles.FindLoss(record, tx) is null
            && !WorkspaceFiles.LacksVolume(record, tx)
            && NodeAvailabilityRules.AcceptsTasks(tx.Get<Node>(record.Info.NodeId)!);
        bool retries = mayRetry && !isHomeBack && !IsOvertaken(operation, record) && (triesOthers || (isTemporary && !isLate));
        if (triesOthers)
        {
            workspace.FailedNodeIds.Add(operation.Target);
            workspace.FirstFailure = workspace.FirstFailure.Length > 0 ? workspace.FirstFailure : error.Message;
        }

        if (record.OperationId != operation.Id)
        {
            return retries;
        }

        if (!record.IsRestoring)
        {
            record.OperationId = retries ? record.OperationId : "";
        }
        else if (retries)
        {
            SandboxLifecycle.ReportRestore(record, $"waiting to restore its files: {error.Message}", tx.Now);
        }
        else
        {
            bool hasFailed = workspace.IsRecovery && !isHomeBack && record.RestoreId == workspace.SnapshotId;
            SandboxLifecycle.EndRestore(record, $"its snapshot could not be restored: {error.Message}", hasFailed, tx.Now);
        }

        SandboxController.Save(context.Admit(tx), key, record);
        return retries;
    }

    public void Begin(OperationStep step)
    {
        switch (step.Kind)
        {
            case Kind.Wait:
                _operation.Spec.TargetNodeId = "";
                break;
            case Kind.Place:
                Place();
                break;
            case Kind.Hold:
                Hold();
                break;
            case Kind.Follow:
                WorkspacePlanner.RequireSameImage(_tx, _operation.Spec, _record, Snapshot);
                Workspace.ChildId = WorkspaceVolumes.Bring(_tx, _operation);
                break;
            case Kind.Prepare:
                WorkspaceTasks.CreateRestoring(_context.Admit(_tx), _record, Model, _operation.Target, Workspace.Image?.LocalId ?? "");
                Workspace.TaskId = _record.RestoringTaskId;
                Save();
                break;
            case Kind.ShutDown:
                // The guest must start again, to find the users and the directories that the files have brought.
                _context.Admit(_tx).Update(RequireTask(TaskState.Ready).WithDesiredState(TaskState.Shutdown));
                break;
        }
    }

    public bool IsDone(OperationStep step) =>
        step.Kind switch
        {
            Kind.Wait => Elapsed >= RetryDelay || Workspace.FailedNodeIds.Count > 0,
            Kind.Hold => IsAtRest(),
            Kind.Follow => WorkspaceVolumes.HaveArrived(_tx, _operation),
            Kind.Prepare => HasReached(TaskState.Ready),
            Kind.ShutDown => HasReached(TaskState.Shutdown),
            _ => true,
        };

    /// <summary>Leaves out the volumes that something else has begun to write to since the plan was made.</summary>
    public void KeepSharedVolumes()
    {
        foreach (VolumeTransfer volume in _operation.Written.Where(v => WorkspacePlanner.FindFiles(_tx, _record, Snapshot, v.Name) is null))
        {
            volume.Purpose = Purpose.Read;
            volume.SnapshotId = "";
        }
    }

    /// <summary>Gives the workspace its new container, keeps what that replaces, and resumes it.</summary>
    public void Switch()
    {
        RequireTask(TaskState.Shutdown);
        ClusterTask model = Model;
        bool hasFiles = Snapshot.Layers.Count > 0;
        if (!Workspace.IsRecovery)
        {
            WorkspaceVolumes.KeepForUndo(_tx, _operation, _record, model);
            _operation.Status.KeptVolumes.Add(
                LocalVolumes.GetSources(model.Spec).Where(name => !_operation.Volumes.Any(v => v.Name == name && v.SnapshotId.Length > 0))
            );
            if (_record.Info.Image != Snapshot.Info.Image)
            {
                _record.OriginalImage = _record.OriginalImage.Length > 0 ? _record.OriginalImage : _record.Info.Image;
                _record.Info.Image = Snapshot.Info.Image;
                _record.NextTask = model;
            }

            _record.ImageFingerprint = Workspace.Image?.Fingerprint ?? "";
            SnapshotRecords.Update(_tx, hasFiles ? Snapshot.Info.Id : "", own =>
            {
                own.IsPart = false;
                own.Info.IsAutomatic = true;
                own.Sandbox = SnapshotSubjects.Of(_record);
                OwnVolumes.Set(
                    _tx,
                    own,
                    own.Volumes.Where(volume => !_operation.Status.KeptVolumes.Contains(volume.Name) || IsAnonymous(volume))
                );
            });
        }

        WorkspaceTasks.Promote(_context.Admit(_tx), _record, model, hasFiles ? Snapshot.Info.Id : null);
        Save();

        bool IsAnonymous(SnapshotVolume volume) => OwnVolumes.GetAnonymous(Snapshot).Contains(volume);
    }

    // A recovery has the workspace from the start, and a user's restore from when it has stopped it.
    private static bool IsOvertaken(DataOperationRecord operation, SandboxRecord record)
    {
        WorkspaceTransfer workspace = operation.Workspace;
        bool isOwn = record.OperationId == operation.Id;
        return workspace.IsRecovery
            ? !isOwn || !record.IsRestoring || record.RestoreId != workspace.SnapshotId
            : workspace.StoppedTaskId.Length > 0 && (!isOwn || SandboxRecords.GetCurrentTaskId(record) != workspace.StoppedTaskId);
    }

    private void Save() => SandboxController.Save(_context.Admit(_tx), SandboxRecords.GetKey(_record.Info.Id), _record);

    private void Place()
    {
        if (Snapshot.Layers.Count > 0 && SnapshotHolders.GetLive(Snapshot, _tx).Length == 0)
        {
            throw SnapshotTransfers.NoSource(Snapshot, _tx);
        }

        string? required = WorkspaceVolumes.FindRequiredNode(_tx, _operation);
        IEnumerable<Node> candidates = _tx.All<Node>()
            .Where(node => (required ?? node.Id) == node.Id && SnapshotHolders.MayHold(node, Snapshot.Reservation))
            .Where(node => Workspace.FailedNodeIds.Count < MaxNodes && !Workspace.FailedNodeIds.Contains(node.Id));
        try
        {
            // The workspace's own task gives up its reservations first.
            string[] preferred = [_record.Info.NodeId, .. Snapshot.Info.NodeIds];
            string current = SandboxRecords.GetCurrentTaskId(_record);
            _operation.Spec.TargetNodeId = NodeChoice.Choose(_tx, _context.Manager.Placement, [Model], candidates, preferred, current).Id;
        }
        catch (SwarmException e)
        {
            throw Workspace.FailedNodeIds.Count > 0
                ? DataOperationPlanner.Refuse(Workspace.FirstFailure)
                : new SwarmException(SwarmErrorCode.Unavailable, e.Message, e);
        }

        if (_record.OperationId == _operation.Id && _record.IsRestoring)
        {
            SandboxLifecycle.ReportRestore(
                _record,
                $"its files are being restored on node {DataNodes.GetName(_tx, _operation.Target)}",
                _tx.Now
            );
            Save();
        }
    }

    // This takes the workspace away from any other operation, which then notices that it was overtaken.
    private void Hold()
    {
        SandboxRecords.StopTask(_tx, new SandboxRecord { Info = new(), RestoringTaskId = _record.RestoringTaskId }, TaskState.Remove);
        _record.OperationId = _operation.Id;
        _record.RestoreId = "";
        Workspace.StoppedTaskId = SandboxRecords.GetCurrentTaskId(_record);
        SandboxLifecycle.Suspend(_record, "it is being restored");
        SandboxLifecycle.Observe(_record, _tx, _tx.Now);
        Save();
    }

    private bool IsAtRest()
    {
        WorkspaceRestores.RequireRestorable(_tx, _record, reservation: null);
        if (_record.Info.State is not (SandboxState.Suspended or SandboxState.Lost) && !_record.IsRestoring)
        {
            return false;
        }

        WorkspacePlanner.RequireSavable(_tx, _operation.Spec, _record);
        if (_record.Info.State == SandboxState.Lost)
        {
            SandboxLifecycle.Revive(_record, _tx.Now);
        }

        SandboxLifecycle.Hold(_record, _tx.Now);
        Save();
        return true;
    }

    private bool HasReached(TaskState expected)
    {
        ClusterTask task = RequireTask(expected: null);
        if (task.ObservedState() >= expected)
        {
            RequireTask(expected);
            return true;
        }

        TimeSpan timeout = _record.Limits.StartTimeout.ToTimeSpan();
        string? problem = task switch
        {
            _ when DataNodes.IsDown(_tx.Get<Node>(_operation.Target)) => $"node {DataNodes.GetName(_tx, _operation.Target)} is down",
            { NodeId.Length: 0, Status.Err.Length: > 0 } when Elapsed > MaxPlacementTime => task.Status.Err,
            _ when Elapsed > timeout => $"its new container was not ready within {GoDuration.Describe(timeout)}",
            _ => null,
        };
        return problem is null ? false : throw new SwarmException(SwarmErrorCode.Unavailable, problem);
    }

    private ClusterTask RequireTask(TaskState? expected)
    {
        if (_tx.Get<ClusterTask>(Workspace.TaskId) is not { DesiredState: < TaskState.Remove } task)
        {
            throw new SwarmException(SwarmErrorCode.Aborted, "its new container was removed");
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
