// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Microsoft.Extensions.Primitives;

namespace Swarm.ServiceDiscovery;

/// <summary>An immutable snapshot of a service's endpoints.</summary>
/// <param name="Endpoints">The endpoints, ordered by ID.</param>
/// <param name="ChangeToken">A token that fires once when the endpoints may have changed and should be resolved again.</param>
/// <remarks>
/// A caller that shares a cluster network with the tasks gets their own addresses. Any other caller gets each task's node for a host port,
/// or every node for a port that is published on all nodes.
/// </remarks>
public sealed record SwarmEndpointList(IReadOnlyList<SwarmEndpoint> Endpoints, IChangeToken ChangeToken)
{
    /// <summary>Gets whether the endpoints are node load balancers rather than individual tasks.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsBalanced { get; init; }
}
