// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>How a node uses its state directory. Not thread-safe.</summary>
public sealed class NodeStorageOptions
{
    /// <summary>
    /// Gets or sets how long the application waits if another process uses its <see cref="SwarmNodeOptions.StateDirectory"/>. IIS, for example, starts the new
    /// process before it stops the old one.
    /// </summary>
    /// <value>Default: 90 s. At least 0.</value>
    public TimeSpan LockTimeout { get; set; } = TimeSpan.FromSeconds(90);

    /// <summary>
    /// Gets or sets whether the state directory is deleted with this host, as in a container without a volume. Such a node leaves its cluster
    /// when it stops normally, and another node takes its vote. If it is killed, the cluster replaces it within seconds. Needs
    /// <see cref="SwarmNodeOptions.Peers"/>.
    /// </summary>
    /// <value>
    /// Default: null. The node is then ephemeral if it runs in a Linux container, and its directory is on the file system of the container,
    /// in memory, or in an <c>emptyDir</c> of Kubernetes. Peers with loopback addresses are not. Set true for virtual machines that a deployment replaces.
    /// A single host is never ephemeral, but warns about such a directory unless this is false.
    /// </value>
    public bool? IsEphemeral { get; set; }

    /// <summary>Gets or sets the unlock key of the cluster (SWMKEY-1-…). A locked manager needs it to start.</summary>
    /// <value>Default: null.</value>
    public string? UnlockKey { get; set; }

    internal NodeStorageOptions Copy() => (NodeStorageOptions)MemberwiseClone();
}
