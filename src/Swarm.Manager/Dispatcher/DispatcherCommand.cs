// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>A write of the dispatcher. It checks the current state first, so it is safe to execute it late or twice.</summary>
internal abstract record DispatcherCommand(string Name)
{
    public abstract void Apply(IStoreTransaction transaction);

    public sealed record NodeWrite(string NodeId, NodeStatus.Types.State State, string Message, string? Addr, NodeDescription? Description)
    {
        /// <summary>The number of retries after errors.</summary>
        public int Retries { get; init; }
    }

    /// <summary>A task status that a node reported.</summary>
    public sealed record StatusWrite(string NodeId, string TaskId, ClusterTaskStatus Status, long Request, int Size);

    /// <summary>A write for the nodes that one manager serves. A follower sends it to the leader.</summary>
    public abstract record ForNodes(string Name) : DispatcherCommand(Name)
    {
        public abstract ServedNodeWrites ToRequest();

        public static ForNodes FromRequest(ServedNodeWrites request, string appliedBy) =>
            request switch
            {
                { Rejection: { } rejection } => new RejectTask(appliedBy, rejection.TaskId, rejection.Reason),
                { Release: { } release } => new ReleaseVolumes(release.NodeId, release.VolumeIds),
                _ => new WriteStatuses(
                    appliedBy,
                    [
                        .. request
                            .Statuses.Where(static s => s.Status is not null)
                            .Select(static s => new StatusWrite(s.NodeId, s.TaskId, s.Status, 0, 0)),
                    ]
                ),
            };
    }

    /// <summary>Records that a node no longer uses volumes.</summary>
    public sealed record ReleaseVolumes(string NodeId, IReadOnlyList<string> VolumeIds) : ForNodes("dispatcher.volumes")
    {
        public override ServedNodeWrites ToRequest() =>
            new()
            {
                Release = new() { NodeId = NodeId, VolumeIds = { VolumeIds } },
            };

        public override void Apply(IStoreTransaction transaction)
        {
            foreach (string id in VolumeIds)
            {
                VolumeWrites.SetReleased(transaction, id, NodeId);
            }
        }
    }

    /// <summary>Writes the status of nodes, and their descriptions if they are set.</summary>
    public sealed record WriteNodes(IReadOnlyList<NodeWrite> Nodes) : DispatcherCommand("dispatcher.nodes")
    {
        public override void Apply(IStoreTransaction transaction)
        {
            foreach (NodeWrite write in Nodes)
            {
                if (transaction.Get<Node>(write.NodeId) is { } node && Changed(transaction, node, write) is { } changed)
                {
                    transaction.Update(changed);
                    if ((write.State == NodeStatus.Types.State.Down && node.Status?.State != write.State) || IsRenamed(node, changed))
                    {
                        HostnameReservations.Release(transaction, node.Id);
                    }
                }
            }
        }

        // A node that reports no name for a moment keeps its name.
        private static bool IsRenamed(Node before, Node after) =>
            before.Description?.Hostname is { Length: > 0 } name && after.Description?.Hostname is { Length: > 0 } next && name != next;

        private static Node? Changed(IStoreReader state, Node node, NodeWrite write)
        {
            NodeDescription? description = write.Description is null
                ? null
                : HostnameReservations.Complete(
                    state,
                    node,
                    KnownCertificates.Complete(node, NodeInstances.Complete(node, KeepLast(node, write.Description)))
                );
            var status = new NodeStatus
            {
                State = write.State,
                Message = write.Message,
                Addr = write.Addr ?? node.Status?.Addr ?? "",
            };
            bool describes = description is not null && !description.Equals(node.Description);
            if (!describes && status.Equals(node.Status))
            {
                return null;
            }

            Node changed = node.ShallowCopy();
            changed.Status = status;
            if (describes)
            {
                changed.Description = description;
            }

            return changed;
        }

        // An agent can describe its node before its container engine has responded.
        private static NodeDescription KeepLast(Node node, NodeDescription next) =>
            next.IsComplete() ? next : next.Complete(node.Description);
    }

    /// <summary>Writes task statuses. Ignores a status that is unchanged, or that would move the task back to an earlier state.</summary>
    public sealed record WriteStatuses(string AppliedBy, IReadOnlyList<StatusWrite> Statuses) : ForNodes("dispatcher.statuses")
    {
        private static readonly TimeSpan MaxRepeatTime = TimeSpan.FromSeconds(20);

