// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Runtime.Internal;

/// <summary>A network that a task's container joins. If it does not exist, the container engine creates it with these settings.</summary>
/// <param name="Id">The cluster network ID.</param>
/// <param name="Name">The network name in the engine.</param>
/// <param name="Driver">The engine's network driver name.</param>
/// <param name="Subnets">The network's subnets.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ContainerNetwork(string Id, string Name, string Driver, IReadOnlyList<IPNetwork> Subnets)
{
    /// <summary>
    /// The name prefix for drivers that a node provides to its container engine. These drivers are node-local and are not advertised to the
    /// managers.
    /// </summary>
    public const string DriverPrefix = "swarm-";

    /// <summary>Gets the engine's IPAM driver name. The default is <c>default</c>.</summary>
    public string AddressDriver { get; init; } = SwarmDefaults.IpamDriver;

    /// <summary>Gets the gateways, at most one per subnet. Empty by default.</summary>
    public IReadOnlyList<IPAddress> Gateways { get; init; } = [];

    /// <summary>Gets the driver options. Empty by default.</summary>
    public IReadOnlyDictionary<string, string> Options { get; init; } = new SortedDictionary<string, string>(StringComparer.Ordinal);

    /// <summary>
    /// Gets the driver options for the container's endpoint, which override the user's attachment options. Empty by default.
    /// </summary>
    public IReadOnlyDictionary<string, string> EndpointOptions { get; init; } =
        new SortedDictionary<string, string>(StringComparer.Ordinal);

    /// <summary>Gets whether the network is isolated from other networks. The default is false.</summary>
    public bool IsInternal { get; init; }

    /// <summary>Gets whether users can attach standalone containers. The default is false.</summary>
    public bool IsAttachable { get; init; }

    /// <summary>
    /// Gets the specification of a node-local network, whose addresses the engine assigns, or null (the default) for a cluster-wide
    /// network.
    /// </summary>
    public NetworkSpec? Definition { get; init; }

    /// <summary>Gets the task's addresses on the network, at most one per subnet.</summary>
    public IReadOnlyList<IPAddress> Addresses { get; init; } = [];

    /// <summary>Gets the container's DNS servers. Empty by default.</summary>
    public IReadOnlyList<IPAddress> DnsServers { get; init; } = [];
}
