// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>The time for which the tasks of a drained node wait for their replacements. Pure functions.</summary>
/// <remarks>
/// The spec of the node has two labels while the drain waits. A client can set the first, and the leader adds the second. The leader removes
/// both when the tasks have moved, or at the deadline. Without them, all tasks of a drained node stop, as in SwarmKit.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class DrainDeadline
{
    private const string Label = "swarm.ext.v1.drain-deadline";
    internal const string StartLabel = "swarm.ext.v1.drain-started";

    private static readonly TimeSpan Max = TimeSpan.FromDays(30);

    /// <summary>Gets the deadline of a drain without a request: one hour, as in Nomad.</summary>
    public static TimeSpan Default { get; } = TimeSpan.FromHours(1);

    /// <summary>Gets the start of a drain. Null if the spec has none.</summary>
    public static DateTimeOffset? FindStart(NodeSpec? spec) =>
        DateTimeOffset.TryParse(LabelValues.Find(spec?.Annotations, StartLabel), CultureInfo.InvariantCulture, out DateTimeOffset start)
            ? start
            : null;

    /// <summary>Gets the time from the start of a drain to its deadline. Null if the spec has none.</summary>
    public static TimeSpan? Find(NodeSpec? spec) => LabelValues.ParseDuration(LabelValues.Find(spec?.Annotations, Label));

    /// <summary>Creates a copy of a spec with other values. Null removes a value.</summary>
    public static NodeSpec With(NodeSpec spec, TimeSpan? deadline, DateTimeOffset? start)
    {
        NodeSpec copy = spec.Clone();
        Set(copy, deadline, start);
        return copy;
    }

    /// <summary>Gets the name and the labels of a node, without the labels that the leader sets.</summary>
    public static Annotations GetUserAnnotations(Node node) =>
        OtherCluster.With(With(node.Spec ?? new NodeSpec(), null, null).Annotations, null);

    /// <summary>Changes a spec. A deadline without a start requests that it counts from now.</summary>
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
    /// <exception cref="SwarmException">InvalidArgument: the message contains the range.</exception>
    public static void Validate(NodeSpec spec)
    {
        if (LabelValues.Find(spec.Annotations, Label) is { } text)
        {
            TimeSpan? deadline = Find(spec);
            LabelValues.Require(deadline >= TimeSpan.Zero && deadline <= Max, $"the deadline of the drain is {text}: use 0s to 720h");
        }
    }
}
