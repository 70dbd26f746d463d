// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The objects that use a network.</summary>
/// <param name="Services">The names of the services.</param>
/// <param name="Tasks">The number of tasks that hold an address, excluding standalone containers.</param>
/// <param name="Containers">The attached standalone containers and their nodes.</param>
/// <param name="Addresses">The addresses in use by tasks, services, nodes and gateways.</param>
internal sealed record NetworkUsers(
    IReadOnlyList<string> Services,
    int Tasks,
    IReadOnlyList<string> Containers,
    IReadOnlySet<IPAddress> Addresses
)
{
    /// <summary>Finds everything that uses a network.</summary>
    /// <param name="run">The command invocation.</param>
    /// <returns>The services, tasks, containers and addresses on the network.</returns>
    public static async Task<NetworkUsers> ReadAsync(Invocation run, Network network)
    {
        IReadOnlyList<Service> services = await run.Client.Services.ListAsync(cancellationToken: run.Cancellation);
        Service[] users = [.. services.Where(s => Uses(s, network)).OrderBy(static s => s.Spec?.Annotations?.Name, StringComparer.Ordinal)];
        IReadOnlyList<ClusterTask> tasks =
            users.Length == 0
                ? []
                : await run.Client.Tasks.ListAsync(new() { ServiceIds = { users.Select(static s => s.Id) } }, run.Cancellation);
        IReadOnlyList<ClusterTask> containers = await run.Client.Tasks.ListAsync(new() { Runtimes = { "attachment" } }, run.Cancellation);
        IReadOnlyList<Node> nodes = await run.Client.Nodes.ListAsync(cancellationToken: run.Cancellation);
        Names names = await run.ReadNamesAsync();
        ClusterTask[] connected = [.. tasks.Where(t => IsConnected(t, network))];
        ClusterTask[] attached = [.. containers.Where(t => IsConnected(t, network))];
        IEnumerable<string> addresses = (network.Ipam?.Configs ?? [])
            .Select(static c => c.Gateway)
            .Concat(users.SelectMany(s => s.Endpoint?.VirtualIps ?? []).Where(v => v.NetworkId == network.Id).Select(static v => v.Addr))
            .Concat(
                nodes
                    .SelectMany(static n => n.Attachments)
                    .Concat(connected.Concat(attached).SelectMany(static t => t.Networks))
                    .Where(a => a.Network?.Id == network.Id)
                    .SelectMany(static a => a.Addresses)
            );
        return new NetworkUsers(
            [.. users.Select(static s => s.Spec?.Annotations?.Name ?? s.Id)],
            connected.Length,
            [.. attached.Select(t => $"{GetContainer(t)} on {names.Node(t.NodeId)}").Order(StringComparer.Ordinal)],
            addresses
                .Select(static cidr => IPAddress.TryParse(cidr.Split('/')[0], out IPAddress? address) ? address : null)
                .OfType<IPAddress>()
                .ToHashSet()
        );
    }

    /// <summary>Describes a subnet's address usage.</summary>
    /// <returns>
    /// A string such as <c>3 of 254 addresses</c>. The total is omitted for IPv6 subnets, which are effectively unlimited.
    /// </returns>
    public string CountAddresses(IPNetwork subnet)
    {
        int used = Addresses.Count(subnet.Contains);

        // Exclude the IPv4 network and broadcast addresses.
        bool isIpv4 = subnet.BaseAddress.AddressFamily == AddressFamily.InterNetwork;
        long size = isIpv4 ? Math.Max(0, (1L << (32 - subnet.PrefixLength)) - 2) : 0;
        return size > 0
            ? string.Create(CultureInfo.InvariantCulture, $"{used} of {size} addresses")
            : string.Create(CultureInfo.InvariantCulture, $"{used} addresses");
    }

    private static string GetContainer(ClusterTask task) => task.GetAttachedContainerId() is { Length: > 0 } id ? id : "unknown id";

    private static bool Uses(Service service, Network network) =>
        network.IsIngress()
            ? service.Spec?.Endpoint?.Ports.Any(static p => p.PublishMode == PortConfig.Types.PublishMode.Ingress) == true
            : service.Spec?.Task?.Networks.Any(n => n.Target == network.Id) == true;

    private static bool IsConnected(ClusterTask task, Network network) =>
        task.HoldsResources() && task.Networks.Any(a => a.Network?.Id == network.Id);
}
