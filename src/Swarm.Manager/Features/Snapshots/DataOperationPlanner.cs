// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using Action = Swarm.Api.Ext.DataOperationSpec.ActionOneofCase;

namespace Swarm.Manager;

/// <summary>Decides what an operation touches, where its volumes go, and who must stop for it.</summary>
internal static class DataOperationPlanner
{
    private const int MaxVolumes = 100;
    private const int MaxOperations = 10_000;

    /// <param name="owner">The sandbox-only client that asks, or an empty string.</param>
    /// <param name="isRecovery">Whether the leader asks, for a volume that nothing has written to since the snapshot.</param>
    public static void Start(IStoreTransaction tx, DataOperationSpec requested, string owner, SnapshotContext context, bool isRecovery)
    {
        DataOperationSpec spec = requested.Clone();
        SwarmException.Require(
            spec.Id.Length is > 0 and <= 64 && spec.Id.All(static c => char.IsAsciiDigit(c) || char.IsAsciiLetterLower(c)),
            "an operation's ID must have 1 to 64 lowercase letters and digits"
        );
        SwarmException.Require(
            spec.Name.Length == 0 || UntrustedText.IsPrintable(spec.Name, 256),
            "a snapshot's name can have up to 256 characters, and no control characters"
        );
        if (tx.ResourcesByKind(DataOperationRecords.Kind).Skip(MaxOperations).Any())
        {
            throw new SwarmException(SwarmErrorCode.ResourceExhausted, "too many snapshots and moves were requested. Try again later");
        }

        var operation = new DataOperationRecord
        {
            Status = new DataOperation { Spec = spec },
            Owner = owner,
            IsRecovery = isRecovery || spec.KeepsExisting,
        };
        switch (spec.ActionCase)
        {
            case Action.SnapshotSandbox:
                RequireWorkspace(tx, spec.SnapshotSandbox);
                spec.TargetNodeId = "";
                break;
            case Action.SnapshotVolumes when spec.IsTemporary && spec.AllowsSaved && TryShareSaved(tx, operation):
                return;
            case Action.SnapshotVolumes:
                AddVolumes(tx, operation, spec.SnapshotVolumes, withCompanions: false);
                spec.TargetNodeId = "";
                break;
            case Action.MoveVolumes:
                AddVolumes(tx, operation, spec.MoveVolumes, withCompanions: true);
                PlanMove(tx, operation, context);
                break;
            case Action.RestoreVolume:
                PlanRestore(tx, operation, context, isRecovery);
                break;
            default:
                throw new SwarmException(SwarmErrorCode.InvalidArgument, "the request needs an action that this manager supports");
        }

        RequireStoppable(tx, operation);
        bool isDone = spec.MoveVolumes is not null && spec.TargetNodeId == operation.Volumes[0].NodeId;
        DataOperationRecords.Enter(tx, operation, isDone ? DataOperation.Types.Step.Finished : DataOperation.Types.Step.Stopping);
    }

    public static SandboxRecord RequireWorkspace(IStoreReader state, SandboxReference reference)
    {
        SandboxRecord? record = SandboxRecords.Find(state, SandboxRecords.GetKey(reference.Id));
        if (record is null or { IsTombstone: true } || !SandboxRecords.Matches(record.Info, reference.TaskId))
        {
            throw new SwarmException(SwarmErrorCode.NotFound, "the sandbox does not exist. It may have been removed or expired");
        }

        return record.Info switch
        {
            { CanSuspend: false } => throw Refuse("only a sandbox that was created with SuspendWhenIdle has snapshots"),
            { Exit: not null } or { IsStalled: true, State: SandboxInfo.Types.State.Unreachable } => throw Refuse(
                $"the sandbox's files can't be read: {record.Info.Message}"
            ),
            _ => record,
        };
    }

