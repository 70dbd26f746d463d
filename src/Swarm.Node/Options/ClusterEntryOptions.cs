// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Hosting;

/// <summary>
/// Options that can be overridden when a node creates or joins a cluster. They default to the node's options and apply until it leaves the
/// cluster. Not thread-safe.
/// </summary>
public sealed class ClusterEntryOptions
{
    /// <summary>
    /// Gets or sets the listen address. Address overrides persist across restarts. See <see cref="NodeAddressOptions.Listen"/>.
    /// </summary>
    public string Listen { get; set; } = NodeAddressOptions.DefaultListen;

    /// <summary>Gets or sets the advertised address. See <see cref="NodeAddressOptions.Advertise"/>.</summary>
    public string? Advertise { get; set; }

    /// <summary>Gets or sets the data path address. See <see cref="NodeAddressOptions.DataPath"/>.</summary>
    public string? DataPath { get; set; }

    /// <summary>Gets or sets the initial availability. See <see cref="NodePlacementOptions.Availability"/>.</summary>
    public NodeSpec.Types.Availability Availability { get; set; }

    /// <summary>Gets the initial cluster settings, used if this node creates the cluster.</summary>
    public NewClusterOptions NewCluster { get; internal init; } = new();
}
