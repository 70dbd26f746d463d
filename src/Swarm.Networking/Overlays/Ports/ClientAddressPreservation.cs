// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using System.Net.NetworkInformation;

namespace Swarm.Networking.Internal;

/// <summary>Settings for preserving client addresses on a network's published ports. Equality compares the lists by content.</summary>
/// <param name="Balancers">The MAC addresses of the remote load balancers through which replies return to clients.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ClientAddressPreservation(IReadOnlyList<PhysicalAddress> Balancers)
{
    /// <summary>
    /// Gets the tasks that still require SNAT, because their host cannot return replies to remote load balancers or their default route
    /// uses another network.
    /// </summary>
    public IReadOnlyList<IPAddress> ExceptTasks { get; init; } = [];

    /// <summary>Gets the client ranges that still require SNAT, because tasks would reply to them over a different route.</summary>
    public IReadOnlyList<IPNetwork> ExceptClients { get; init; } = [];

    /// <inheritdoc/>
    public bool Equals(ClientAddressPreservation? other) =>
        other is not null
        && Balancers.SequenceEqual(other.Balancers)
        && ExceptTasks.SequenceEqual(other.ExceptTasks)
        && ExceptClients.SequenceEqual(other.ExceptClients);

    /// <inheritdoc/>
    public override int GetHashCode() => Balancers.Count;
}
