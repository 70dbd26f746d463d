// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Helpers for inspecting stored tasks. Manager timestamps are preferred over agent timestamps.</summary>
internal static class TaskQueries
{
    /// <summary>
    /// The label that overrides <see cref="GetOrder"/>. Set only if an earlier task in the slot has a later creation time.
    /// </summary>
    public const string OrderLabel = "swarm.ext.v1.order";

    /// <summary>Determines whether the task was rejected by the constraint enforcer rather than failing on its own.</summary>
    public static bool IsRejectedByManager(this ClusterTask task) =>
        task.ObservedState() == TaskState.Rejected && task.Status.GetReason() == StatusReason.TaskRejected;

    /// <summary>Rejects a task that must leave its node, without using up a restart attempt.</summary>
    public static void Reject(this IStoreTransaction tx, ClusterTask task, string reason) =>
        tx.Update(
            task.WithStatus(
                new ClusterTaskStatus
                {
                    State = TaskState.Rejected,
                    Message = StatusText.Create(StatusReason.TaskRejected),
                    Err = reason,
                    Timestamp = tx.Now,
                }
            )
        );

    /// <summary>Determines whether a task on a draining node is being kept running until it has a replacement elsewhere.</summary>
    public static bool IsMoving(this ClusterTask task, Service? service, Node? node) =>
        node?.KeepsWhileDraining(task) == true && DrainRules.GetOrder(service?.Spec, task, node) != DrainOrder.StopLast;

    /// <summary>Determines whether a draining node still has tasks to migrate.</summary>
    public static bool HasMovingTasks(this Node node, IStoreReader state) =>
        state.TasksByNode(node.Id).Any(task => task.IsMoving(state.Get<Service>(task.ServiceId), node));

    /// <summary>
    /// Determines whether a draining node must keep its tasks running because other tasks have to move first and no active node can take
    /// them.
    /// </summary>
    public static bool WaitsForOtherDrains(this Node node, IStoreReader state) =>
        state.TasksByNode(node.Id).Any(node.KeepsWhileDraining)
        && !state.All<Node>().Any(n => n.Id != node.Id && n.Spec?.Availability == NodeSpec.Types.Availability.Active && !n.MustBeEmpty())
        && state.All<Node>().Any(n => n.IsDraining() && n.HasMovingTasks(state));

    /// <summary>Adds a duration to a time, clamping to the maximum value on overflow.</summary>
    public static DateTimeOffset After(this DateTimeOffset time, TimeSpan span) =>
        span > DateTimeOffset.MaxValue - time ? DateTimeOffset.MaxValue : time + span;

    /// <summary>Gets the creation time of a task.</summary>
    public static DateTimeOffset CreatedAt(this ClusterTask task) => At(task.Meta?.CreatedAt ?? task.Status?.Timestamp);

    /// <summary>Gets the time when the manager applied the task's current status, falling back to when the agent reported it.</summary>
    public static DateTimeOffset StatusAt(this ClusterTask task) =>
        At(task.Status?.AppliedAt ?? task.Status?.Timestamp ?? task.Meta?.UpdatedAt);

    /// <summary>Gets a sort key that is higher for newer tasks in a slot, even if the clock was set back between them.</summary>
    public static long GetOrder(this ClusterTask task) =>
        task.Annotations?.Labels.GetValueOrDefault(OrderLabel) is { } text
        && long.TryParse(text, CultureInfo.InvariantCulture, out long order)
            ? order
            : task.CreatedAt().UtcTicks;

    private static DateTimeOffset At(Timestamp? time) => time.ToTime() ?? DateTimeOffset.UnixEpoch;
}
