// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Microsoft.Extensions.Primitives;

namespace Swarm.ServiceDiscovery;

/// <summary>The endpoints of a service at one time. Immutable.</summary>
/// <param name="Endpoints">The endpoints, ordered by id.</param>
/// <param name="ChangeToken">Reports once that the endpoints may have changed. Then find them again.</param>
public sealed record SwarmEndpointList(IReadOnlyList<SwarmEndpoint> Endpoints, IChangeToken ChangeToken)
{
    /// <summary>Gets whether the endpoints are balancers of nodes, and not tasks.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsBalanced { get; init; }
}