        public override ServedNodeWrites ToRequest() =>
            new()
            {
                Statuses =
                {
                    Statuses.Select(static s => new ServedNodeWrites.Types.Update
                    {
                        NodeId = s.NodeId,
                        TaskId = s.TaskId,
                        Status = s.Status,
                    }),
                },
            };

        public override void Apply(IStoreTransaction transaction)
        {
            foreach (StatusWrite write in Statuses)
            {
                if (
                    transaction.Get<ClusterTask>(write.TaskId) is { } task
                    && task.NodeId == write.NodeId
                    && write.Status.State >= task.ObservedState()
                    && !SameReport(task.Status, write.Status)
                    && !IsOvertaken(task.Status, write.Status, transaction.Now)
                )
                {
                    ClusterTaskStatus status = write.Status.ShallowCopy();
                    status.AppliedBy = AppliedBy;
                    status.AppliedAt = transaction.Now;
                    if (status.Timestamp is not null && status.Timestamp.ToTime() is null)
                    {
                        status.Timestamp = transaction.Now; // The time is invalid. Readers could fail to parse it.
                    }

                    transaction.Update(task.WithStatus(status));
                }
            }
        }

        // A follower repeats a write for some seconds. Meanwhile, the node can report again. Later, an older time only shows that its clock was set.
        private static bool IsOvertaken(ClusterTaskStatus? stored, ClusterTaskStatus reported, Timestamp now) =>
            stored?.State == reported.State
            && reported.Timestamp.ToTime() < stored.Timestamp.ToTime()
            && now.ToTime() - stored.AppliedAt.ToTime() < MaxRepeatTime;

        // The fields that a manager adds are not part of the report.
        private static bool SameReport(ClusterTaskStatus? stored, ClusterTaskStatus reported)
        {
            if (stored is null)
            {
                return false;
            }

            ClusterTaskStatus bare = reported.ShallowCopy();
            bare.AppliedBy = stored.AppliedBy;
            bare.AppliedAt = stored.AppliedAt;
            return bare.Equals(stored);
        }
    }

    /// <summary>Rejects a task before its node starts it.</summary>
    public sealed record RejectTask(string AppliedBy, string TaskId, string Reason) : ForNodes("dispatcher.reject")
    {
        public override ServedNodeWrites ToRequest() =>
            new()
            {
                Rejection = new() { TaskId = TaskId, Reason = Reason },
            };

        public override void Apply(IStoreTransaction transaction)
        {
            if (transaction.Get<ClusterTask>(TaskId) is { } task && CanBeRejected(task))
            {
                transaction.Update(
                    task.WithStatus(
                        new ClusterTaskStatus
                        {
                            State = TaskState.Rejected,
                            Message = "rejected by the manager",
                            Err = Reason,
                            Timestamp = transaction.Now,
                            AppliedBy = AppliedBy,
                            AppliedAt = transaction.Now,
                        }
                    )
                );
            }
        }

        /// <summary>Checks whether the node of a task has not started to prepare it.</summary>
        public static bool CanBeRejected(ClusterTask task) => task.ObservedState() <= TaskState.Accepted;
    }

    /// <summary>Marks tasks as orphaned if their node is still down.</summary>
    public sealed record OrphanTasks(string NodeId, string AppliedBy, IReadOnlyList<string> TaskIds)
        : DispatcherCommand("dispatcher.orphans")
    {
        public override void Apply(IStoreTransaction transaction)
        {
            if (transaction.Get<Node>(NodeId) is not { Status.State: NodeStatus.Types.State.Down })
            {
                return;
            }

            foreach (string id in TaskIds)
            {
                if (transaction.Get<ClusterTask>(id) is { } task && task.NodeId == NodeId && CanBeOrphaned(task))
                {
                    Timestamp now = transaction.Now;
                    ClusterTaskStatus status = task.Status?.ShallowCopy() ?? new ClusterTaskStatus();
                    status.State = TaskState.Orphaned;
                    status.Message = "the node has been down for too long";
                    status.Timestamp = now;
                    status.AppliedBy = AppliedBy;
                    status.AppliedAt = now;
                    transaction.Update(task.WithStatus(status));
                }
            }
        }

        /// <summary>Checks whether a task may still be running on its node.</summary>
        public static bool CanBeOrphaned(ClusterTask task) => task.ObservedState() is >= TaskState.Assigned and <= TaskState.Running;
    }
}
