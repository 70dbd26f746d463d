// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>What a node does after a loss of managers or of the state. Not thread-safe.</summary>
public sealed class NodeRecoveryOptions
{
    /// <summary>
    /// Gets or sets whether this manager becomes the only manager of a new cluster, with the complete state of its log. Use this once,
    /// after a majority of the managers was permanently lost. If you start with this option again, managers that joined since then are
    /// removed again. Do not start the other old managers with their old state.
    /// </summary>
    /// <value>Default: false.</value>
    public bool ForceNewCluster { get; set; }

    /// <summary>
    /// Gets or sets the recovery point from which a single host rebuilds corrupt state, giving up any later changes. Copy the value from
    /// the startup error, which says what would be lost. It applies only to that one incident, so it is safe to leave set.
    /// </summary>
    /// <value>Default: null. A single host with corrupt state then fails to start.</value>
    public string? ForceNewClusterFrom { get; set; }

    /// <summary>
    /// Gets or sets whether this host holds back its declared replicas until a backup has been restored into its cluster. Features
    /// should hold back their own work too, so that nothing starts without its data. Set it on all hosts.
    /// </summary>
    /// <value>Default: false.</value>
    public bool WaitsForRestore { get; set; }

    internal NodeRecoveryOptions Copy() => (NodeRecoveryOptions)MemberwiseClone();
}
