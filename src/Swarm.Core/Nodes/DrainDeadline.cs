// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Pure functions for the drain deadline, which limits how long a draining node's tasks wait for their replacements.</summary>
/// <remarks>
/// During a drain, the node spec carries a deadline label, which a client may set, and a start time label, which the leader adds. The
/// leader removes both once the tasks have moved or the deadline passes. Without the labels, all tasks on a drained node are stopped, as in
/// SwarmKit.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class DrainDeadline
{
    private const string Label = "swarm.ext.v1.drain-deadline";
    internal const string StartLabel = "swarm.ext.v1.drain-started";

    private static readonly TimeSpan Max = TimeSpan.FromDays(30);

    /// <summary>Gets the default drain deadline: one hour, as in Nomad.</summary>
    public static TimeSpan Default { get; } = TimeSpan.FromHours(1);

    /// <summary>Gets the time the drain started, or null if it is not set.</summary>
    public static DateTimeOffset? FindStart(NodeSpec? spec) =>
        DateTimeOffset.TryParse(LabelValues.Find(spec?.Annotations, StartLabel), CultureInfo.InvariantCulture, out DateTimeOffset start)
            ? start
            : null;

    /// <summary>Gets the deadline relative to the start of the drain, or null if it is not set.</summary>
    public static TimeSpan? Find(NodeSpec? spec) => LabelValues.ParseDuration(LabelValues.Find(spec?.Annotations, Label));

    /// <summary>Returns a copy of a spec with the given deadline and start time. Null clears a value.</summary>
    public static NodeSpec With(NodeSpec spec, TimeSpan? deadline, DateTimeOffset? start)
    {
        NodeSpec copy = spec.Clone();
        Set(copy, deadline, start);
        return copy;
    }

    /// <summary>Gets a node's name and labels, excluding labels set by the leader.</summary>
    public static Annotations GetUserAnnotations(Node node) =>
        OtherCluster.With(With(node.Spec ?? new NodeSpec(), null, null).Annotations, null);

    /// <summary>Sets the drain labels in place. Omit the start time to have the deadline count from now.</summary>
    public static void Set(NodeSpec spec, TimeSpan? deadline, DateTimeOffset? start)
    {
        spec.Annotations?.Labels.Remove(Label);
        spec.Annotations?.Labels.Remove(StartLabel);
        if (deadline is null)
        {
            return;
        }

        spec.Annotations ??= new Annotations();
        spec.Annotations.Labels[Label] = LabelValues.FormatDuration(deadline.Value);
        if (start is not null)
        {
            spec.Annotations.Labels[StartLabel] = start.Value.UtcDateTime.ToString("O", CultureInfo.InvariantCulture);
        }
    }

    /// <summary>Rejects a deadline that is out of range.</summary>
    /// <exception cref="SwarmException">InvalidArgument: the deadline is invalid. The message gives the allowed range.</exception>
    public static void Validate(NodeSpec spec)
    {
        if (LabelValues.Find(spec.Annotations, Label) is { } text)
        {
            TimeSpan? deadline = Find(spec);
            LabelValues.Require(
                deadline >= TimeSpan.Zero && deadline <= Max,
                $"invalid drain deadline {text}: use a duration from 0s to 720h"
            );
        }
    }
}
