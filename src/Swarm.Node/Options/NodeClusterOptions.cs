// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>How a node finds its cluster, and how many managers it has. Not thread-safe.</summary>
public sealed class NodeClusterOptions
{
    internal const int DefaultMinPeers = 3;

    /// <summary>
    /// Gets or sets a name that <see cref="SwarmNodeOptions.Peers"/> must prove together with the secret, for example that of the environment. So a host never
    /// joins another cluster with the same secret, also if a host of that cluster has got the address of a peer.
    /// </summary>
    /// <value>
    /// Default: null. Case-sensitive. To give a running cluster of ephemeral hosts its first name, also set <see cref="PreviousSecret"/> to its
    /// secret for one deployment.
    /// </value>
    public string? Name { get; set; }

    /// <summary>
    /// Gets or sets the secret that <see cref="SwarmNodeOptions.Secret"/> replaces. A new node also uses it to find its cluster, but a manager never accepts
    /// it. So a deployment of ephemeral hosts can change the secret.
    /// </summary>
    /// <value>Default: null. At least 32 characters, or the start fails. It has no effect without <see cref="SwarmNodeOptions.Peers"/>.</value>
    public string? PreviousSecret { get; set; }

    /// <summary>
    /// Gets or sets how many addresses the DNS name in <see cref="SwarmNodeOptions.Peers"/> must have before the hosts create a cluster. It has no effect on a
    /// cluster that exists.
    /// </summary>
    /// <value>Default: 3. From 1 to 64.</value>
    /// <remarks>
    /// A lower number risks a split brain: if DNS lists only new hosts for a moment, they create a second cluster beside the first one.
    /// </remarks>
    public int MinPeers { get; set; } = DefaultMinPeers;

    /// <summary>
    /// Gets or sets the hosts without which the <see cref="SwarmNodeOptions.Peers"/> create no cluster, by their <see cref="SwarmNodeOptions.Hostname"/>. Name hosts with
    /// volumes, such as the first three pods of a StatefulSet. Then no second cluster starts while one of these volumes has its state, even
    /// if DNS does not list its host. It has no effect on a cluster that exists.
    /// </summary>
    /// <value>Default: none. Needs <see cref="SwarmNodeOptions.Peers"/>.</value>
    public IReadOnlyList<string> FoundingHosts { get; set; } = [];

    /// <summary>
    /// Gets or sets the number of managers that the cluster keeps. The leader promotes nodes up to this number, on different machines if
    /// possible. It keeps an odd number, and replaces a manager that is not reachable for 5 min. Set the same value on all nodes.
    /// </summary>
    /// <value>
    /// 0, 1, 3, 5 or 7. Default: null, which means 3 with <see cref="SwarmNodeOptions.Peers"/>, and otherwise 0. With 0, this node changes no roles by
    /// itself, and only an operator can promote it.
    /// </value>
    /// <remarks>Each node that can join the cluster can then become a manager. So protect the token for workers like the token for managers.</remarks>
    public int? Managers { get; set; }

    /// <summary>
    /// Gets or sets whether this node can become a manager. If not, it never creates a cluster, and the leader never promotes it. So any number
    /// of such hosts can stop, down to zero. Do not list them in <see cref="SwarmNodeOptions.Peers"/>: they only ask these for the cluster.
    /// </summary>
    /// <value>Default: true. False needs <see cref="SwarmNodeOptions.Peers"/> or a <see cref="JoinAddress"/>.</value>
    public bool CanVote { get; set; } = true;

    /// <summary>
    /// Gets or sets the address of a manager to join, as HOST:PORT. Do not set it if the node creates a cluster or has already joined.
    /// Commas separate several addresses. If all managers have the same list and a token, each of them joins again after the loss of its
    /// state directory.
    /// </summary>
    /// <value>Default: null.</value>
    public string? JoinAddress { get; set; }

    /// <summary>Gets or sets the join token. It also defines the role of the node.</summary>
    /// <value>Default: null.</value>
    public string? JoinToken { get; set; }

    /// <summary>
    /// Gets or sets whether the node can run without a cluster. If true, a start neither creates nor joins a cluster: call
    /// <see cref="SwarmNode.CreateClusterAsync(CancellationToken)"/> or
    /// <see cref="SwarmNode.JoinAsync(string, string, CancellationToken)"/>. A node that belongs to a cluster continues there.
    /// If it is locked or cannot start, the application still starts, and can call <see cref="SwarmNode.UnlockAsync"/> or
    /// <see cref="SwarmNode.LeaveAsync"/>.
    /// </summary>
    /// <value>Default: false. The node belongs to a cluster after the start, or the start fails.</value>
    public bool IsOptional { get; set; }

    /// <summary>Gets or sets how long a node waits at its first start for its <see cref="SwarmNodeOptions.Peers"/> or its <see cref="JoinAddress"/>.</summary>
    /// <value>Default: no limit. Must be greater than zero, or <see cref="System.Threading.Timeout.InfiniteTimeSpan"/>.</value>
    public TimeSpan Timeout { get; set; } = System.Threading.Timeout.InfiniteTimeSpan;

    /// <summary>Gets the addresses in <see cref="JoinAddress"/>.</summary>
    internal IReadOnlyList<string> JoinAddresses =>
        string.IsNullOrEmpty(JoinAddress) ? [] : JoinAddress.Split(',', StringSplitOptions.TrimEntries);

    internal NodeClusterOptions Copy()
    {
        var copy = (NodeClusterOptions)MemberwiseClone();
        copy.FoundingHosts = [.. FoundingHosts];
        return copy;
    }
}
