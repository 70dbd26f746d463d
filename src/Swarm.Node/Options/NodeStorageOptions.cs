// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>Options for a node's state directory. Not thread-safe.</summary>
public sealed class NodeStorageOptions
{
    /// <summary>
    /// Gets or sets how long to wait for another process to release the <see cref="SwarmNodeOptions.StateDirectory"/>. IIS, for example,
    /// starts the new process before it stops the old one.
    /// </summary>
    /// <value>A non-negative duration. The default is 90 seconds.</value>
    public TimeSpan LockTimeout { get; set; } = TimeSpan.FromSeconds(90);

    /// <summary>
    /// Gets or sets whether the state directory is deleted with this host, as in a container without a volume. On graceful shutdown, an
    /// ephemeral node hands over its vote and leaves the cluster. If it is killed, the cluster replaces it within seconds.
    /// </summary>
    /// <value>
    /// The default is null, which treats a peer as ephemeral if it runs in a Linux container with its directory on the container file
    /// system, in memory or in a Kubernetes <c>emptyDir</c>, unless the peers use loopback addresses. Set it to true for virtual machines
    /// that deployments replace.
    /// </value>
    /// <remarks>
    /// With such a directory, a published application without <see cref="SwarmNodeOptions.Peers"/> refuses jobs, workspaces and other
    /// durable state. There, either explicit value only turns off that check. With peers, it joins a cluster, but unless this is set, it
    /// refuses to create one for jobs or other durable work.
    /// <para>
    /// If several ephemeral managers stop at once, the leader replaces one at a time while the others keep voting, and each waits at least
    /// 10 seconds for a successor. The state survives as long as a majority stays up until each handover completes.
    /// </para>
    /// </remarks>
    public bool? IsEphemeral { get; set; }

    /// <summary>
    /// Gets or sets the application and environment whose state directory this one takes over, such as <c>Shop (Production)</c>. Set it
    /// after renaming either. It has no effect once the directory is taken over.
    /// </summary>
    /// <value>The default is null: a directory that belongs to another application or environment fails the start.</value>
    public string? PreviousOwner { get; set; }

    /// <summary>Gets or sets the cluster's unlock key (SWMKEY-1-…), which a locked manager needs in order to start.</summary>
    /// <value>The default is null.</value>
    public string? UnlockKey { get; set; }

    internal NodeStorageOptions Copy() => (NodeStorageOptions)MemberwiseClone();
}