    /// <summary>Refuses volumes with a user that would not come back after being stopped, or that can't follow them.</summary>
    public static void RequireStoppable(IStoreReader state, DataOperationRecord operation)
    {
        bool isMove = operation.Status.Spec.MoveVolumes is not null;
        foreach (VolumeTransfer volume in operation.Volumes.Where(v => !DataNodes.IsDown(state.Get<Node>(v.NodeId))))
        {
            ClusterTask[] tasks = VolumeUsers.GetTasks(state, volume.NodeId, [volume.Name]);
            SandboxRecord[] workspaces = VolumeUsers.GetWorkspaces(state, tasks);
            foreach (ClusterTask task in tasks.Where(static task => task.DesiredState < TaskState.Remove))
            {
                ServiceSpec? service = state.Get<Service>(task.ServiceId)?.Spec;
                string ownerId = TaskSettings.GetResumedTaskId(task) ?? task.Id;
                bool isWorkspace = Array.Exists(workspaces, r => r.Info.TaskId == ownerId || r.RestoringTaskId == ownerId);
                string? user = service switch
                {
                    null when TaskSettings.IsStandalone(task) && !isWorkspace && (isMove || task.MustRun()) =>
                        $"{VolumeUsers.Describe(state, [ownerId])}. Remove that first",
                    not null when task.JobIteration is not null && task.MustRun() =>
                        $"batch job {service.Annotations.Name}. Wait for it to finish",
                    { Global: not null } when isMove && task.MustRun() =>
                        $"global service {service.Annotations.Name}, which has one on each node",
                    not null
                        when task.MustRun() && state.Get<Node>(volume.NodeId)!.Spec?.Availability == NodeSpec.Types.Availability.Pause =>
                        $"service {service.Annotations.Name}, which could not start again on a paused node. Activate or drain the node first",
                    _ => null,
                };
                if (user is not null)
                {
                    throw Refuse($"volume {volume.Name} is in use by {user}");
                }
            }
        }
    }

    /// <summary>Stops the services' tasks and suspends the workspaces. The tasks that replace them wait for the volumes' locks.</summary>
    public static void StopUsers(IStoreTransaction tx, ClusterTask[] tasks)
    {
        foreach (ClusterTask task in tasks.Where(static task => task.MustRun()))
        {
            if (tx.Get<Service>(task.ServiceId) is { } service)
            {
                tx.SetDesiredState(task.Id, TaskState.Shutdown);
                ClusterTask? model = OldSpecs.ForRestart(task, service, tx);
                tx.CreateTask(service.Id, SlotKey.Of(task, service), TaskState.Running, canWait: false, model: model, replaced: task);
            }
        }

        HashSet<string> active = [.. tasks.Where(static task => task.MustRun()).Select(static task => task.Id)];
        foreach (SandboxRecord record in VolumeUsers.GetWorkspaces(tx, tasks))
        {
            if (active.Overlaps([SandboxRecords.GetCurrentTaskId(record), record.RestoringTaskId]))
            {
                SandboxLifecycle.Suspend(record, "it was suspended to copy one of its volumes");
                SandboxLifecycle.Observe(record, tx, tx.Now);
                SandboxController.Save(tx, SandboxRecords.GetKey(record.Info.Id), record);
            }
        }
    }

    private static SwarmException Refuse(string message) => new(SwarmErrorCode.FailedPrecondition, message);

    private static VolumeTransfer ToTransfer(IStoreReader state, string name, string nodeId) =>
        new()
        {
            Name = name,
            NodeId = nodeId,
            RecordedIdentity = VolumeUsers.GetLocations(state, name, nodeId).Max(static found => found.Location.Identity) ?? "",
        };

    // A backup of a suspended workspace's volumes needs neither their node nor a new snapshot.
    private static bool TryShareSaved(IStoreTransaction tx, DataOperationRecord operation)
    {
        SnapshotRecord?[] saved = [.. operation.Status.Spec.SnapshotVolumes.Volumes.Select(FindSaved)];
        if (saved.Length == 0 || saved.Contains(null))
        {
            return false;
        }

        foreach (SnapshotRecord snapshot in saved.Select(found => SnapshotRecords.Share(found!, tx.Ids.NewId(), isAutomatic: false)))
        {
            snapshot.ExpiresAt = SnapshotSweeper.GetExpiry(tx);
            SnapshotRecords.Save(tx, snapshot);
            operation.Status.Snapshots.Add(snapshot.Info);
        }

        operation.Status.Spec.TargetNodeId = "";
        DataOperationRecords.Enter(tx, operation, DataOperation.Types.Step.Finished);
        return true;

        SnapshotRecord? FindSaved(VolumeReference volume) =>
            DataLocationRecords.Read(tx.Get<Resource>(DataLocationRecords.GetStandaloneId(volume.Name))) is { } location
            && VolumeUsers.FindNodeId(tx, location) == volume.NodeId
            && !WorkspaceFiles.IsWritten(location, tx)
                ? WorkspaceFiles.FindCurrent(location, tx)
                : null;
    }

