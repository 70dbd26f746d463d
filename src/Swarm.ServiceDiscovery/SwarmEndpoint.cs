// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.ServiceDiscovery;

/// <summary>An immutable address at which a service can be reached.</summary>
/// <param name="Id">The task ID, or the node ID if the port is published on all nodes.</param>
/// <param name="Host">An IP address or a node's host name.</param>
/// <param name="Port">The port, or 0 if the service does not define one, in which case use the protocol's default port.</param>
/// <param name="IsHttps">Whether the port is named <c>https</c> or targets port 443 in the task.</param>
public sealed record SwarmEndpoint(string Id, string Host, int Port, bool IsHttps = false)
{
    /// <summary>Gets the task's port that a gateway can reach through a tunnel, or 0 if it must connect directly.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int TunnelPort { get; init; }

    /// <summary>
    /// Gets whether <see cref="Port"/> is known to be open only on the loopback interface of <see cref="Host"/>. If it is 0, only the
    /// tunnel reaches the task.
    /// </summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsLoopbackOnly { get; init; }

    /// <summary>Gets the ID of the node at the other end of the tunnel.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string? NodeId { get; init; }

    /// <summary>Gets the IP:PORT on which that node accepts tunnels, or null if a manager must relay them.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string? NodeAddress { get; init; }
}
