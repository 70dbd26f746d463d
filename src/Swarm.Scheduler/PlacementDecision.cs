// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>The decision about one task: its node, or the reason why no node is suitable. Immutable.</summary>
public sealed class PlacementDecision
{
    private PlacementDecision(
        ClusterTask task,
        string nodeId,
        IReadOnlyList<GenericResource> reservations,
        IReadOnlyList<VolumeAttachment> volumes,
        PlacementFailure? failure
    )
    {
        Task = task;
        NodeId = nodeId;
        Reservations = reservations;
        Volumes = volumes;
        Failure = failure;
    }

    /// <summary>Gets the task at the time of the decision.</summary>
    public ClusterTask Task { get; }

    /// <summary>Gets the id of the node. Empty if no node is suitable (see <see cref="Failure"/>).</summary>
    public string NodeId { get; }

    /// <summary>Gets the reservations of the task: its generic resources, and the things that other plugins selected for it.</summary>
    public IReadOnlyList<GenericResource> Reservations { get; }

    /// <summary>Gets the cluster volumes that the task uses on the node.</summary>
    public IReadOnlyList<VolumeAttachment> Volumes { get; }

    /// <summary>Gets the reason why no node is suitable. Null if there is a node.</summary>
    public PlacementFailure? Failure { get; }

    /// <summary>
    /// Writes the decision to a copy of the task. The task is then ASSIGNED to its node with its resources. If no node is suitable, the
    /// task stays pending, and <c>status.err</c> has the reason.
    /// </summary>
    /// <param name="now">The time for the status.</param>
    /// <returns>The copy. <see cref="Task"/> does not change.</returns>
    public ClusterTask Apply(Timestamp now) => Apply(Task, now);

    /// <summary>Writes the decision to a copy of a newer version of the task, like <see cref="Apply(Timestamp)"/>.</summary>
    /// <param name="task">The stored version of the task.</param>
    /// <param name="now">The time for the status.</param>
    /// <returns>The copy. <paramref name="task"/> does not change.</returns>
    public ClusterTask Apply(ClusterTask task, Timestamp now)
    {
        ArgumentNullException.ThrowIfNull(task);
        ClusterTaskStatus status = task.Status?.ShallowCopy() ?? new ClusterTaskStatus();
        status.Timestamp = now;
        status.Err = Failure?.Text ?? "";
        if (Failure is not null)
        {
            return PendingReason.With(task, Failure.Code, Failure.WaitsFor).WithStatus(status);
        }

        status.State = TaskState.Assigned;
        status.Message = task.NodeId.Length > 0 ? "scheduler confirmed task can run on preassigned node" : SwarmKitTexts.TaskAssigned;
        task = PendingReason.With(task, "");
        task = Volumes.Count > 0 ? task.WithSelectedVolumes(Volumes) : task;
        ClusterTask placed = Reservations.Count > 0 ? task.WithAssignedGenericResources(Reservations) : task.ShallowCopy();
        placed.Status = status;
        placed.NodeId = NodeId;
        return placed;
    }

    internal static PlacementDecision On(
        ClusterTask task,
        NodeInfo node,
        IReadOnlyList<GenericResource> reservations,
        IReadOnlyList<VolumeAttachment> volumes
    ) => new(task, node.Id, reservations, volumes, null);

    internal static PlacementDecision None(ClusterTask task, PlacementFailure failure) => new(task, "", [], [], failure);
}
