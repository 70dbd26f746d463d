// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Reads facts from stored tasks. For times, prefers the clocks of managers to the clocks of agents.</summary>
internal static class TaskFacts
{
    /// <summary>The label with the result of <see cref="GetOrder"/>. A task has it only if an earlier task of its slot has a later creation time.</summary>
    public const string OrderLabel = "swarm.ext.v1.order";

    /// <summary>Gets whether the constraint enforcer rejected the task. The task itself did not fail.</summary>
    public static bool IsRejectedByManager(this ClusterTask task) =>
        task.ObservedState() == TaskState.Rejected && task.Status.GetReason() == StatusReason.TaskRejected;

    /// <summary>Ends a task that must leave its node. This is no restart attempt.</summary>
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

    /// <summary>Gets whether a task runs on a draining node, and stops only for a replacement on another node.</summary>
    public static bool IsMoving(this ClusterTask task, Service? service, Node? node) =>
        node?.KeepsWhileDraining(task) == true && DrainRules.GetOrder(service?.Spec, task, node) != DrainOrder.StopLast;

    /// <summary>Gets whether a draining node still runs a task that moves.</summary>
    public static bool HasMovingTasks(this Node node, IStoreReader state) =>
        state.TasksByNode(node.Id).Any(task => task.IsMoving(state.Get<Service>(task.ServiceId), node));

    /// <summary>Gets whether the tasks of a draining node wait for others: no node is left for the tasks that must move first.</summary>
    public static bool WaitsForOtherDrains(this Node node, IStoreReader state) =>
        state.TasksByNode(node.Id).Any(node.KeepsWhileDraining)
        && !state.All<Node>().Any(n => n.Id != node.Id && n.Spec?.Availability == NodeSpec.Types.Availability.Active && !n.MustBeEmpty())
        && state.All<Node>().Any(n => n.IsDraining() && n.HasMovingTasks(state));

    /// <summary>Adds a duration to a time. If the sum is too large, returns the maximum time.</summary>
    public static DateTimeOffset After(this DateTimeOffset time, TimeSpan span) =>
        span > DateTimeOffset.MaxValue - time ? DateTimeOffset.MaxValue : time + span;

    /// <summary>Gets the creation time of a task.</summary>
    public static DateTimeOffset CreatedAt(this ClusterTask task) => At(task.Meta?.CreatedAt ?? task.Status?.Timestamp);

    /// <summary>Gets the time of the current status: when the manager applied it, otherwise when the agent reported it.</summary>
    public static DateTimeOffset StatusAt(this ClusterTask task) =>
        At(task.Status?.AppliedAt ?? task.Status?.Timestamp ?? task.Meta?.UpdatedAt);

    /// <summary>Gets a number that is higher for the newer tasks of a slot, also if the clock was set back between them.</summary>
    public static long GetOrder(this ClusterTask task) =>
        LabelValues.Find(task.Annotations, OrderLabel) is { } text && long.TryParse(text, CultureInfo.InvariantCulture, out long order)
            ? order
            : task.CreatedAt().UtcTicks;

    private static DateTimeOffset At(Timestamp? time) => time.ToTime() ?? DateTimeOffset.UnixEpoch;
}
