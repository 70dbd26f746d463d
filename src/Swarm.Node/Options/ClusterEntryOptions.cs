// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Hosting;

/// <summary>
/// The options that a call can change when a node creates or joins a cluster. They begin as a copy of those of the node, and apply until it
/// leaves the cluster. Not thread-safe.
/// </summary>
public sealed class ClusterEntryOptions
{
    /// <summary>Gets or sets <see cref="NodeAddressOptions.Listen"/>. The node stores the addresses, so it uses them after a restart, too.</summary>
    public string Listen { get; set; } = NodeAddressOptions.DefaultListen;

    /// <summary>Gets or sets <see cref="NodeAddressOptions.Advertise"/>.</summary>
    public string? Advertise { get; set; }

    /// <summary>Gets or sets <see cref="NodeAddressOptions.DataPath"/>.</summary>
    public string? DataPath { get; set; }

    /// <summary>Gets or sets <see cref="NodePlacementOptions.Availability"/>.</summary>
    public NodeSpec.Types.Availability Availability { get; set; }

    /// <summary>Gets the first settings of the cluster, if the node creates it.</summary>
    public NewClusterOptions NewCluster { get; internal init; } = new();
}
