// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Reads and updates cluster volumes, and the tasks that use them. Thread-safe.</summary>
/// <remarks>
/// As in SwarmKit, container tasks request volumes through CLUSTER mounts, and assignments go in the task's <c>volumes</c> field. Other
/// tasks use resource references, and their assignments go in a label. SwarmKit managers preserve the label, but would fail on a
/// non-container task that has <c>volumes</c>.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ClusterVolumes
{
    /// <summary>The label that lists a non-container task's volumes as comma-separated <c>ID=SOURCE</c> pairs.</summary>
    internal const string Label = "swarm.ext.v1.volumes";

    /// <summary>The prefix that marks a source as a volume group.</summary>
    public const string GroupPrefix = "group:";

    /// <summary>
    /// The label that records why a volume could not be created or deleted. SwarmKit's API has no field for this, but its managers preserve
    /// the label.
    /// </summary>
    internal const string ProblemLabel = "swarm.ext.v1.problem";

    /// <summary>The key in a publish context that keeps the plugin's ID for the node, which detaching needs after the node is gone.</summary>
    public const string PluginNodeIdKey = "swarm.ext.v1.plugin-node-id";

    /// <summary>Gets the volumes that a task needs. The mounts of a non-container task have only a source.</summary>
    /// <param name="spec">The task spec, or null.</param>
    /// <returns>The requested volumes, in spec order.</returns>
    public static IReadOnlyList<Mount> GetRequests(TaskSpec? spec) =>
        spec switch
        {
            { RuntimeCase: TaskSpec.RuntimeOneofCase.Container, Container.Mounts.Count: > 0 } =>
            [
                .. spec.Container.Mounts.Where(static m => m.Type == Mount.Types.Type.Cluster),
            ],
            { RuntimeCase: TaskSpec.RuntimeOneofCase.Generic, ResourceReferences.Count: > 0 } =>
            [
                .. spec
                    .ResourceReferences.Where(static r => r.ResourceType == ResourceType.Volume)
                    .Select(static r => new Mount { Source = r.ResourceId }),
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

    /// <summary>Records why a volume could not be created or deleted.</summary>
    /// <param name="volume">The volume, which is not modified.</param>
    /// <param name="problem">The reason, or an empty string to clear it.</param>
    /// <returns>A copy, or the volume itself if nothing changes.</returns>
    public static Volume WithProblem(this Volume volume, string problem)
    {
        if (volume.GetProblem() == problem)
        {
            return volume;
        }

        VolumeSpec spec = volume.Spec ?? new VolumeSpec();
        Annotations annotations = spec.Annotations ?? new Annotations();
        var labels = volume.GetUserLabels().ToList();
        if (problem.Length > 0)
        {
            labels.Add(new(ProblemLabel, problem));
        }

        return volume.WithSpec(spec.WithAnnotations(annotations.WithLabels(labels)));
    }

    /// <summary>Gets a volume's publish status on a node.</summary>
    /// <param name="nodeId">The node ID.</param>
    /// <returns>The status, or null if the node is not using the volume.</returns>
    public static VolumePublishStatus? FindStatus(this Volume volume, string nodeId)
    {
        foreach (VolumePublishStatus status in volume.PublishStatus)
        {
            if (status.NodeId == nodeId)
            {
                return status;
            }
        }

        return null;
    }

    /// <summary>Returns a copy of a volume with its publish status updated for one node.</summary>
    /// <param name="volume">The volume to copy.</param>
    /// <param name="nodeId">The node ID.</param>
    /// <param name="status">The new status, or null to remove it.</param>
    /// <returns>The copy.</returns>
    public static Volume WithStatus(this Volume volume, string nodeId, VolumePublishStatus? status)
    {
        List<VolumePublishStatus> statuses = [.. volume.PublishStatus];
        int at = statuses.FindIndex(s => s.NodeId == nodeId);
        if (at >= 0 && status is not null)
        {
            statuses[at] = status;
        }
        else if (at >= 0)
        {
            statuses.RemoveAt(at);
        }
        else if (status is not null)
        {
            statuses.Add(status);
        }

        return volume.WithPublishStatus(statuses);
    }

    /// <summary>Checks whether a volume is accessible from a node's topology.</summary>
    /// <param name="accessible">The topologies the volume is accessible from. An empty list means everywhere.</param>
    /// <param name="node">The node's topology, or null if its plugin did not report one.</param>
    /// <returns>True if any topology matches the node, or if either side is unspecified.</returns>
    public static bool IsAccessible(IReadOnlyList<Topology> accessible, Topology? node) =>
        node is null
        || accessible.Count == 0
        || accessible.Any(part => part.Segments.All(s => node.Segments.TryGetValue(s.Key, out string? value) && value == s.Value));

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
