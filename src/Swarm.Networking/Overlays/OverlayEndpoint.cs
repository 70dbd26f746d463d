// SPDX-License-Identifier: Apache-2.0
using System.Collections.ObjectModel;
using System.Net;
using System.Net.NetworkInformation;
using System.Text.Json.Serialization;
using Swarm.Networking.Internal;

namespace Swarm.Networking.Overlays;

/// <summary>Connects a task on this host to a network.</summary>
/// <param name="Name">The task name, unique among the network's endpoints on this host.</param>
/// <param name="Namespace">
/// The task's network namespace, as an <c>ip netns</c> name or a path such as <c>/proc/4711/ns/net</c>. May be empty if
/// <see cref="IsExternal"/> is true.
/// </param>
/// <param name="Addresses">The task's addresses: at least one, and at most one per subnet.</param>
public sealed record OverlayEndpoint(string Name, string Namespace, IReadOnlyList<IPAddress> Addresses)
{
    /// <summary>
    /// Gets the interface name in the task's namespace. The default is <c>eth0</c>. If <see cref="IsExternal"/> is true, this is the name
    /// in the host namespace instead, where it must be unique.
    /// </summary>
    public string Interface { get; init; } = "eth0";

    /// <summary>
    /// Gets whether this network provides the task's default route. Requires <see cref="OverlayNetwork.HasUplink"/>. The default is false.
    /// </summary>
    public bool IsDefaultRoute { get; init; }

    /// <summary>
    /// Gets whether the task is isolated from external networks. It can accept connections on published ports, but cannot initiate any
    /// through the host or on its default-route network, and its DNS queries are not forwarded. Combining this with
    /// <see cref="IsDefaultRoute"/> requires nftables; without it, the task is left disconnected and a failure is reported. The default is
    /// false.
    /// </summary>
    public bool IsInternal { get; init; }

    /// <summary>
    /// Gets whether an external runtime, such as a container engine, attaches the task. The interface is created in the host namespace, and
    /// the runtime moves it into the task's namespace, brings it up, and configures its addresses and routes. The runtime must not change
    /// the <see cref="LinkAddress"/>. The default is false.
    /// </summary>
    /// <remarks>
    /// Set <see cref="Namespace"/> as soon as the runtime has created it, so that the virtual IPs for
    /// <see cref="OverlayNetwork.IsDirectReturn"/> can be added there. Without <see cref="HasDnsServer"/>, the task can use the load
    /// balancer addresses as DNS servers (see <see cref="HostNetworkingOptions.Dns"/>). These resolve names on every network that has an
    /// external endpoint with the same <see cref="Name"/>.
    /// </remarks>
    public bool IsExternal { get; init; }

    /// <summary>
    /// Gets whether to intercept queries to the external runtime's DNS server at 127.0.0.11, answering those for the task's networks and
    /// passing on the rest. Requires <see cref="Namespace"/> and <see cref="HostNetworkingOptions.Dns"/>. The default is false.
    /// </summary>
    public bool HasDnsServer { get; init; }

    /// <summary>
    /// Gets names that only this task can resolve, each mapped to another name on this network. They take precedence over the network's
    /// names. An alias is ignored if it is not a valid DNS name, or while its target does not exist. The default is empty.
    /// </summary>
    public IReadOnlyDictionary<string, string> DnsAliases { get; init; } = ReadOnlyDictionary<string, string>.Empty;

    /// <summary>
    /// Gets whether <see cref="DnsAliases"/> is not known yet. Until it is, the task's UDP queries for unknown names wait for up to two
    /// seconds. The default is false.
    /// </summary>
    public bool AreDnsAliasesPending { get; init; }

    /// <summary>
    /// Gets the <see cref="OverlayService.Group"/> whose services take precedence in the task's DNS lookups. The default is empty, meaning
    /// no group.
    /// </summary>
    public string Group { get; init; } = "";

    /// <summary>Gets the task's MAC address, which is derived from its IP addresses so that every host can compute it.</summary>
    [JsonIgnore]
    public PhysicalAddress LinkAddress => Addresses.Count > 0 ? OverlayPlan.LinkAddressOf(Addresses) : PhysicalAddress.None;
}
