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
    /// Gets or sets whether this host starts no jobs, keys, leader-only work and replicas until a backup has been restored into its
    /// cluster. So no key starts without its checkpoint. Locks and enqueueing do not wait. Set it on all hosts.
    /// </summary>
    /// <value>Default: false.</value>
    public bool WaitsForRestore { get; set; }

    /// <summary>
    /// Gets or sets the lowest fencing token for keys, jobs, locks and leader-only work of the whole cluster. After the loss of all state,
    /// tokens start from the clock. Set this option if your database has a higher token, because a clock was ahead.
    /// </summary>
    /// <value>Default: 0. From 0 to 2^62. Tokens stay above it after you remove the option.</value>
    public long MinFencingToken { get; set; }

    internal NodeRecoveryOptions Copy() => (NodeRecoveryOptions)MemberwiseClone();
}
