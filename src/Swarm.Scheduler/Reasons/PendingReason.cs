// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>Reads and writes the machine-readable label that explains why a task is pending. This type is thread-safe.</summary>
/// <remarks>
/// The label is present only while the task is pending, and the task status carries a human-readable equivalent. A label is used because
/// the SwarmKit API has no field for the reason, and managers preserve labels they do not recognize.
/// </remarks>
public static class PendingReason
{
    /// <summary>The label name. Its value is a comma-separated list of <c>REASON=NODES</c> pairs, most frequent first.</summary>
    public const string Label = "swarm.ext.v1.waiting";

    /// <summary>The label value when the cluster has no nodes.</summary>
    public const string NoNodes = "no-nodes";

    /// <summary>The label value when the task is waiting for networks.</summary>
    public const string Networks = "networks";

    /// <summary>The <c>GetSubject</c> value for a task whose local volume no longer exists on its node.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const string DeletedVolume = "deleted-volume";

    /// <summary>The <c>GetSubject</c> value for a task whose local volume is being moved, restored or copied.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const string LockedVolume = "locked-volume";

    /// <summary>The label that identifies what a pending task is waiting for. See <see cref="GetSubject"/>.</summary>
    internal const string SubjectLabel = "swarm.ext.v1.waiting-for";

    /// <summary>Sets the reason why a task is pending.</summary>
    /// <param name="reason">The label value, or an empty string to remove the label.</param>
    /// <param name="subject">What the task is waiting for. See <see cref="GetSubject"/>.</param>
    /// <returns>A copy of the task, or the task itself if nothing changes.</returns>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static ClusterTask With(ClusterTask task, string reason, string subject = "")
    {
        ArgumentNullException.ThrowIfNull(task);
        ArgumentNullException.ThrowIfNull(reason);
        ArgumentNullException.ThrowIfNull(subject);
        if (Of(task) == reason && GetSubject(task) == subject)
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
    /// <returns>The label value, or an empty string if the task is not pending.</returns>
    public static string Of(ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        return task.Annotations?.Labels.TryGetValue(Label, out string? reason) == true ? reason : "";
    }

    /// <summary>
    /// Gets what a pending task is waiting for: a network ID, <see cref="DeletedVolume"/>, <see cref="LockedVolume"/>, or an empty
    /// string for other reasons.
    /// </summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string GetSubject(ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        return task.Annotations?.Labels.TryGetValue(SubjectLabel, out string? subject) == true ? subject : "";
    }

    /// <summary>Gets the primary reason a task is pending, without the node count.</summary>
    /// <returns>
    /// The reason that applies to the most nodes, such as <c>insufficient-resources</c>, or an empty string if the task is not pending.
    /// </returns>
    public static string GetPrimary(ClusterTask task)
    {
        string reasons = Of(task);
        int end = reasons.AsSpan().IndexOfAny('=', ',');
        return end < 0 ? reasons : reasons[..end];
    }

    /// <summary>Determines whether at least one node was rejected for the given reason.</summary>
    /// <param name="reason">Any reason except <see cref="PlacementReason.Other"/>.</param>
    /// <returns>True if the task is pending and the reason applies.</returns>
    public static bool Has(ClusterTask task, PlacementReason reason) =>
        Of(task).Split(',').Any(part => part.StartsWith($"{ToLabelValue(reason)}=", StringComparison.Ordinal));

    /// <summary>Converts a reason to its label form, such as <c>insufficient-resources</c>, without a node count.</summary>
    /// <returns>The value, or null for a custom plugin, whose name is used in the label instead.</returns>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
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
