// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;

namespace Swarm.Networking.Overlays;

/// <summary>A service on an overlay network. Connections to any port on its virtual IPs are load-balanced across its tasks.</summary>
/// <param name="Name">The service name, unique within the network.</param>
/// <param name="VirtualAddresses">
/// The virtual IPs, at most one otherwise unused address per subnet. Leave empty for a service that is reachable only through published
/// ports.
/// </param>
/// <param name="Backends">The service's tasks across all hosts.</param>
public sealed record OverlayService(string Name, IReadOnlyList<IPAddress> VirtualAddresses, IReadOnlyList<OverlayBackend> Backends)
{
    /// <summary>Gets additional DNS names for the service. The default is empty.</summary>
    public IReadOnlyList<string> Aliases { get; init; } = [];

    /// <summary>
    /// Gets the service's group. When a DNS name matches services in several groups, tasks resolve it within their own
    /// <see cref="OverlayEndpoint.Group"/>. The default is empty, meaning no group.
    /// </summary>
    public string Group { get; init; } = "";

    /// <summary>
    /// Gets how long a client stays pinned to a task after its last connection, in whole seconds up to 1 day. The default is 0, which
    /// disables persistence.
    /// </summary>
    public TimeSpan Persistence { get; init; }

    /// <summary>
    /// Gets the ID that identifies the service across networks, up to 50 letters and digits. Required for connection counting and on-demand
    /// services.
    /// </summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string Id { get; init; } = "";

    /// <summary>Gets whether the host reports new connections to this service and stalls them while no task is available.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsOnDemand { get; init; }

    /// <summary>
    /// Gets whether an <see cref="IsOnDemand"/> service stalls new connections even though it has tasks. Existing connections are
    /// unaffected.
    /// </summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsClosed { get; init; }
}