    private static void AddVolumes(IStoreReader state, DataOperationRecord operation, VolumeSelection selection, bool withCompanions)
    {
        SwarmException.Require(selection.Volumes.Count is > 0 and <= MaxVolumes, $"specify 1 to {MaxVolumes} volumes");
        string[] nodeIds =
        [
            .. selection
                .Volumes.Select(volume =>
                    VolumeUsers.FindNodeId(state, volume.Name, volume.NodeId)
                    ?? throw new SwarmException(SwarmErrorCode.NotFound, $"no node has a volume named {volume.Name}")
                )
                .Distinct(),
        ];
        SwarmException.Require(nodeIds.Length == 1, "the volumes must be on one node");
        string nodeId = nodeIds[0];
        if (state.Get<Node>(nodeId) is not { } node || DataNodes.IsDown(node))
        {
            throw Refuse($"volume {selection.Volumes[0].Name} is on node {DataNodes.GetName(state, nodeId)}, which is down or was removed");
        }

        List<string> names = [.. selection.Volumes.Select(static volume => volume.Name).Distinct()];
        for (int i = 0; withCompanions && i < names.Count; i++)
        {
            IEnumerable<string> shared = GetFollowers(state, node, names[i]).SelectMany(task => LocalVolumes.GetNames(task, node));
            names.AddRange([.. shared.Except(names).Where(name => !EngineVolumes.IsRemote(node, name) && IsOn(name))]);
        }

        selection.Volumes.Clear();
        selection.Volumes.Add(names.Select(name => new VolumeReference { Name = name, NodeId = nodeId }));
        operation.Volumes.Add(names.Select(name => ToTransfer(state, name, nodeId)));

        bool IsOn(string name) => EngineVolumes.Has(node, name) == true || VolumeUsers.GetLocations(state, name, nodeId).Length > 0;
    }

    /// <summary>Gets the tasks that will run wherever a volume goes. On a drained node, a service's task is pending.</summary>
    public static IEnumerable<ClusterTask> GetFollowers(IStoreReader state, Node node, string name) =>
        VolumeUsers
            .GetTasks(state, node.Id, [name])
            .Where(static task => TaskSettings.IsSuspendable(task) ? TaskSettings.KeepsFiles(task) : task.MustRun())
            .Concat(
                from found in VolumeUsers.GetLocations(state, name, node.Id)
                let service = state.GetByName<Service>(found.Location.Service)
                where service is not null
                from task in state.TasksByService(service.Id)
                where task.NodeId.Length == 0 && task.MustRun() && LocalVolumes.GetNames(task, node).Contains(name)
                select task
            );

