// SPDX-License-Identifier: Apache-2.0
#nullable disable warnings // The client's models have no nullable annotations, but almost all fields can be null.
using System.Net.Sockets;
using Docker.DotNet.Models;
using Swarm.Api.Objects;
using Swarm.Runtime.Docker.Networks;
using Swarm.Runtime.Internal;
using NetworkAttachment = Swarm.Api.Objects.NetworkAttachment;

namespace Swarm.Runtime.Docker.Containers;

/// <summary>Pure functions that convert a task's networks to engine requests.</summary>
internal static class ContainerNetworks
{
    // The engine uses only the first few DNS servers, so leave room for those in the spec.
    private const int MaxDnsServers = 2;

    /// <summary>Gets the networks that a task's container joins, in join order.</summary>
    /// <param name="cluster">The cluster networks, with their names in the engine.</param>
    public static IReadOnlyList<ContainerJoin> Of(ClusterTask task, IReadOnlyList<ContainerNetwork> cluster) =>
        [
            .. cluster.Select(network => new ContainerJoin(network.Name, Endpoint(task, network))),
            .. task
                .Networks.Where(static a => a.Network?.Spec is not null && LocalNetworks.IsPredefined(a.Network))
                .Select(static a => new ContainerJoin(a.Network.Spec.Annotations.Name, Endpoint: null)),
        ];

    /// <summary>Adds the first network and the DNS servers to a container creation request.</summary>
    public static void Put(IReadOnlyList<ContainerJoin> joins, IReadOnlyList<ContainerNetwork> cluster, CreateContainerParameters create)
    {
        if (joins.Count == 0)
        {
            return;
        }

        create.HostConfig.NetworkMode = joins[0].Network;
        if (joins[0].Endpoint is { } endpoint)
        {
            create.NetworkingConfig = new NetworkingConfig
            {
                EndpointsConfig = new Dictionary<string, EndpointSettings>(StringComparer.Ordinal) { [joins[0].Network] = endpoint },
            };
        }

        // Cluster DNS servers go first, because other servers would answer NXDOMAIN for service names.
        List<string> servers =
        [
            .. cluster
                .SelectMany(static n => n.DnsServers)
                .Select(static a => a.ToString())
                .Distinct(StringComparer.Ordinal)
                .Take(MaxDnsServers),
        ];
        if (servers.Count > 0)
        {
            create.HostConfig.DNS = [.. servers, .. create.HostConfig.DNS ?? []];
        }
    }

    private static EndpointSettings Endpoint(ClusterTask task, ContainerNetwork network)
    {
        NetworkAttachment attachment = task.Networks.FirstOrDefault(a => a.Network?.Id == network.Id);
        var options = new SortedDictionary<string, string>(attachment?.DriverAttachmentOpts ?? [], StringComparer.Ordinal);
        foreach ((string name, string value) in network.EndpointOptions)
        {
            options[name] = value;
        }

        return new EndpointSettings
        {
            DriverOpts = options.Count > 0 ? options : null,

            // The engine resolves aliases only for local containers, so networks that span nodes rely on cluster DNS instead.
            Aliases = network.Definition is null ? null : [.. GetNames(task, attachment)],
            IPAMConfig = new EndpointIPAMConfig
            {
                IPv4Address = AddressOf(network, AddressFamily.InterNetwork),
                IPv6Address = AddressOf(network, AddressFamily.InterNetworkV6),
            },
        };
    }

    private static IEnumerable<string> GetNames(ClusterTask task, NetworkAttachment attachment) =>
        (attachment?.Aliases ?? [])
            .Append(task.ServiceAnnotations?.Name ?? "")
            .Where(static n => n.Length > 0)
            .Distinct(StringComparer.Ordinal);

    private static string AddressOf(ContainerNetwork network, AddressFamily family) =>
        network.Addresses.FirstOrDefault(a => a.AddressFamily == family)?.ToString() ?? "";
}

/// <summary>A network that a container joins.</summary>
/// <param name="Network">The name of the network in the engine.</param>
/// <param name="Endpoint">The container's endpoint settings, or null for a predefined network.</param>
internal sealed record ContainerJoin(string Network, EndpointSettings? Endpoint);
