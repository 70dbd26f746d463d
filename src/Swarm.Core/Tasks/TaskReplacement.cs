// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>The labels that the leader sets on a task and its replacement. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class TaskReplacement
{
    /// <summary>
    /// The empty label that marks a task that keeps running until its replacement's node has pulled the new image. Managers that do not
    /// recognize it preserve it but stop the task without waiting.
    /// </summary>
    internal const string Label = "swarm.ext.v1.until-replacement-ready";

    /// <summary>The task label that makes an update replace a task even though its spec is current.</summary>
    public const string OutdatedLabel = "swarm.ext.v1.outdated";

    /// <summary>The task label that holds the consecutive restart count. It is absent on a slot's first task.</summary>
    public static readonly TypedLabel<int> RestartsLabel = TypedLabel.Number("swarm.ext.v1.restarts", 0, int.MaxValue);

    /// <summary>How long a task must run to reset the restart count: 10 minutes.</summary>
    public static readonly TimeSpan HealthyTime = TimeSpan.FromMinutes(10);

    /// <summary>Gets whether a task runs only until its replacement is ready to start.</summary>
    public static bool IsBeingReplaced(this ClusterTask task) => task.Annotations?.Labels.ContainsKey(Label) == true;

    /// <summary>Gets whether a task has <see cref="OutdatedLabel"/>.</summary>
    public static bool IsMarkedOutdated(this ClusterTask task) => task.Annotations?.Labels.ContainsKey(OutdatedLabel) == true;

    /// <summary>Adds or removes the label that <see cref="IsBeingReplaced"/> checks.</summary>
    /// <param name="isReplaced">True to add the label.</param>
    /// <returns>A modified copy of <paramref name="task"/>.</returns>
    public static ClusterTask WithReplacement(this ClusterTask task, bool isReplaced)
    {
        Annotations before = task.Annotations ?? new Annotations();
        var labels = before.Labels.Where(static l => l.Key != Label).ToList();
        if (isReplaced)
        {
            labels.Add(new(Label, ""));
        }

        Annotations after = before.WithLabels(labels);
        return task.WithAnnotations(after.CalculateSize() == 0 ? null : after);
    }
}
