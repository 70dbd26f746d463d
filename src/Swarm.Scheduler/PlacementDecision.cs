// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>The immutable result of placing a task: either the selected node or the reason none is suitable.</summary>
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

    /// <summary>Gets the selected node's ID, or an empty string if no node is suitable (see <see cref="Failure"/>).</summary>
    public string NodeId { get; }

    /// <summary>Gets the generic resources reserved for the task, including those selected by custom plugins.</summary>
    public IReadOnlyList<GenericResource> Reservations { get; }

    /// <summary>Gets the cluster volumes that the task uses on the node.</summary>
    public IReadOnlyList<VolumeAttachment> Volumes { get; }

    /// <summary>Gets the reason no node is suitable, or null if one was selected.</summary>
    public PlacementFailure? Failure { get; }

    /// <summary>
    /// Applies the decision to a copy of the task, marking it ASSIGNED with its node and resources. If no node is suitable, the copy stays
    /// pending, with the reason in <c>status.err</c>.
    /// </summary>
    /// <param name="now">The status timestamp.</param>
    /// <returns>The updated copy. <see cref="Task"/> is not modified.</returns>
    public ClusterTask Apply(Timestamp now) => Apply(Task, now);

    /// <summary>Like <see cref="Apply(Timestamp)"/>, but applies the decision to a newer version of the task.</summary>
    /// <param name="task">The stored version of the task.</param>
    /// <param name="now">The status timestamp.</param>
    /// <returns>The updated copy. <paramref name="task"/> is not modified.</returns>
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
