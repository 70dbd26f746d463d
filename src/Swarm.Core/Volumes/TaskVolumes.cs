// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Reads and writes a task's cluster volumes. Thread-safe.</summary>
/// <remarks>
/// As in SwarmKit, container tasks request volumes through CLUSTER mounts, and assignments go in the task's <c>volumes</c> field. Other
/// tasks use resource references, and their assignments go in a label. SwarmKit managers preserve the label, but would fail on a
/// non-container task that has <c>volumes</c>.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class TaskVolumes
{
    /// <summary>The label that lists a non-container task's volumes as comma-separated <c>ID=SOURCE</c> pairs.</summary>
    internal const string Label = "swarm.ext.v1.volumes";

    /// <summary>The prefix that marks a source as a volume group.</summary>
    public const string GroupPrefix = "group:";

    /// <summary>Gets the volumes that a task needs.</summary>
    /// <param name="spec">The task spec, or null.</param>
    /// <returns>The requested volumes, in spec order.</returns>
    public static IReadOnlyList<VolumeRequest> GetRequests(TaskSpec? spec) =>
        spec switch
        {
            { RuntimeCase: TaskSpec.RuntimeOneofCase.Container, Container.Mounts.Count: > 0 } =>
            [
                .. spec
                    .Container.Mounts.Where(static m => m.Type == Mount.Types.Type.Cluster)
                    .Select(static m => new VolumeRequest(m.Source, m.Target, m.Readonly)),
            ],
            { RuntimeCase: TaskSpec.RuntimeOneofCase.Generic, ResourceReferences.Count: > 0 } =>
            [
                .. spec
                    .ResourceReferences.Where(static r => r.ResourceType == ResourceType.Volume)
                    .Select(static r => new VolumeRequest(r.ResourceId, "", false)),
            ],
            _ => [],
        };

    /// <summary>Gets the volumes that the scheduler selected for a task.</summary>
    /// <returns>The volumes, or an empty list if the task needs none or hasn't been scheduled yet.</returns>
    public static IReadOnlyList<VolumeAttachment> GetVolumes(this ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        if (task.Volumes.Count > 0)
        {
            return task.Volumes;
        }

        if (task.Annotations?.Labels.TryGetValue(Label, out string? text) == true)
        {
            return Parse(text);
        }

        return [];
    }

    /// <summary>Creates a copy of a task with the volumes that the scheduler selected.</summary>
    /// <param name="task">The task to copy.</param>
    /// <param name="volumes">The volumes, in the same order as <see cref="GetRequests"/>.</param>
    /// <returns>The copy.</returns>
    public static ClusterTask WithSelectedVolumes(this ClusterTask task, IReadOnlyList<VolumeAttachment> volumes)
    {
        if (task.Spec?.RuntimeCase == TaskSpec.RuntimeOneofCase.Container)
        {
            return task.WithVolumes(volumes);
        }

        Annotations annotations = task.Annotations ?? new Annotations();
        var labels = annotations.Labels.Where(static l => l.Key != Label).ToList();
        labels.Add(new(Label, string.Join(',', volumes.Select(static v => $"{v.Id}={v.Source}"))));
        return task.WithAnnotations(annotations.WithLabels(labels));
    }

    private static VolumeAttachment[] Parse(string text) =>
        [
            .. text.Split(',', StringSplitOptions.RemoveEmptyEntries)
                .Select(static pair =>
                {
                    int equals = pair.IndexOf('=', StringComparison.Ordinal);
                    return new VolumeAttachment
                    {
                        Id = equals < 0 ? pair : pair[..equals],
                        Source = equals < 0 ? "" : pair[(equals + 1)..],
                    };
                }),
        ];
}
