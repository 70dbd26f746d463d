// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Runtime.Internal;

/// <summary>A network that the container of a task joins. The container engine creates the network with these settings if it is missing.</summary>
/// <param name="Id">The id of the network object.</param>
/// <param name="Name">The name of the network in the engine.</param>
/// <param name="Driver">The name of the network driver in the engine.</param>
/// <param name="Subnets">The address ranges.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ContainerNetwork(string Id, string Name, string Driver, IReadOnlyList<IPNetwork> Subnets)
{
    /// <summary>
    /// The first part of the names of drivers that nodes provide for their container engine. Such a driver works only on its own node, so
    /// nodes do not report it to the managers.
    /// </summary>
    public const string DriverPrefix = "swarm-";

    /// <summary>The name of the address driver in the engine. Default: <c>default</c>.</summary>
    public string AddressDriver { get; init; } = SwarmDefaults.IpamDriver;

    /// <summary>The gateways, at most one for each range. Default: none.</summary>
    public IReadOnlyList<IPAddress> Gateways { get; init; } = [];

    /// <summary>The options of the driver. Default: none.</summary>
    public IReadOnlyDictionary<string, string> Options { get; init; } = new SortedDictionary<string, string>(StringComparer.Ordinal);

    /// <summary>
    /// The options of the container's endpoint in the network. The engine passes them to the driver. They have priority over the options
    /// that users set for the attachment. Default: none.
    /// </summary>
    public IReadOnlyDictionary<string, string> EndpointOptions { get; init; } =
        new SortedDictionary<string, string>(StringComparer.Ordinal);

    /// <summary>Whether the network has no connection to other networks. Default: false.</summary>
    public bool IsInternal { get; init; }

    /// <summary>Whether users can attach their own containers. Default: false.</summary>
    public bool IsAttachable { get; init; }

    /// <summary>
    /// The definition of a network that exists on each node separately. The engine then selects the addresses. Default: null, which means that
    /// the network connects the tasks of all nodes.
    /// </summary>
    public NetworkSpec? Definition { get; init; }

    /// <summary>The addresses of the task in the network, at most one for each range.</summary>
    public IReadOnlyList<IPAddress> Addresses { get; init; } = [];

    /// <summary>The DNS servers for the container. Default: none.</summary>
    public IReadOnlyList<IPAddress> DnsServers { get; init; } = [];
}
