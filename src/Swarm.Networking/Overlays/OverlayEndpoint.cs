// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.NetworkInformation;
using System.Text.Json.Serialization;
using Swarm.Networking.Internal;

namespace Swarm.Networking.Overlays;

/// <summary>Connects a task on this host to a network.</summary>
/// <param name="Name">The name of the task, unique in this network on this host.</param>
/// <param name="Namespace">
/// The network namespace of the task: a name as in <c>ip netns</c>, or a file such as <c>/proc/4711/ns/net</c>. It can be empty if
/// <see cref="IsExternal"/> is true.
/// </param>
/// <param name="Addresses">The addresses of the task: at most one from each range of the network, at least one in total.</param>
public sealed record OverlayEndpoint(string Name, string Namespace, IReadOnlyList<IPAddress> Addresses)
{
    /// <summary>
    /// The name of the link in the namespace of the task. Default: <c>eth0</c>. If <see cref="IsExternal"/> is true, this is the name of
    /// the link in the namespace of the host, and must be unique there.
    /// </summary>
    public string Interface { get; init; } = "eth0";

    /// <summary>
    /// Whether the task uses this network for all destinations outside its networks. Needs <see cref="OverlayNetwork.HasUplink"/>. Default:
    /// false.
    /// </summary>
    public bool IsDefaultRoute { get; init; }

    /// <summary>
    /// Whether the task is cut off from the outside. It can answer connections to published ports, but cannot open any through the host or
    /// on the network that has its default route, and its DNS queries are not forwarded. Together with <see cref="IsDefaultRoute"/>,
    /// it requires nftables; otherwise the task is not connected, and the report has a failure. Default: false.
    /// </summary>
    public bool IsInternal { get; init; }

    /// <summary>
    /// Whether another program connects the task, for example a container engine. The link is then created in the namespace of the host.
    /// The other program moves it into the namespace of the task, enables it, and sets its addresses and routes. It must not change the
    /// <see cref="LinkAddress"/>. Default: false.
    /// </summary>
    /// <remarks>
    /// If the <see cref="Namespace"/> is known, the virtual addresses for <see cref="OverlayNetwork.IsDirectReturn"/> are added there. Set
    /// it as soon as the other program has created the namespace. Without <see cref="HasDnsServer"/>, such a task can use the addresses of the
    /// balancer as DNS servers (<see cref="HostNetworkingOptions.Dns"/>). There it finds the names of all networks in which an external
    /// endpoint has its <see cref="Name"/>.
    /// </remarks>
    public bool IsExternal { get; init; }

    /// <summary>
    /// Whether an external task also finds the names of its networks at 127.0.0.11, where the other program has its own DNS server. All other
    /// queries continue to that server. Needs the <see cref="Namespace"/> and <see cref="HostNetworkingOptions.Dns"/>. Default: false.
    /// </summary>
    public bool HasDnsServer { get; init; }

    /// <summary>The group whose services the task finds first: see <see cref="OverlayService.Group"/>. Default: empty, which means no group.</summary>
    public string Group { get; init; } = "";

    /// <summary>The link address (MAC address) of the task. It follows from the addresses, because all hosts must know it.</summary>
    [JsonIgnore]
    public PhysicalAddress LinkAddress => Addresses.Count > 0 ? OverlayPlan.LinkAddressOf(Addresses) : PhysicalAddress.None;
}
