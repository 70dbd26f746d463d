// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Reads and writes the cluster volumes of tasks. Thread-safe.</summary>
/// <remarks>
/// Containers request volumes with mounts of the type CLUSTER, and <c>volumes</c> of the task has the result, as in SwarmKit. Other tasks
/// request volumes with resource references, and a label has the result. SwarmKit's managers fail if a task without a container has
/// <c>volumes</c>. They keep the label.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class TaskVolumes
{
    /// <summary>The label with the volumes of a task that is not a container: <c>ID=SOURCE</c>, separated by commas.</summary>
    internal const string Label = "swarm.ext.v1.volumes";

    /// <summary>The first characters of a source that is a group of volumes.</summary>
    public const string GroupPrefix = "group:";

    /// <summary>Gets the volumes that a task needs.</summary>
    /// <param name="spec">The spec of the task, or null.</param>
    /// <returns>The volumes, in the order of the spec.</returns>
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
    /// <returns>The volumes. Empty if the task needs none or has no node yet.</returns>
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
    /// <param name="task">The task. It does not change.</param>
    /// <param name="volumes">The volumes, in the order of <see cref="GetRequests"/>.</param>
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
