// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Marks a task that keeps running until its replacement's node has pulled the new image. Managers that do not recognize the label preserve
/// it but stop the task without waiting.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class TaskReplacement
{
    /// <summary>The name of the label. Its value is empty.</summary>
    internal const string Label = "swarm.ext.v1.until-replacement-ready";

    /// <summary>Gets whether a task runs only until its replacement is ready to start.</summary>
    public static bool IsBeingReplaced(this ClusterTask task) => task.Annotations?.Labels.ContainsKey(Label) == true;

    /// <summary>Adds or removes the label.</summary>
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
