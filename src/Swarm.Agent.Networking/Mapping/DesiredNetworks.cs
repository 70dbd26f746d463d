// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Networking.Internal;
using Swarm.Networking.Overlays;

namespace Swarm.Agent.Networking;

/// <summary>
/// Computes this node's desired state from the cluster's network state, independently of the order in which changes arrived. Unchanged
/// network and service instances are reused so that <see cref="HostNetworking"/> can skip them. Performs no I/O and is not thread-safe.
/// </summary>
internal sealed class DesiredNetworks
{
    private readonly Dictionary<string, string> _omitted = new(StringComparer.Ordinal);
    private HostNetworks? _last;

    /// <summary>Whether the last desired state included any networks.</summary>
    public bool HasNetworks => _last is { Networks.Count: > 0 };

    /// <summary>A one-line explanation for each part that could not be applied.</summary>
    public IReadOnlyList<string> Problems { get; private set; } = [];

    /// <summary>Gets the reason this node cannot connect tasks to a network, or null if there is no known problem.</summary>
    public string? FindProblem(string networkId) => _omitted.GetValueOrDefault(networkId);

    /// <summary>Creates the desired state.</summary>
    /// <param name="content">The cluster's network state.</param>
    /// <param name="settings">The node settings.</param>
    /// <param name="tasks">The local tasks that have dedicated namespaces.</param>
    /// <param name="containers">The local container endpoints.</param>
    /// <returns>The desired state, which is the same instance as before if nothing changed.</returns>
    public HostNetworks Create(
        NetworkContent content,
        NodeSettings settings,
        IEnumerable<LocalTask> tasks,
        IEnumerable<ContainerEndpoint> containers
    )
    {
        var unreachable = new List<string>();
        Dictionary<string, IPAddress> hosts = GetHosts(content, settings, unreachable);
        SortedDictionary<string, NetworkMapping> inputs = GetInputs(content, settings, hosts);
        AddTasks(inputs, tasks);
        AddContainers(inputs, containers);
        var problems = new List<string>();
        List<OverlayNetwork> networks = CreateNetworks(inputs.Values.Where(static i => i.IsNeeded), settings, problems);

        // Without networks, nodes do not need to reach each other.
        Problems = networks.Count > 0 ? [.. unreachable, .. problems] : problems;
        _last = UnchangedParts.Reuse(
            _last,
            new HostNetworks(settings.Address, networks)
            {
                Owner = settings.Owner,
                TunnelPort = settings.TunnelPort,
                Keys = settings.Keys,
                Uplinks = settings.Uplinks,
                DnsServers = settings.DnsServers,
            }
        );
        return _last;
    }

    // Skips networks and ports whose VXLAN ID or port number is already taken.
    private List<OverlayNetwork> CreateNetworks(IEnumerable<NetworkMapping> inputs, NodeSettings settings, List<string> problems)
    {
        _omitted.Clear();
        var networks = new List<OverlayNetwork>();
        var ports = new PublishedPortMapping(problems);
        HashSet<uint> numbers = [],
            uplinks = [];
        foreach (NetworkMapping input in inputs)
        {
            if (FindProblem(input, settings, numbers) is { } problem)
            {
                problems.Add($"this node cannot connect tasks to network {input.Name}: {problem}.");
                _omitted[input.Network.Id] = problems[^1];
                continue;
            }

            OverlayNetwork network = input.Create();
            OverlayNetwork published = network with { Ports = ports.GetPorts(input, network) };
            if (!published.IsLinkedToHost || uplinks.Add(network.GetUplinkSlot(settings.Uplinks)))
            {
                networks.Add(published);
                continue;
            }

            problems.Add(
                $"tasks on network {input.Name} have no external connectivity, and its ports are not published: the uplink range "
                    + $"{settings.Uplinks} is too small. Use a larger range in NodeNetworksOptions.Uplinks."
            );
            networks.Add(
                network with
                {
                    HasUplink = false,
                    Endpoints = [.. network.Endpoints.Select(static e => e with { IsDefaultRoute = false })],
                }
            );
        }

        return networks;
    }

    private static string? FindProblem(NetworkMapping input, NodeSettings settings, HashSet<uint> numbers) =>
        input.Network.GetVxlanId() switch
        {
            0 => "the managers have not assigned it a VXLAN ID",
            _ when input.Network.GetOption(NetworkObjects.EncryptedOption) is not null && settings.Keys.Count == 0 =>
                "it is encrypted, but the managers have not sent keys for it",
            var number => numbers.Add(number) ? null : $"another network already uses VXLAN ID {number}",
        };

