// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Builds the <c>inspect</c> output for a cluster volume.</summary>
internal static class VolumeFields
{
    /// <summary>Gets the fields of a volume.</summary>
    /// <param name="names">The names of nodes.</param>
    public static FieldList Of(Volume volume, Names names)
    {
        VolumeSpec spec = volume.Spec ?? new VolumeSpec();
        VolumeAccessMode access = spec.AccessMode ?? new VolumeAccessMode();
        var fields = new FieldList();
        fields.Add("ID", volume.Id);
        fields.Add("Name", spec.Annotations?.Name ?? "");
        fields.Add("Status", StatusOf(volume));
        fields.AddIfSet("Problem", volume.GetProblem());
        fields.Add("Availability", Wire.Name(spec.Availability));
        fields.AddIfSet("Group", spec.Group);
        fields.AddLabels("Labels:", "  ", volume.GetUserLabels());
        fields.Add("Driver", spec.Driver?.Name ?? "");
        fields.AddLabels("Options:", "  ", spec.Driver?.Options);
        fields.Add("Type", access.AccessTypeCase == VolumeAccessMode.AccessTypeOneofCase.Block ? "block" : "mount");
        fields.Add("Scope", Wire.Name(access.Scope));
        fields.Add("Sharing", Wire.Name(access.Sharing));
        fields.AddIfSet("Size", volume.VolumeInfo is { CapacityBytes: > 0 } info ? Human.Bytes(info.CapacityBytes) : "");
        foreach (Topology topology in volume.VolumeInfo?.AccessibleTopology ?? [])
        {
            fields.AddLabels("Available in:", "  ", topology.Segments);
        }

        foreach (VolumePublishStatus status in volume.PublishStatus)
        {
            string problem = status.Message.Length > 0 ? $" ({status.Message})" : "";
            fields.Add($"Node {names.Node(status.NodeId)}", Wire.Name(status.State) + problem);
        }

        return fields;
    }

    /// <summary>Gets a short status label for a volume.</summary>
    /// <returns>The label, such as <c>IN USE</c>.</returns>
    public static string StatusOf(Volume volume)
    {
        if (volume.PendingDelete)
        {
            return "DELETING";
        }

        if (!volume.IsCreated())
        {
            return "CREATING";
        }

        return volume.PublishStatus.Count > 0 ? "IN USE" : "CREATED";
    }
}
