// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Reads and changes the stored objects of cluster volumes. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class VolumeObjects
{
    /// <summary>
    /// The label with the reason why a volume could not be created or deleted yet. SwarmKit's API has no field for it, and its managers keep
    /// the label.
    /// </summary>
    internal const string ProblemLabel = "swarm.ext.v1.problem";

    /// <summary>Sets the reason why a volume could not be created or deleted yet.</summary>
    /// <param name="volume">The volume. It does not change.</param>
    /// <param name="problem">The reason. Empty removes the label.</param>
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

    /// <summary>Gets how far a volume is available on a node.</summary>
    /// <param name="nodeId">The id of the node.</param>
    /// <returns>The status. Null if the node does not use the volume.</returns>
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

    /// <summary>Sets the status of a volume on one node.</summary>
    /// <param name="volume">The volume. It does not change.</param>
    /// <param name="nodeId">The id of the node.</param>
    /// <param name="status">The new status. Null removes it.</param>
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

    /// <summary>Gets whether a node is in the part of the topology in which a volume is available.</summary>
    /// <param name="accessible">The parts in which the volume is available. Empty means everywhere.</param>
    /// <param name="node">The position of the node. Null if the plugin on the node did not report it.</param>
    /// <returns>True if one of the parts contains the node.</returns>
    public static bool IsAccessible(IReadOnlyList<Topology> accessible, Topology? node) =>
        node is null
        || accessible.Count == 0
        || accessible.Any(part => part.Segments.All(s => node.Segments.TryGetValue(s.Key, out string? value) && value == s.Value));
}
