// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>Reads and writes the reason why a task is pending, as a label for programs. Thread-safe.</summary>
/// <remarks>
/// The label exists only while the task is pending. The status of the task has the same reason as a text for people. The API of SwarmKit
/// has no field for the reason, but managers that do not know the label keep it.
/// </remarks>
public static class PendingReason
{
    /// <summary>
    /// The name of the label. Its value is one or several reasons with commas, the most frequent first: <c>REASON=NODES</c>.
    /// </summary>
    public const string Label = "swarm.ext.v1.waiting";

    /// <summary>The value if the cluster has no nodes.</summary>
    public const string NoNodes = "no-nodes";

    /// <summary>The value if the task waits for networks.</summary>
    public const string Networks = "networks";

    /// <summary>The subject of a task whose local volume no longer exists on its node.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const string DeletedVolume = "deleted-volume";

    /// <summary>The label that says for what a pending task waits: the id of a network, or <see cref="DeletedVolume"/>.</summary>
    internal const string SubjectLabel = "swarm.ext.v1.waiting-for";

    /// <summary>Sets the reason why a task is pending.</summary>
    /// <param name="reason">The value of the label. An empty value removes the label.</param>
    /// <param name="subject">The result of <see cref="SubjectOf"/>.</param>
    /// <returns>A copy of the task, or the task itself if nothing changes.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static ClusterTask With(ClusterTask task, string reason, string subject = "")
    {
        ArgumentNullException.ThrowIfNull(task);
        ArgumentNullException.ThrowIfNull(reason);
        ArgumentNullException.ThrowIfNull(subject);
        if (Of(task) == reason && SubjectOf(task) == subject)
        {
            return task;
        }

        Annotations before = task.Annotations ?? new Annotations();
        var labels = before.Labels.Where(static l => l.Key is not (Label or SubjectLabel)).ToList();
        if (reason.Length > 0)
        {
            labels.Add(new(Label, reason));
        }

        if (subject.Length > 0)
        {
            labels.Add(new(SubjectLabel, subject));
        }

        Annotations after = before.WithLabels(labels);
        return task.WithAnnotations(after.CalculateSize() == 0 ? null : after);
    }

    /// <summary>Gets the reason why a task is pending.</summary>
    /// <returns>The value of the label. Empty if the task is not pending.</returns>
    public static string Of(ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        return task.Annotations?.Labels.TryGetValue(Label, out string? reason) == true ? reason : "";
    }

    /// <summary>Gets for what a pending task waits: the id of a network, or <see cref="DeletedVolume"/>. Empty for other reasons.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string SubjectOf(ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        return task.Annotations?.Labels.TryGetValue(SubjectLabel, out string? subject) == true ? subject : "";
    }

    /// <summary>Gets the main reason why a task is pending, without the number of nodes.</summary>
    /// <returns>The reason that most nodes have, for example <c>insufficient-resources</c>. Empty if the task is not pending.</returns>
    public static string MainOf(ClusterTask task)
    {
        string reasons = Of(task);
        int end = reasons.AsSpan().IndexOfAny('=', ',');
        return end < 0 ? reasons : reasons[..end];
    }

    /// <summary>Gets whether a task is pending for a reason, on at least one node.</summary>
    /// <param name="reason">The reason. Not <see cref="PlacementReason.Other"/>.</param>
    /// <returns>False if the task is not pending, or has only other reasons.</returns>
    public static bool Has(ClusterTask task, PlacementReason reason) =>
        Of(task).Split(',').Any(part => part.StartsWith($"{ToLabelValue(reason)}=", StringComparison.Ordinal));

    /// <summary>Gets the value of the label for a reason, without the number of nodes. Example: <c>insufficient-resources</c>.</summary>
    /// <returns>The value. Null for a plugin of the application: then the label contains the name of the plugin.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string? ToLabelValue(PlacementReason reason) =>
        reason switch
        {
            PlacementReason.NodeNotReady => "node-not-ready",
            PlacementReason.NodeNotDescribed => "node-not-described",
            PlacementReason.InsufficientResources => "insufficient-resources",
            PlacementReason.MissingPlugin => "missing-plugin",
            PlacementReason.ConstraintNotMet => "constraint-not-met",
            PlacementReason.UnsupportedPlatform => "unsupported-platform",
            PlacementReason.HostPortInUse => "host-port-in-use",
            PlacementReason.MaxReplicasReached => "max-replicas-reached",
            PlacementReason.NetworkNotReachable => "network-not-reachable",
            PlacementReason.VolumeNotAvailable => "volume-not-available",
            PlacementReason.DataNotAvailable => "data-not-available",
            PlacementReason.PluginFailed => "plugin-failed",
            _ => null,
        };
}
