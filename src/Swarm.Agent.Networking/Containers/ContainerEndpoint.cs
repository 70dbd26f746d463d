// SPDX-License-Identifier: Apache-2.0
using System.Collections.ObjectModel;
using System.Net;

namespace Swarm.Agent.Networking;

/// <summary>Connects a container to a network. The container engine moves the link into the container.</summary>
/// <param name="Id">The engine's ID for the endpoint.</param>
/// <param name="NetworkId">The cluster network ID.</param>
/// <param name="Owner">
/// The task ID, or the container ID if there is no task. Endpoints with the same owner can resolve names on each other's networks.
/// </param>
/// <param name="Addresses">The addresses on the network, at most one per subnet.</param>
/// <param name="Link">
/// The link name in the host namespace, up to 15 characters. It must be unique on the host and stable for the endpoint's lifetime.
/// </param>
internal sealed record ContainerEndpoint(string Id, string NetworkId, string Owner, IReadOnlyList<IPAddress> Addresses, string Link)
{
    /// <summary>Whether the task may reach only its own networks. This still holds after the managers forget the task.</summary>
    public bool IsInternal { get; init; }

    /// <summary>
    /// The path of the container's network namespace, or empty until the engine has created it. Required for direct server return and for a
    /// DNS server in front of the engine's.
    /// </summary>
    public string Namespace { get; init; } = "";

    /// <summary>
    /// Whether a DNS server in front of the engine's resolves cluster names for the container. Requires <see cref="Namespace"/>. The
    /// default is false.
    /// </summary>
    public bool HasDnsServer { get; init; }

    /// <summary>The container's <c>--link</c> aliases, each mapped to a name on the network. Empty by default.</summary>
    public IReadOnlyDictionary<string, string> DnsAliases { get; init; } = ReadOnlyDictionary<string, string>.Empty;

    /// <summary>Whether the executor has yet to read <see cref="DnsAliases"/> from the engine. The default is false.</summary>
    public bool AreDnsAliasesPending { get; init; }

    /// <summary>
    /// The DNS servers of a container that cannot use the network's DNS server directly. Queries to them are routed to the load balancer,
    /// which handles them. Empty by default.
    /// </summary>
    public IReadOnlyList<IPAddress> DnsServers { get; init; } = [];
}