    private static Dictionary<string, IPAddress> GetHosts(NetworkContent content, NodeSettings settings, List<string> problems)
    {
        var hosts = new Dictionary<string, IPAddress>(StringComparer.Ordinal);
        foreach (NetworkHost host in content.AllHosts.Where(h => h.Id != settings.NodeId))
        {
            if (
                !IPAddress.TryParse(host.Address, out IPAddress? address)
                || address.AddressFamily != settings.Address.AddressFamily
                || (IPAddress.IsLoopback(address) && !IPAddress.IsLoopback(settings.Address))
            )
            {
                problems.Add(
                    $"tasks on node {host.Id} are unreachable from this node: its data path address is {host.Address}, but this node's is "
                        + $"{settings.Address}. Set the addresses with --data-path-addr."
                );
            }
            else if (!address.Equals(settings.Address))
            {
                hosts.Add(host.Id, address);
            }
        }

        return hosts;
    }

    private static SortedDictionary<string, NetworkMapping> GetInputs(
        NetworkContent content,
        NodeSettings settings,
        Dictionary<string, IPAddress> hosts
    )
    {
        var inputs = new SortedDictionary<string, NetworkMapping>(StringComparer.Ordinal);
        foreach (NodeNetwork network in content.Networks.Where(static n => n.Network.GetDriver() == NetworkObjects.Overlay))
        {
            var input = new NetworkMapping(network, settings, hosts);
            if (input.Subnets.Length > 0)
            {
                inputs.Add(input.Id, input);
            }
        }

        AddItems(inputs, content.AllTasks, static t => t.Networks, static (input, task, at) => input.Tasks.Add((task, at)));
        AddItems(
            inputs,
            content.Services,
            static s => s.VirtualAddresses,
            static (input, service, at) => input.Services.Add((service, at))
        );
        AddItems(
            inputs,
            content.AllHosts.Where(h => h.Id != settings.NodeId),
            static h => h.Balancers,
            static (input, host, at) => input.OtherBalancers.Add((host, at))
        );
        return inputs;
    }

    private static void AddItems<T>(
        SortedDictionary<string, NetworkMapping> inputs,
        IEnumerable<T> items,
        Func<T, IEnumerable<NetworkAddresses>> getNetworks,
        Action<NetworkMapping, T, NetworkAddresses> add
    )
    {
        foreach (T item in items)
        {
            foreach (NetworkAddresses at in getNetworks(item))
            {
                if (inputs.TryGetValue(at.NetworkId, out NetworkMapping? input))
                {
                    add(input, item, at);
                }
            }
        }
    }

    private static void AddContainers(SortedDictionary<string, NetworkMapping> inputs, IEnumerable<ContainerEndpoint> containers)
    {
        // These links share the host namespace, so their names must be unique.
        foreach (ContainerEndpoint container in containers.OrderBy(static c => c.Id, StringComparer.Ordinal).DistinctBy(static c => c.Link))
        {
            if (inputs.TryGetValue(container.NetworkId, out NetworkMapping? input))
            {
                input.Endpoints.Add(
                    new OverlayEndpoint(container.Owner, container.Namespace, container.Addresses)
                    {
                        Interface = container.Link,
                        IsExternal = true,
                        IsInternal = container.IsInternal,
                        HasDnsServer = container.HasDnsServer,
                        DnsAliases = container.DnsAliases,
                        AreDnsAliasesPending = container.AreDnsAliasesPending,
                        IsDefaultRoute = input is { IsIngress: true, IsInternal: false },
                    }
                );
                input.CapturedDnsServers.UnionWith(container.DnsServers);
            }
        }
    }

    private static void AddTasks(SortedDictionary<string, NetworkMapping> inputs, IEnumerable<LocalTask> tasks)
    {
        foreach (LocalTask task in tasks.OrderBy(static t => t.Id, StringComparer.Ordinal))
        {
            // Prefer the ingress network for the default route, because replies to clients must leave through it.
            NetworkMapping[] known = [.. task.Networks.Select(n => inputs.GetValueOrDefault(n.Id)).OfType<NetworkMapping>()];
            NetworkMapping? outside = known.Where(static n => !n.IsInternal).OrderByDescending(static n => n.IsIngress).FirstOrDefault();
            for (int i = 0; i < task.Networks.Count; i++)
            {
                if (inputs.TryGetValue(task.Networks[i].Id, out NetworkMapping? input))
                {
                    input.Endpoints.Add(
                        new OverlayEndpoint(task.Id, task.Namespace, task.Networks[i].Addresses)
                        {
                            Interface = LocalTask.GetInterface(i),
                            IsDefaultRoute = input == outside,
                            IsInternal = task.IsInternal,
                        }
                    );
                }
            }

            if (task.Ports.Count > 0)
            {
                (outside ?? known.FirstOrDefault())?.TasksWithPorts.Add(task);
            }
        }
    }
}
