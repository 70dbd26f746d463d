// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Decides how tasks are moved off a draining node, and how long they wait for their replacements. This pure logic is shared by the leader
/// and the plans shown to users.
/// </summary>
/// <remarks>
/// During a drain, the node spec carries a deadline label, which a client may set, and a start time label, which the leader adds. The
/// leader removes both once the tasks have moved or the deadline passes. Without the labels, all tasks on a drained node are stopped, as in
/// SwarmKit.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class DrainRules
{
    private const string DeadlineLabel = "swarm.ext.v1.drain-deadline";
    internal const string StartLabel = "swarm.ext.v1.drain-started";

    private static readonly TimeSpan MaxDeadline = TimeSpan.FromDays(30);

    /// <summary>Gets the default drain deadline: one hour, as in Nomad.</summary>
    public static TimeSpan DefaultDeadline { get; } = TimeSpan.FromHours(1);

    /// <summary>Gets the drain order for a running task.</summary>
    /// <param name="service">The current service spec, or null for a standalone task.</param>
    /// <param name="node">The node that the task is running on.</param>
    public static DrainOrder GetOrder(ServiceSpec? service, ClusterTask task, Node node)
    {
        if (service?.Replicated is null || LocalVolumes.GetPinningVolumes(service, task, node).Count > 0)
        {
            return DrainOrder.StopLast;
        }

        if (service.Update?.Order == UpdateConfig.Types.UpdateOrder.StartFirst)
        {
            return DrainOrder.StartFirst;
        }

        if (service.Replicated.Replicas > 1 && !WritesFiles(task.Spec) && RebalanceLabels.Get(service.Annotations) != RebalanceLabels.Never)
        {
            return DrainOrder.StartFirst;
        }

        return task.Spec?.Restart?.Condition == RestartPolicy.Types.RestartCondition.None ? DrainOrder.StopLast : DrainOrder.StopFirst;
    }

    /// <summary>Gets the time the drain started, or null if it is not set.</summary>
    public static DateTimeOffset? FindStart(NodeSpec? spec) =>
        DateTimeOffset.TryParse(LabelValues.Find(spec?.Annotations, StartLabel), CultureInfo.InvariantCulture, out DateTimeOffset start)
            ? start
            : null;

    /// <summary>Gets the deadline relative to the start of the drain, or null if it is not set.</summary>
    public static TimeSpan? FindDeadline(NodeSpec? spec) => LabelValues.ParseDuration(LabelValues.Find(spec?.Annotations, DeadlineLabel));

    /// <summary>Returns a copy of a spec with the given deadline and start time. Null clears a value.</summary>
    public static NodeSpec WithDeadline(NodeSpec spec, TimeSpan? deadline, DateTimeOffset? start)
    {
        NodeSpec copy = spec.Clone();
        SetDeadline(copy, deadline, start);
        return copy;
    }

    /// <summary>Gets a node's name and labels, excluding labels set by the leader.</summary>
    public static Annotations GetUserAnnotations(Node node) =>
        OtherCluster.With(WithDeadline(node.Spec ?? new NodeSpec(), null, null).Annotations, null);

    /// <summary>Sets the drain labels in place. Omit the start time to have the deadline count from now.</summary>
    public static void SetDeadline(NodeSpec spec, TimeSpan? deadline, DateTimeOffset? start)
    {
        spec.Annotations?.Labels.Remove(DeadlineLabel);
        spec.Annotations?.Labels.Remove(StartLabel);
        if (deadline is null)
        {
            return;
        }

        spec.Annotations ??= new Annotations();
        spec.Annotations.Labels[DeadlineLabel] = LabelValues.FormatDuration(deadline.Value);
        if (start is not null)
        {
            spec.Annotations.Labels[StartLabel] = start.Value.UtcDateTime.ToString("O", CultureInfo.InvariantCulture);
        }
    }

    /// <summary>Rejects a deadline that is out of range.</summary>
    /// <exception cref="SwarmException">InvalidArgument: the deadline is invalid. The message gives the allowed range.</exception>
    public static void ValidateDeadline(NodeSpec spec)
    {
        if (LabelValues.Find(spec.Annotations, DeadlineLabel) is { } text)
        {
            TimeSpan? deadline = FindDeadline(spec);
            LabelValues.Require(
                deadline >= TimeSpan.Zero && deadline <= MaxDeadline,
                $"invalid drain deadline {text}: use a duration from 0s to 720h"
            );
        }
    }

    // Even a read-only cluster volume can be limited to one node.
    private static bool WritesFiles(TaskSpec? task) =>
        ClusterVolumes.GetRequests(task).Count > 0
        || task?.Container?.Mounts.Any(static m => !m.Readonly && m.Type != Mount.Types.Type.Tmpfs) == true;
}
