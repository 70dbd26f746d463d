// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>Options for recovering from lost managers or lost state. Not thread-safe.</summary>
public sealed class NodeRecoveryOptions
{
    /// <summary>
    /// Gets or sets whether this manager forms a new single-manager cluster from the full state in its log. Use it once, after quorum is
    /// permanently lost. Restarting with it still set removes any managers that have joined since. Do not restart the other former managers
    /// with their old state.
    /// </summary>
    /// <value>The default is false.</value>
    /// <remarks>
    /// Leave <see cref="SwarmNodeOptions.Peers"/> and <see cref="SwarmNodeOptions.Secret"/> unchanged. Hosts with empty state directories
    /// then join as new nodes, without a restart, and are promoted automatically.
    /// </remarks>
    public bool ForceNewCluster { get; set; }

    /// <summary>
    /// Gets or sets the recovery point from which a single host rebuilds corrupt state, giving up any later changes. Copy the value from
    /// the startup error, which says what would be lost. It applies only to that one incident, so it is safe to leave set.
    /// </summary>
    /// <value>The default is null, in which case a single host with corrupt state fails to start.</value>
    /// <remarks>The host recovers from its <c>state-backup</c> snapshot or the intact part of its log, whichever is newer.</remarks>
    public string? ForceNewClusterFrom { get; set; }

    /// <summary>
    /// Gets or sets whether this host holds back its declared replicas until a backup has been restored into its cluster. Features
    /// should hold back their own work too, so that nothing starts without its data. Set it on all hosts.
    /// </summary>
    /// <value>The default is false.</value>
    /// <remarks>
    /// The hosts form a cluster, but run no jobs, keyed work, leader-only work or replicas. Their health checks report that they are
    /// waiting.
    /// </remarks>
    public bool WaitForRestore { get; set; }

    internal NodeRecoveryOptions Copy() => (NodeRecoveryOptions)MemberwiseClone();
}
