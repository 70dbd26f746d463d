// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using Action = Swarm.Api.Ext.DataOperationSpec.ActionOneofCase;
using Kind = Swarm.Api.Ext.OperationStep.Types.Kind;
using Purpose = Swarm.Api.Ext.VolumeTransfer.Types.Purpose;

namespace Swarm.Manager;

/// <summary>Turns a request into an operation: what it touches, where its volumes go, and its steps. It refuses what can't work.</summary>
internal static class DataOperationPlanner
{
    private const int MaxVolumes = 100;

    /// <param name="owner">The sandbox-only client that asks, or null.</param>
    public static DataOperationRecord Plan(IStoreTransaction tx, DataOperationSpec requested, string? owner, SnapshotContext context)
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
        spec.TargetNodeId = spec.ActionCase is Action.MoveVolumes or Action.RestoreVolume ? spec.TargetNodeId : "";
        var operation = new DataOperationRecord
        {
            Status = new DataOperation { Spec = spec },
            Owner = owner ?? "",
        };
        switch (spec.ActionCase)
        {
            case Action.SnapshotSandbox:
                WorkspacePlanner.PlanSnapshot(tx, operation);
                break;
            case Action.RestoreSandbox:
                WorkspacePlanner.PlanRestore(tx, operation, context);
                break;
            case Action.SnapshotVolumes when spec.IsTemporary && spec.AllowsSaved && TryShareSaved(tx, operation):
                return operation;
            case Action.SnapshotVolumes:
                AddVolumes(tx, operation, spec.SnapshotVolumes, Purpose.Read);
                break;
            case Action.MoveVolumes:
                AddVolumes(tx, operation, spec.MoveVolumes, Purpose.Move);
                if (spec.TargetNodeId == operation.Volumes[0].NodeId)
                {
                    return operation;
                }

                VolumeSteps.RequireStoppable(tx, operation);
                spec.TargetNodeId = ChooseTarget(tx, operation, ReservedNodes.Of(tx.Get<Node>(operation.Volumes[0].NodeId)!), context);
                break;
            case Action.RestoreVolume:
                PlanRestore(tx, operation, context);
                break;
            default:
                throw new SwarmException(SwarmErrorCode.InvalidArgument, "the request needs an action that this manager supports");
        }

        if (spec.ActionCase is not (Action.SnapshotSandbox or Action.MoveVolumes))
        {
            VolumeSteps.RequireStoppable(tx, operation);
        }

