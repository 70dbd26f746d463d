// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Helpers for reading and updating stored cluster volumes. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class VolumeObjects
{
    /// <summary>
    /// The label that records why a volume could not be created or deleted. SwarmKit's API has no field for this, but its managers preserve
    /// the label.
    /// </summary>
    internal const string ProblemLabel = "swarm.ext.v1.problem";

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
}
