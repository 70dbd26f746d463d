// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using System.Net.NetworkInformation;

namespace Swarm.Networking.Internal;

/// <summary>The settings of a network whose published ports keep the addresses of clients. Compares its lists by their content.</summary>
/// <param name="Balancers">The link addresses of the balancers on the other hosts. Replies to clients return to them.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record KeptAddresses(IReadOnlyList<PhysicalAddress> Balancers)
{
    /// <summary>
    /// The tasks that must see the address of the balancer: their host does not return replies to other balancers, or their default route does
    /// not use this network.
    /// </summary>
    public IReadOnlyList<IPAddress> ExceptTasks { get; init; } = [];

    /// <summary>The ranges of clients whose addresses are translated, because tasks have other routes to them.</summary>
    public IReadOnlyList<IPNetwork> ExceptClients { get; init; } = [];

    /// <inheritdoc/>
    public bool Equals(KeptAddresses? other) =>
        other is not null
        && Balancers.SequenceEqual(other.Balancers)
        && ExceptTasks.SequenceEqual(other.ExceptTasks)
        && ExceptClients.SequenceEqual(other.ExceptClients);

    /// <inheritdoc/>
    public override int GetHashCode() => Balancers.Count;
}
