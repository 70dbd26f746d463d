// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Networking.Dns;
using Swarm.Networking.Overlays;

namespace Swarm.Networking.Agent.Mapping;

/// <summary>Everything that the managers and the node know about one network. Not thread-safe.</summary>
/// <param name="definition">The network, as the managers sent it.</param>
internal sealed class NetworkInput(NodeNetwork definition)
{
    private const int MaxNameLength = 200;

    public Network Network => definition.Network;

    public string Id => definition.Network.Id;

    public string Name => definition.Network.Spec?.Annotations?.Name is { Length: > 0 } name ? name : Id;

    public bool IsIngress { get; } = definition.Network.IsIngress();

    /// <summary>Whether the tasks of the network have no access to the outside.</summary>
    public bool IsInternal => definition.Network.Spec is { Internal: true };

    /// <summary>The addresses of this node's balancer.</summary>
    public IReadOnlyList<IPAddress> Balancer { get; } = Parse(definition.BalancerAddresses);

    /// <summary>The tasks on all nodes, ordered by id.</summary>
    public List<(NetworkTask Task, NetworkAddresses At)> Tasks { get; } = [];

    /// <summary>The services, ordered by id.</summary>
    public List<(NetworkService Service, NetworkAddresses At)> Services { get; } = [];

    /// <summary>The balancers of other nodes, ordered by the id of the node.</summary>
    public List<(NetworkHost Host, NetworkAddresses At)> OtherBalancers { get; } = [];

    /// <summary>The tasks and containers that this node must connect.</summary>
    public List<OverlayEndpoint> Endpoints { get; } = [];

    /// <summary>The DNS servers whose queries the balancer handles for some containers.</summary>
    public HashSet<IPAddress> CapturedDnsServers { get; } = [];

    /// <summary>The tasks with ports that only this node publishes, and that lead through this network.</summary>
    public List<LocalTask> TasksWithPorts { get; } = [];

    /// <summary>
    /// Whether the node must have the network now. Otherwise a node would have the network for published ports also while nothing is
    /// published.
    /// </summary>
    public bool IsNeeded => Endpoints.Count > 0 || (IsIngress && Services.Exists(static s => s.Service.Ports.Count > 0));

    /// <summary>Gets the ranges in which this node's balancer has an address: at most one for IPv4 and one for IPv6.</summary>
    public IPNetwork[] GetSubnets() =>
        [.. definition.Network.GetSubnets().Where(s => Balancer.Any(s.Contains)).DistinctBy(static s => s.BaseAddress.AddressFamily)];

    /// <summary>Checks whether a text can be the name of a service or task, also after <c>tasks.</c>.</summary>
    public static bool IsDnsName(string text) => text.Length is > 0 and <= MaxNameLength && text != "." && DnsName.IsValid(text);

    /// <summary>Parses addresses as in network attachments. Ignores invalid texts.</summary>
    public static IReadOnlyList<IPAddress> Parse(IEnumerable<string> addresses) =>
        [.. addresses.Select(NetworkObjects.ParseAddress).OfType<IPAddress>()];
}