        operation.Steps.Add(ListSteps(operation));
        return operation;
    }

    /// <summary>Lists an operation's steps. Those that can refuse it come before those that stop anything.</summary>
    public static IEnumerable<OperationStep> ListSteps(DataOperationRecord operation)
    {
        Kind[] kinds = operation switch
        {
            { Workspace: not null } =>
            [
                .. (Kind[])[Kind.Inspect, Kind.Place, Kind.LoadImages, Kind.Check, Kind.Hold, Kind.Save, Kind.Follow],
                .. (Kind[])[Kind.Prepare, Kind.Fill, Kind.ShutDown, Kind.Stop, Kind.Capture, Kind.Write, Kind.Switch],
            ],
            { Status.Spec.SnapshotSandbox: not null } => [Kind.Inspect, Kind.Snapshot],
            { Status.Spec.SnapshotVolumes: not null } => [Kind.Inspect, Kind.Check, Kind.Stop, Kind.Capture, Kind.Switch],
            _ => [Kind.Inspect, Kind.Check, Kind.LoadImages, Kind.Stop, Kind.Save, Kind.Capture, Kind.Copy, Kind.Write, Kind.Switch],
        };
        return kinds.SelectMany(kind =>
            kind is Kind.Inspect or Kind.Capture or Kind.Copy or Kind.Write
                ? operation.Volumes.Select(volume => new OperationStep { Kind = kind, Volume = volume.Name })
                : [new OperationStep { Kind = kind }]
        );
    }

    /// <summary>Gets the tasks that will run wherever a volume goes. On a drained node, a service's task is pending.</summary>
    public static IEnumerable<ClusterTask> GetFollowers(IStoreReader state, string nodeId, string name) =>
        VolumeUsers
            .GetTasks(state, nodeId, [name])
            .Where(static task => TaskSettings.IsSuspendable(task) ? TaskSettings.KeepsFiles(task) : task.MustRun())
            .Concat(
                from found in VolumeUsers.GetLocations(state, name, nodeId)
                let service = state.GetByName<Service>(found.Location.Service)
                let node = state.Get<Node>(nodeId) ?? new Node { Id = nodeId }
                where service is not null
                from task in state.TasksByService(service.Id)
                where task.NodeId.Length == 0 && task.MustRun() && LocalVolumes.GetNames(task, node).Contains(name)
                select task
            );

    public static SwarmException Refuse(string message) => new(SwarmErrorCode.FailedPrecondition, message);

    private static VolumeTransfer ToTransfer(IStoreReader state, string name, string nodeId, Purpose purpose)
    {
        string? identity = VolumeUsers.GetLocations(state, name, nodeId).Max(static found => found.Location.Identity);
        return new VolumeTransfer
        {
            Name = name,
            NodeId = nodeId,
            Purpose = purpose,
            RecordedIdentity = identity ?? "",
            HasLocation = identity is not null,
        };
    }

    // A backup of a suspended workspace's volumes needs neither their node nor a new snapshot.
    private static bool TryShareSaved(IStoreTransaction tx, DataOperationRecord operation)
    {
        SnapshotRecord?[] saved = [.. operation.Spec.SnapshotVolumes.Volumes.Select(FindSaved)];
        if (saved.Length == 0 || saved.Contains(null))
        {
            return false;
        }

        Array.ForEach(saved, found =>
            KeptSnapshots.Publish(tx, operation, SnapshotRecords.Share(found!, tx.Ids.NewId(), isAutomatic: false))
        );
        return true;

        SnapshotRecord? FindSaved(VolumeReference volume) =>
            OwnVolumes.FindLocation(tx, volume.Name) is { } location
            && VolumeUsers.FindNodeId(tx, location) == volume.NodeId
            && !WorkspaceFiles.IsWritten(location, tx)
                ? WorkspaceFiles.FindCurrent(location, tx)
                : null;
    }

    private static void AddVolumes(IStoreReader state, DataOperationRecord operation, VolumeSelection selection, Purpose purpose)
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

        NodeDataClient.RequireSupported(state, node);
        List<string> names = [.. selection.Volumes.Select(static volume => volume.Name).Distinct()];
        for (int i = 0; purpose == Purpose.Move && i < names.Count; i++)
        {
            IEnumerable<string> shared = GetFollowers(state, nodeId, names[i]).SelectMany(task => LocalVolumes.GetNames(task, node));
            names.AddRange([.. shared.Except(names).Where(name => !EngineVolumes.IsRemote(node, name) && IsOn(name))]);
        }

        selection.Volumes.Clear();
        selection.Volumes.Add(names.Select(name => new VolumeReference { Name = name, NodeId = nodeId }));
        operation.Volumes.Add(names.Select(name => ToTransfer(state, name, nodeId, purpose)));

        bool IsOn(string name) => EngineVolumes.Has(node, name) == true || VolumeUsers.GetLocations(state, name, nodeId).Length > 0;
    }

    private static string ChooseTarget(IStoreTransaction tx, DataOperationRecord operation, string reservation, SnapshotContext context)
    {
        string sourceId = operation.Volumes[0].NodeId;
        ClusterTask[] tasks =
        [
            .. operation
                .Volumes.SelectMany(volume => GetFollowers(tx, sourceId, volume.Name))
                .Select(static task => TaskSettings.IsSuspendable(task) ? WorkspaceTasks.ToModel(task) : task),
        ];
        IEnumerable<Node> candidates = tx.All<Node>().Where(node => node.Id != sourceId && SnapshotHolders.MayHold(node, reservation));
        if (operation.Target.Length > 0)
        {
            candidates = candidates.Where(node => node.Id == operation.Target).ToArray() is [Node chosen]
                ? [chosen]
                : throw Refuse(
                    $"node {DataNodes.GetName(tx, operation.Target)} can't receive volumes. It must be up and not drained, keep its state, "
                        + "run containers on a current version, and have the same reservation as the data's node"
                );
        }
        else
        {
            candidates = candidates.Where(node => operation.Volumes.All(volume => EngineVolumes.Has(node, volume.Name) != true));
        }

        try
        {
            return NodeChoice.Choose(tx, context.Manager.Placement, tasks, candidates, preferred: []).Id;
        }
        catch (SwarmException e)
        {
            throw Refuse($"volume {operation.Volumes[0].Name} has nowhere to go: {e.Message}");
        }
    }

    private static void PlanRestore(IStoreTransaction tx, DataOperationRecord operation, SnapshotContext context)
    {
        DataOperationSpec spec = operation.Spec;
        string name = spec.RestoreVolume.Name;
        SwarmException.Require(
            name.Length > 1
                && char.IsAsciiLetterOrDigit(name[0])
                && name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '_' or '.' or '-'),
            "a volume name must start with a letter or a digit, followed by one or more letters, digits, '_', '.' or '-'"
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
        spec.RestoreVolume.NodeId = VolumeUsers.FindNodeId(tx, name, nodeId) ?? "";
        VolumeTransfer volume = ToTransfer(tx, name, spec.RestoreVolume.NodeId, spec.KeepsExisting ? Purpose.Create : Purpose.Replace);
        operation.Volumes.Add(volume.WithSnapshotId(spec.SnapshotId));
        if (tx.Get<Node>(volume.NodeId) is not { } node)
        {
            spec.TargetNodeId = ChooseTarget(tx, operation, snapshot.Reservation, context);
            return;
        }

        string place = $"volume {name} is on node {DataNodes.GetName(tx, node.Id)}";
        if (DataNodes.IsDown(node))
        {
            throw Refuse($"{place}, which is down and may still be writing to it. {DataNodes.DescribeRemoval(tx, node.Id)}");
        }

        spec.TargetNodeId =
            spec.TargetNodeId.Length == 0 || spec.TargetNodeId == node.Id
                ? node.Id
                : throw Refuse($"{place}. Restore it there, or use another name");
    }
}
