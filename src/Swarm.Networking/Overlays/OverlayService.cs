// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;

namespace Swarm.Networking.Overlays;

/// <summary>A service in an overlay network. Connections to its virtual addresses, on any port, go to one of its tasks.</summary>
/// <param name="Name">The name, unique in the network.</param>
/// <param name="VirtualAddresses">
/// Unused addresses of the network, at most one from each range. Empty for a service that is only reachable through published ports.
/// </param>
/// <param name="Backends">The tasks on all hosts.</param>
public sealed record OverlayService(string Name, IReadOnlyList<IPAddress> VirtualAddresses, IReadOnlyList<OverlayBackend> Backends)
{
    /// <summary>Additional DNS names. Default: none.</summary>
    public IReadOnlyList<string> Aliases { get; init; } = [];

    /// <summary>
    /// The group of the service. If services of several groups have the same name, tasks find those of their own
    /// <see cref="OverlayEndpoint.Group"/>. Default: empty, which means no group.
    /// </summary>
    public string Group { get; init; } = "";

    /// <summary>
    /// How long a client stays with the same task after its last connection, in whole seconds, up to 1 day. Default: 0, which disables
    /// persistence.
    /// </summary>
    public TimeSpan Persistence { get; init; }

    /// <summary>Identifies the service in all networks. Up to 50 letters and digits. Needed to count connections, and to let clients wait.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string Id { get; init; } = "";

    /// <summary>Whether clients wait while no task gets connections. The host reports the clients of such a service.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsOnDemand { get; init; }

    /// <summary>Whether new clients of a service with <see cref="IsOnDemand"/> wait, although it has tasks. Open connections continue.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsClosed { get; init; }
}
