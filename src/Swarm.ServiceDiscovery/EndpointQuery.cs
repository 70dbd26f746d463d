// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.ServiceDiscovery;

/// <summary>An immutable query that identifies a service and one of its ports.</summary>
/// <param name="Service">The case-insensitive service name.</param>
/// <param name="Port">
/// A port name, target port number or published port number. If null (the default), the port is chosen by <see cref="Schemes"/>, falling
/// back to the service's first port.
/// </param>
public sealed record EndpointQuery(string Service, string? Port = null)
{
    /// <summary>
    /// Gets the URI schemes that the caller supports, in order of preference. If <see cref="Port"/> is not set, a port named after a scheme
    /// is preferred, as is port 443 for <c>https</c>. Empty by default.
    /// </summary>
    public IReadOnlyList<string> Schemes { get; init; } = [];

    /// <summary>
    /// Gets whether to prefer a task's host port over the routing mesh, for callers that need to pick the task themselves.
    /// </summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool PreferTasks { get; init; }

    /// <summary>Gets whether the caller is a gateway, which can also reach ports on a node's loopback interface.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsGateway { get; init; }
}
