// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Csi;

namespace Swarm.Samples.VolumePlugin;

/// <summary>The node on which this plugin runs.</summary>
/// <param name="Name">The ID that this plugin uses for the node.</param>
/// <param name="Zone">The node's zone, or an empty string if zones are not used.</param>
internal sealed record NodePosition(string Name, string Zone)
{
    /// <summary>The topology segment that holds the zone.</summary>
    public const string ZoneSegment = "zone";

    /// <summary>Gets the node's topology, or null if zones are not used.</summary>
    public Topology? Topology => Zone.Length == 0 ? null : new Topology { Segments = { [ZoneSegment] = Zone } };
}
