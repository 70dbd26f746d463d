// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using State = Swarm.Api.Ext.SandboxInfo.Types.State;

namespace Swarm.Manager;

/// <summary>Gives a workspace's container to another node on the same engine, after the node that had it has lost its state.</summary>
internal static class WorkspaceAdoption
{
    /// <summary>Gets whether a node is known not to return.</summary>
    public static bool IsGone(Node node) => node.IsEphemeral() && node.Status?.State == NodeStatus.Types.State.Down;

    /// <summary>Finds the node that has the container of a workspace whose own node is gone.</summary>
    public static (Node Node, OrphanedWorkspace Orphan)? FindSuccessor(SandboxRecord record, IStoreReader state)
    {
        if (!SandboxLifecycle.KeepsFiles(record) || state.Get<Node>(record.Info.NodeId) is not { } node || !IsGone(node))
        {
            return null;
        }

        string? taskId = state.Get<ClusterTask>(record.Info.TaskId) is { } owner ? TaskSettings.GetCreator(owner).TaskId : null;
        return FindOrphans(state, orphan => orphan.TaskId == taskId) is [var found] ? found : null;
    }

    public static void Move(IStoreTransaction tx, string key, SandboxRecord record, (Node Node, OrphanedWorkspace Orphan) successor)
    {
        Adopt(tx, record, tx.Get<ClusterTask>(SandboxRecords.GetCurrentTaskId(record))!, successor.Node, successor.Orphan);
        SandboxRecords.Save(tx, key, record);
    }

    /// <summary>Selects the container that a user wants to adopt.</summary>
    /// <param name="former">The sandbox that has the requested ID, if any.</param>
    /// <exception cref="SwarmException">There is not exactly one, or it can't be adopted.</exception>
    public static (Node Node, OrphanedWorkspace Orphan) Select(IStoreReader state, AdoptSandboxRequest request, SandboxRecord? former)
    {
        ClusterTask? owner = former is null ? null : state.Get<ClusterTask>(former.Info.TaskId);
        bool isAway = owner is not null && state.Get<Node>(owner.NodeId)?.Status?.State == NodeStatus.Types.State.Down;
        bool isLost = owner is null && former?.Info.State == State.Lost;

        // Only its snapshot has kept it from being lost.
        bool isRemoved = former?.Info is { State: State.Suspended, NodeId.Length: 0 } && state.Get<Node>(owner?.NodeId ?? "") is null;
        if (former is not null && !(former.Info.CanSuspend && (isAway || isLost || isRemoved)))
        {
            throw new SwarmException(
                SwarmErrorCode.AlreadyExists,
                $"sandbox '{request.Id}' already exists, and its node is not down. If it has been adopted already, open it with FindAsync. "
                    + "Otherwise, adopt the container under another ID"
            );
        }

        // Nodes that share an engine report each other's workspaces.
        HashSet<string> taken =
        [
            .. state
                .TasksByService("")
                .Where(t => TaskSettings.OwnsFiles(t) && t.Id != owner?.Id)
                .Select(static t => TaskSettings.GetCreator(t).TaskId),
        ];
        string idHash = OrphanedWorkspace.Hash(request.Id);
        (Node Node, OrphanedWorkspace Orphan)[] found = FindOrphans(state, orphan => !taken.Contains(orphan.TaskId) && Matches(orphan));
        if (found.Length == 0)
        {
            throw new SwarmException(
                SwarmErrorCode.NotFound,
                $"no node reports an orphaned container for sandbox '{request.Id}'. Nodes report them every 20 seconds. "
                    + "If it came from a pool or had another ID, pass the container's name"
            );
        }

        if (found.Length > 1)
        {
            string names = string.Join(", ", found.Take(10).Select(static f => $"sandbox.{f.Orphan.NodeId}.{f.Orphan.TaskId}"));
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"several containers were created for sandbox '{request.Id}'. Pass one of their names: {names}"
            );
        }

        // The container keeps its network, which only its own policy confines.
        if (found[0].Orphan.EgressHash != OrphanedWorkspace.Hash(EgressPolicy.GetText(request.Spec.Task.Container)))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the container for sandbox '{request.Id}' has other network settings. Pass the spec that it was created with"
            );
        }

        return found[0];

        bool Matches(OrphanedWorkspace orphan)
        {
            if (owner is not null)
            {
                return orphan.TaskId == TaskSettings.GetCreator(owner).TaskId;
            }

            // Another container with this ID would be older than the snapshot.
            if (isRemoved)
            {
                return orphan.TaskId == former!.Info.TaskId;
            }

            return request.Container.Length > 0
                ? request.Container.Split('.')[^1] == orphan.TaskId
                : orphan.IdHash == idHash || orphan.TaskId == former?.Info.TaskId;
        }
    }

    /// <summary>Suspends a record on a new node, under a new first task. The caller saves it.</summary>
    /// <remarks>The new task ID invalidates old handles, whose commands would otherwise run again without the journal.</remarks>
    /// <param name="model">The task whose spec and labels to use.</param>
    public static void Adopt(IStoreTransaction tx, SandboxRecord record, ClusterTask model, Node node, OrphanedWorkspace orphan)
    {
        SandboxInfo info = record.Info;
        var task = new ClusterTask
        {
            Id = tx.Ids.NewId(),
            Spec = model.Spec.Clone(),
            ServiceAnnotations = model.ServiceAnnotations.Clone(),
            NodeId = node.Id,
            DesiredState = TaskState.Shutdown,
        };
        task.ServiceAnnotations.Labels.Remove(TaskSettings.ResumesLabel);
        task.ServiceAnnotations.Labels[TaskSettings.AdoptsLabel] = $"{orphan.NodeId}.{orphan.TaskId}";

        // A new node on the same engine has another ID, and often another name.
        string[] pins = [.. task.Spec.Placement?.Constraints.Where(IsNodeConstraint) ?? []];
        Array.ForEach(pins, pin => task.Spec.Placement!.Constraints.Remove(pin));

        // With the desired state REMOVE, the former node would delete the container if it came back.
        foreach (string id in new[] { info.TaskId, info.ResumedTaskId }.Where(id => tx.Get<ClusterTask>(id) is not null))
        {
            tx.Remove<ClusterTask>(id);
        }

        tx.Create(task);
        info.TaskId = task.Id;
        info.ResumedTaskId = "";
        info.OriginalTaskId = "";
        record.RestoreId = "";
        record.IsRestoring = false;
        record.OperationId = "";
        info.NodeId = node.Id;
        info.Generation = Math.Max(info.Generation, 1);
        info.State = State.Suspended;
        info.Message = "it was adopted";
        info.IsStalled = false;
        info.Version++;
        record.StateSince = tx.Now;
    }

    private static bool IsNodeConstraint(string constraint) =>
        constraint.StartsWith("node.id", StringComparison.Ordinal) || constraint.StartsWith("node.hostname", StringComparison.Ordinal);

    private static (Node Node, OrphanedWorkspace Orphan)[] FindOrphans(IStoreReader state, Func<OrphanedWorkspace, bool> matches) =>
        [
            .. (
                from node in state.All<Node>()
                where node.Status?.State == NodeStatus.Types.State.Ready
                from orphan in OrphanedWorkspace.Read(node)
                where matches(orphan)
                select (node, orphan)
            ).DistinctBy(static found => found.orphan.TaskId),
        ];
}
