// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>Options for how a node finds its cluster and how many managers the cluster has. Not thread-safe.</summary>
public sealed class NodeClusterOptions
{
    internal const int DefaultMinPeers = 3;

    /// <summary>
    /// Gets or sets a cluster name, such as the environment name, that <see cref="SwarmNodeOptions.Peers"/> must match in addition to the
    /// secret. It keeps a host from joining another cluster with the same secret, even if that cluster reuses a peer's address.
    /// </summary>
    /// <value>
    /// A case-sensitive name. The default is null. When first naming a running cluster of ephemeral hosts, also set
    /// <see cref="PreviousSecret"/> to the current secret for one deployment.
    /// </value>
    public string? Name { get; set; }

    /// <summary>
    /// Gets or sets the previous value of <see cref="SwarmNodeOptions.Secret"/>, so that ephemeral hosts can rotate the secret during a
    /// deployment. A new node falls back to it to find its cluster, but managers accept only their current secret.
    /// </summary>
    /// <value>At least 32 characters, or startup fails. The default is null. Ignored without <see cref="SwarmNodeOptions.Peers"/>.</value>
    public string? PreviousSecret { get; set; }

    /// <summary>
    /// Gets or sets how many addresses the DNS name in <see cref="SwarmNodeOptions.Peers"/> must resolve to before the hosts create a
    /// cluster. Has no effect on an existing cluster.
    /// </summary>
    /// <value>From 1 to 64. The default is 3.</value>
    /// <remarks>Lower values risk split brain: if DNS briefly lists only new hosts, they form a second cluster.</remarks>
    public int MinPeers { get; set; } = DefaultMinPeers;

    /// <summary>
    /// Gets or sets the hosts, by <see cref="SwarmNodeOptions.Hostname"/>, that must be present before the
    /// <see cref="SwarmNodeOptions.Peers"/> create a cluster. List hosts with persistent volumes, such as a StatefulSet's first three pods.
    /// This prevents a second cluster from forming while any of those volumes holds state, even if its host is missing from DNS. Has no
    /// effect on an existing cluster.
    /// </summary>
    /// <value>Empty by default. Requires <see cref="SwarmNodeOptions.Peers"/>.</value>
    public IReadOnlyList<string> BootstrapHosts { get; set; } = [];

    /// <summary>
    /// Gets or sets the target number of managers. The leader promotes nodes up to this number, preferring separate machines and keeping
    /// the count odd, and replaces a manager that has been unreachable for 5 minutes. Use the same value on all nodes.
    /// </summary>
    /// <value>
    /// 0, 1, 3, 5 or 7. The default is null, which means 3 with <see cref="SwarmNodeOptions.Peers"/> and 0 otherwise. With 0, this node
    /// makes no automatic role changes, and only an operator can promote it.
    /// </value>
    /// <remarks>
    /// With automatic promotion, any node that joins can become a manager, so protect the worker join token as carefully as the manager
    /// token. A node is eligible if it sets this option, stores its state on disk, is ready, and is neither drained nor reserved. The
    /// current leader's value applies.
    /// <para>
    /// The leader acts only while a quorum is reachable. A two-node cluster has one manager. The leader prefers a node on another machine,
    /// by address and host name, and then one with another <c>zone</c> node or engine label. A manager that returns after it was replaced
    /// is a worker.
    /// </para>
    /// </remarks>
    public int? Managers { get; set; }

    /// <summary>
    /// Gets or sets whether this node can become a manager. Non-voting nodes never create a cluster and are never promoted automatically,
    /// so they can safely scale to zero. They use <see cref="SwarmNodeOptions.Peers"/> to find the cluster, but must not be listed in it.
    /// </summary>
    /// <value>
    /// The default is true. Setting it to false requires <see cref="SwarmNodeOptions.Peers"/> or a <see cref="JoinAddress"/>.
    /// </value>
    public bool CanVote { get; set; } = true;

    /// <summary>
    /// Gets or sets whether this node may create a cluster when its state directory is empty. If false, a node with
    /// <see cref="SwarmNodeOptions.Peers"/> waits for an existing cluster, and any other node without a <see cref="JoinAddress"/> fails to
    /// start.
    /// </summary>
    /// <value>The default is true, which creates a cluster unless a peer has one or a node of another cluster calls this address.</value>
    /// <remarks>
    /// Without peers, the node waits two seconds for such a call. It cannot notice its former cluster if it listens on loopback or if all
    /// other nodes run SwarmKit, so set this to false once the cluster exists.
    /// <para>
    /// To create a cluster despite such a call, set <see cref="IsOptional"/> and call <c>SwarmNode.CreateClusterAsync</c>.
    /// </para>
    /// </remarks>
    public bool CanCreate { get; set; } = true;

    /// <summary>
    /// Gets or sets one or more comma-separated manager addresses to join through, as HOST:PORT. Leave it unset if the node creates a
    /// cluster or has already joined. Giving every manager the same list and a token lets any of them rejoin after losing its state
    /// directory.
    /// </summary>
    /// <value>The default is null.</value>
    public string? JoinAddress { get; set; }

    /// <summary>Gets or sets the join token, which also determines the node's role.</summary>
    /// <value>The default is null.</value>
    public string? JoinToken { get; set; }

    /// <summary>
    /// Gets or sets whether the node can run without a cluster. If true, the node does not create or join one until you call
    /// <see cref="SwarmNode.CreateClusterAsync(CancellationToken)"/> or
    /// <see cref="SwarmNode.JoinAsync(string, string, CancellationToken)"/>. An existing member resumes as usual. If it is locked or fails
    /// to start, the application still starts and can call <see cref="SwarmNode.UnlockAsync"/> or <see cref="SwarmNode.LeaveAsync"/>.
    /// </summary>
    /// <value>The default is false, which fails startup unless the node ends up in a cluster.</value>
    public bool IsOptional { get; set; }

    /// <summary>
    /// Gets or sets how long a node waits for its <see cref="SwarmNodeOptions.Peers"/> or <see cref="JoinAddress"/> on first startup.
    /// </summary>
    /// <value>A positive duration, or <see cref="System.Threading.Timeout.InfiniteTimeSpan"/> (the default).</value>
    public TimeSpan Timeout { get; set; } = System.Threading.Timeout.InfiniteTimeSpan;

    /// <summary>Gets the addresses in <see cref="JoinAddress"/>.</summary>
    internal IReadOnlyList<string> JoinAddresses =>
        string.IsNullOrEmpty(JoinAddress) ? [] : JoinAddress.Split(',', StringSplitOptions.TrimEntries);

    internal NodeClusterOptions Copy()
    {
        var copy = (NodeClusterOptions)MemberwiseClone();
        copy.BootstrapHosts = [.. BootstrapHosts];
        return copy;
    }
}
