// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Agent.Networking;

/// <summary>Connects a container to a network. The container engine moves the link into the container.</summary>
/// <param name="Id">The id of the endpoint in the engine.</param>
/// <param name="NetworkId">The id of the network object.</param>
/// <param name="Owner">
/// The id of the task, or the id of the container if it has no task. Endpoints with the same value find the names of all their networks.
/// </param>
/// <param name="Addresses">The addresses in the network, at most one for each range.</param>
/// <param name="Link">
/// The name of the link in the namespace of the host, up to 15 characters. It must be unique on the host, and must not change while the
/// endpoint exists.
/// </param>
internal sealed record ContainerEndpoint(string Id, string NetworkId, string Owner, IReadOnlyList<IPAddress> Addresses, string Link)
{
    /// <summary>Whether the task may reach only its own networks. This still holds after the managers forget the task.</summary>
    public bool IsInternal { get; init; }

    /// <summary>
    /// The file of the container's network namespace, as soon as the engine has created it. Networks with direct return need it. Default:
    /// empty.
    /// </summary>
    public string Namespace { get; init; } = "";

    /// <summary>
    /// Whether the container finds the names of its networks in front of the DNS server of its engine. Needs the <see cref="Namespace"/>.
    /// Default: false.
    /// </summary>
    public bool HasDnsServer { get; init; }

    /// <summary>
    /// The DNS servers of a container that cannot use the DNS server of the network directly. The container has routes to them through the
    /// balancer, which handles its queries. Default: none.
    /// </summary>
    public IReadOnlyList<IPAddress> DnsServers { get; init; } = [];
}
