// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// A store write issued by the dispatcher. It checks the current state first, so it is safe to run late or more than once.
/// </summary>
internal abstract record DispatcherCommand(string Name)
{
    public abstract void Apply(IStoreTransaction transaction);

    public sealed record NodeWrite(string NodeId, NodeStatus.Types.State State, string Message, string? Addr, NodeDescription? Description)
    {
        /// <summary>Gets how many times this write has been retried.</summary>
        public int Retries { get; init; }
    }

    /// <summary>A task status that a node reported.</summary>
    public sealed record StatusWrite(string NodeId, string TaskId, ClusterTaskStatus Status, long Request, int Size);

    /// <summary>A write made on behalf of a manager's connected nodes. Followers forward it to the leader.</summary>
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

    /// <summary>Records that a node has released the specified volumes.</summary>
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

    /// <summary>Writes node statuses and, where provided, descriptions.</summary>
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

        // A temporarily empty host name does not count as a rename.
        private static bool IsRenamed(Node before, Node after)
        {
            string? oldName = before.Description?.Hostname;
            string? newName = after.Description?.Hostname;
            return !string.IsNullOrEmpty(oldName) && !string.IsNullOrEmpty(newName) && oldName != newName;
        }

        private static Node? Changed(IStoreReader state, Node node, NodeWrite write)
        {
            NodeDescription? description = write.Description is null
                ? null
                : HostnameReservations.Complete(
                    state,
                    node,
                    KnownCertificates.Complete(node, NodeInstances.Complete(node, MergeWithPrevious(node, write.Description)))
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

            // Pin the old reservation as well as the new one, because a SwarmKit leader may have stored it.
            Node changed = ReservedNodes.Pin(node).ShallowCopy();
            changed.Status = status;
            if (describes)
            {
                changed.Description = description;
            }

            return ReservedNodes.Pin(changed);
        }

        // Fill gaps from the previous description, since an agent may report before its container engine responds.
        private static NodeDescription MergeWithPrevious(Node node, NodeDescription next) =>
            next.IsComplete() ? next : next.Complete(node.Description);
    }

    /// <summary>Writes task statuses. Ignores a status that is unchanged, or that would move the task back to an earlier state.</summary>
    public sealed record WriteStatuses(string AppliedBy, IReadOnlyList<StatusWrite> Statuses) : ForNodes("dispatcher.statuses")
    {
        private static readonly TimeSpan MaxRetryDuration = TimeSpan.FromSeconds(20);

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
                    && !IsSuperseded(task.Status, write.Status, transaction.Now)
                )
                {
                    ClusterTaskStatus status = write.Status.ShallowCopy();
                    status.AppliedBy = AppliedBy;
                    status.AppliedAt = transaction.Now;
                    if (status.Timestamp is not null && status.Timestamp.ToTime() is null)
                    {
                        status.Timestamp = transaction.Now; // Readers could fail to parse an invalid timestamp.
                    }

                    transaction.Update(task.WithStatus(status));
                }
            }
        }

        // A follower retries a write for several seconds, so a newer report can overtake it. Outside that window, an older timestamp just
        // means the node's clock was adjusted.
        private static bool IsSuperseded(ClusterTaskStatus? stored, ClusterTaskStatus reported, Timestamp now) =>
            stored?.State == reported.State
            && reported.Timestamp.ToTime() < stored.Timestamp.ToTime()
            && now.ToTime() - stored.AppliedAt.ToTime() < MaxRetryDuration;

        // Ignore the fields that the manager adds.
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

        /// <summary>Returns true if the node has not started preparing the task.</summary>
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
        /// <remarks>An orphaned task is deleted along with its container, so one that keeps files is spared.</remarks>
        public static bool CanBeOrphaned(ClusterTask task) =>
            task.ObservedState() is >= TaskState.Assigned and <= TaskState.Running && !Core.Internal.TaskSettings.IsSuspendable(task);
    }
}