    private static Node ChooseTarget(IStoreTransaction tx, DataOperationRecord operation, string reservation, SnapshotContext context)
    {
        DataOperationSpec spec = operation.Status.Spec;
        string sourceId = operation.Volumes[0].NodeId;
        Node source = tx.Get<Node>(sourceId) ?? new Node { Id = sourceId };
        ClusterTask[] tasks =
        [
            .. operation
                .Volumes.SelectMany(volume => GetFollowers(tx, source, volume.Name))
                .Select(static task => TaskSettings.IsSuspendable(task) ? WorkspaceTasks.ToModel(task) : task),
        ];
        IEnumerable<Node> candidates = tx.All<Node>().Where(node => node.Id != sourceId && SnapshotHolders.MayHold(node, reservation));
        if (spec.TargetNodeId.Length > 0)
        {
            candidates = candidates.Where(node => node.Id == spec.TargetNodeId).ToArray() is [Node chosen]
                ? [chosen]
                : throw Refuse(
                    $"node {DataNodes.GetName(tx, spec.TargetNodeId)} can't receive volumes. It must be up and not drained, keep its state, "
                        + "run containers on a current version, and have the same reservation as the data's node"
                );
        }
        else
        {
            candidates = candidates.Where(node => operation.Volumes.All(volume => EngineVolumes.Has(node, volume.Name) != true));
        }

        try
        {
            return NodeChoice.Choose(tx, context.Manager.Placement, tasks, candidates, preferred: []);
        }
        catch (SwarmException e)
        {
            throw Refuse($"volume {operation.Volumes[0].Name} has nowhere to go: {e.Message}");
        }
    }

    private static void PlanMove(IStoreTransaction tx, DataOperationRecord operation, SnapshotContext context)
    {
        Node source = tx.Get<Node>(operation.Volumes[0].NodeId)!;
        if (operation.Volumes.FirstOrDefault(v => DataOperationRecords.FindLock(tx, source.Id, v.Name) is not null) is { } busy)
        {
            throw Refuse($"another operation is still using volume {busy.Name}. Try again later");
        }

        if (operation.Status.Spec.TargetNodeId != source.Id)
        {
            operation.Status.Spec.TargetNodeId = ChooseTarget(tx, operation, ReservedNodes.Of(source), context).Id;
        }
    }

    private static void PlanRestore(IStoreTransaction tx, DataOperationRecord operation, SnapshotContext context, bool isRecovery)
    {
        DataOperationSpec spec = operation.Status.Spec;
        string name = spec.RestoreVolume.Name;
        SwarmException.Require(
            name.Length > 1
                && char.IsAsciiLetterOrDigit(name[0])
                && name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '_' or '.' or '-'),
            "a volume name must start with a letter or a digit, followed by letters, digits, '_', '.' or '-'"
        );
        SnapshotRecord snapshot = SnapshotRecords.Find(tx, spec.SnapshotId) is { IsImage: false } found
            ? found
            : throw SnapshotRecords.NotFound(spec.SnapshotId);
        if (snapshot.Sandbox is not null)
        {
            throw Refuse($"snapshot '{spec.SnapshotId}' is of a workspace. Restore it with Sandbox.RestoreAsync");
        }

        // A target that has the volume also says which of several is meant.
        bool isAtTarget =
            VolumeUsers.GetLocations(tx, name, spec.TargetNodeId).Length > 0
            || (tx.Get<Node>(spec.TargetNodeId) is { } target && EngineVolumes.Has(target, name) == true);
        string nodeId = spec.RestoreVolume.NodeId.Length == 0 && isAtTarget ? spec.TargetNodeId : spec.RestoreVolume.NodeId;
        VolumeTransfer volume = ToTransfer(tx, name, VolumeUsers.FindNodeId(tx, name, nodeId) ?? "");
        volume.SnapshotId = spec.SnapshotId;
        operation.Volumes.Add(volume);
        spec.RestoreVolume.NodeId = volume.NodeId;
        Node? node = tx.Get<Node>(volume.NodeId);
        if (node is not null && DataNodes.IsDown(node) && !isRecovery)
        {
            throw Refuse(
                $"volume {name} is on node {DataNodes.GetName(tx, node.Id)}, which is down and may still be writing to it. "
                    + "If that machine is gone, force the node's removal first"
            );
        }

        if (DataNodes.IsDown(node) || (isRecovery && spec.TargetNodeId != node.Id))
        {
            spec.TargetNodeId = ChooseTarget(tx, operation, snapshot.Reservation, context).Id;
        }
        else if (spec.TargetNodeId.Length == 0 || spec.TargetNodeId == node.Id)
        {
            spec.TargetNodeId = node.Id;
        }
        else
        {
            throw Refuse($"volume {name} is on node {DataNodes.GetName(tx, node.Id)}. Restore it there, or use another name");
        }
    }
}
