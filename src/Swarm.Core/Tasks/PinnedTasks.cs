// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>The task label that tells a node that a service's task can't run anywhere else, because its data is there. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class PinnedTasks
{
    private const string Label = "swarm.ext.v1.pinned";
    private const string Pending = "pending";

    /// <summary>Gets whether a task is pinned to its node.</summary>
    public static bool IsPinned(ClusterTask task) => task.Annotations?.Labels.ContainsKey(Label) == true;

    /// <summary>Gets whether a task must not start yet, because the managers haven't recorded where its data will be.</summary>
    public static bool AwaitsLocation(ClusterTask task) => task.Annotations?.Labels.GetValueOrDefault(Label) == Pending;

    /// <summary>Returns a copy of a task with or without the label.</summary>
    public static ClusterTask With(ClusterTask task, bool isPinned, bool awaitsLocation = false)
    {
        Annotations annotations = task.Annotations?.Clone() ?? new Annotations();
        annotations.Labels.Remove(Label);
        if (isPinned)
        {
            annotations.Labels[Label] = awaitsLocation ? Pending : "true";
        }

        return task.WithAnnotations(annotations);
    }
}
