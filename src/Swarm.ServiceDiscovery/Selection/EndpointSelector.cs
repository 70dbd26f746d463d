// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.ServiceDiscovery.Selection;

/// <summary>
/// Finds the addresses at which the caller can reach a service's tasks. For each task, the first matching rule applies:
/// <list type="number">
/// <item>If the caller shares a cluster network with the task, use the task's address on that network.</item>
/// <item>If the port is open on the task's node, use that node's address. Only gateways get ports on its loopback interface.</item>
/// <item>If the port is published on all nodes, use every node's address.</item>
/// </list>
/// The result depends only on the inputs.
/// </summary>
/// <param name="nodes">All nodes, keyed by ID.</param>
/// <param name="isShared">Determines whether the caller can reach addresses on a network.</param>
internal sealed class EndpointSelector(
    Service service,
    IReadOnlyDictionary<string, Node> nodes,
    Func<Network, bool> isShared,
    EndpointQuery query
)
{
    private readonly SortedDictionary<string, SwarmEndpoint> _found = new(StringComparer.Ordinal);
    private PortConfig? _publishedEverywhere;

    /// <summary>Selects the endpoints.</summary>
    /// <returns>
    /// The endpoints, ordered by ID. Draining tasks are included only if no ready task is reachable. The last resort is tasks on DOWN nodes
    /// (often only the agent has stopped) and in-process tasks whose host appears to have exited.
    /// </returns>
    public IReadOnlyList<SwarmEndpoint> Select(IReadOnlyCollection<ClusterTask> tasks)
    {
        Add(tasks, static (standing, isLost) => standing == TaskReadiness.Ready && !isLost);
        if (_found.Count == 0)
        {
            Add(tasks, static (standing, isLost) => standing == TaskReadiness.Draining && !isLost);
        }

        if (_found.Count == 0)
        {
            Add(tasks, static (standing, isLost) => standing != TaskReadiness.None && isLost);
        }

        return [.. _found.Values];
    }

    private void Add(IEnumerable<ClusterTask> tasks, Func<TaskReadiness, bool, bool> isUsed)
    {
        foreach (ClusterTask task in tasks)
        {
            if (nodes.TryGetValue(task.NodeId, out Node? node) && isUsed(EndpointEligibility.GetReadiness(task), node.HasLost(task)))
            {
                Add(task, node);
            }
        }
    }

    private void Add(ClusterTask task, Node node)
    {
        List<PortConfig> ports = PortSelection.GetPorts(service, task);
        if (FindSharedAddress(task) is { } address)
        {
            PortConfig? inside = PortSelection.Select(ports, query);
            uint? number = inside?.TargetPort;
            if (number is null)
            {
                number = query.Port is null ? 0 : PortSelection.GetNumber(query);
            }

            if (number is { } port)
            {
                Add(task.Id, address.ToString(), port, inside);
            }

            return;
        }

        if (PublishedService.FindLoopbackPort(task) is { } hidden)
        {
            if (query.IsGateway)
            {
                bool isHttps = ports.Exists(p => p.TargetPort == hidden.TargetPort && PortSelection.IsHttps(p));
                _found[task.Id] = new SwarmEndpoint(task.Id, node.GetAdvertisedAddress(), (int)hidden.PublishedPort, isHttps)
                {
                    TunnelPort = (int)hidden.TargetPort,
                    IsLoopbackOnly = true,
                    NodeId = node.Id,
                    NodeAddress = ReportedAddress.FindDirect(node),
                };
                return;
            }

            ports.RemoveAll(p => p.PublishMode == hidden.PublishMode && p.PublishedPort == hidden.PublishedPort);
        }

        if (PortSelection.Select([.. ports.Where(static p => p.PublishedPort != 0)], query) is not { } published)
        {
            // Most applications don't report their port. A process with no networks listens on its node's address.
            if (
                ports.Count == 0
                && task.Networks.Count == 0
                && task.Spec?.Generic?.Kind == RuntimeNames.Process
                && PortSelection.GetNumber(query) is { } requested
            )
            {
                Add(task.Id, node.GetAdvertisedAddress(), requested, null);
                AllowTunnel(task, node, requested);
            }

            return;
        }

        if (
            query.PreferTasks
            && ports.Find(p =>
                p.PublishMode == PortConfig.Types.PublishMode.Host && p.PublishedPort > 0 && p.TargetPort == published.TargetPort
            )
                is { } direct
        )
        {
            published = published.WithPublishMode(direct.PublishMode).WithPublishedPort(direct.PublishedPort);
        }

        PublishOptions options = PublishOptions.Get(service.Spec?.Annotations, published);
        if (published.PublishMode == PortConfig.Types.PublishMode.Host)
        {
            Add(task.Id, GetHost(node, options), published.PublishedPort, published);
            AllowTunnel(task, node, published.TargetPort);
        }
        else if (options.IsLocal)
        {
            Add(node.Id, GetHost(node, options), published.PublishedPort, published);
        }
        else if (!published.Equals(_publishedEverywhere))
        {
            _publishedEverywhere = published;
            AddAllNodes(published, options);
        }
    }

    // A process or C# code picks its own address, which may be loopback.
    private void AllowTunnel(ClusterTask task, Node node, uint port)
    {
        if (
            query.IsGateway
            && task.Spec?.Container is null
            && _found.TryGetValue(task.Id, out SwarmEndpoint? endpoint)
            && endpoint.Port == port
        )
        {
            _found[task.Id] = endpoint with { TunnelPort = (int)port, NodeId = node.Id, NodeAddress = ReportedAddress.FindDirect(node) };
        }
    }

    private void AddAllNodes(PortConfig port, PublishOptions options)
    {
        Node[] up = [.. nodes.Values.Where(EndpointEligibility.IsUp)];
        Node[] forwarding = [.. up.Where(EndpointEligibility.HasOverlays)];
        foreach (Node node in forwarding.Length > 0 ? forwarding : up)
        {
            Add(node.Id, GetHost(node, options), port.PublishedPort, port);
        }
    }

    private void Add(string id, string host, uint port, PortConfig? config)
    {
        // A node's address is unknown until its first session with a manager.
        if (host.Length > 0)
        {
            _found[id] = new SwarmEndpoint(id, host, (int)port, config is not null && PortSelection.IsHttps(config));
        }
    }

    private IPAddress? FindSharedAddress(ClusterTask task) =>
        task
            .Networks.Where(a => a.Network is not null && !a.Network.IsIngress() && isShared(a.Network))
            .SelectMany(static a => a.Addresses)
            .Select(NetworkObjects.ParseAddress)
            .FirstOrDefault(static a => a is not null);

    private static string GetHost(Node node, PublishOptions options) =>
        options.HostAddress is { } address && !ReportedAddress.IsForbidden(address) ? address.ToString() : node.GetAdvertisedAddress();
}
