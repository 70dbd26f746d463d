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
    private static readonly TypedLabel<TimeSpan> DeadlineLabel = TypedLabel.Duration(
        "swarm.ext.v1.drain-deadline",
        TimeSpan.Zero,
        TimeSpan.FromDays(30),
        "a duration from 0s to 720h"
    );
    internal static readonly TypedLabel<DateTimeOffset> StartLabel = new(
        "swarm.ext.v1.drain-started",
        "a date and time",
        static text => DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, out DateTimeOffset start) ? start : null,
        static start => start.UtcDateTime.ToString("O", CultureInfo.InvariantCulture)
    );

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
    public static DateTimeOffset? FindStart(NodeSpec? spec) => StartLabel.Get(spec?.Annotations);

    /// <summary>Gets the deadline relative to the start of the drain, or null if it is not set.</summary>
    public static TimeSpan? FindDeadline(NodeSpec? spec) => DeadlineLabel.Get(spec?.Annotations);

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
        spec.Annotations?.Labels.Remove(DeadlineLabel.Name);
        spec.Annotations?.Labels.Remove(StartLabel.Name);
        if (deadline is null)
        {
            return;
        }

        spec.Annotations ??= new Annotations();
        DeadlineLabel.Set(spec.Annotations.Labels, deadline.Value);
        if (start is not null)
        {
            StartLabel.Set(spec.Annotations.Labels, start.Value);
        }
    }

    /// <summary>Rejects a deadline that is out of range.</summary>
    /// <exception cref="SwarmException">InvalidArgument: the deadline is invalid. The message gives the allowed range.</exception>
    public static void ValidateDeadline(NodeSpec spec) => DeadlineLabel.Validate(spec.Annotations?.Labels);

    // Even a read-only cluster volume can be limited to one node.
    private static bool WritesFiles(TaskSpec? task) =>
        ClusterVolumes.GetRequests(task).Count > 0
        || task?.Container?.Mounts.Any(static m => !m.Readonly && m.Type != Mount.Types.Type.Tmpfs) == true;
}
