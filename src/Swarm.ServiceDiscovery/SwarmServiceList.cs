// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Primitives;
using Swarm.Api.Objects;

namespace Swarm.ServiceDiscovery;

/// <summary>An immutable snapshot of the cluster's services.</summary>
/// <param name="Services">The services, ordered by ID. Do not modify them.</param>
/// <param name="ChangeToken">
/// A token that fires once when a service is created or removed or its labels change, indicating that the list should be refreshed.
/// </param>
public sealed record SwarmServiceList(IReadOnlyList<Service> Services, IChangeToken ChangeToken);
