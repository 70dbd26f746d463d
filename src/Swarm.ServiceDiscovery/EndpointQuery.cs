// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.ServiceDiscovery;

/// <summary>Selects a service and one of its ports. Immutable.</summary>
/// <param name="Service">The name of the service. Upper and lower case are equal.</param>
/// <param name="Port">
/// The name of a port, its number inside the task, or its published number. Default: null, which selects a port by <see cref="Schemes"/>,
/// or else the first port of the service.
/// </param>
public sealed record EndpointQuery(string Service, string? Port = null)
{
    /// <summary>
    /// Gets the URI schemes that the caller supports, the best first. A port with the name of a scheme is preferred. For <c>https</c>, this
    /// is also port 443. Only used without a <see cref="Port"/>. Default: none.
    /// </summary>
    public IReadOnlyList<string> Schemes { get; init; } = [];

    /// <summary>Gets whether a port on the node of a task has priority over the routing mesh, because the caller must select the task.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool PrefersTasks { get; init; }
}
