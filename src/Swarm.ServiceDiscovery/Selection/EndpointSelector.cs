// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.ServiceDiscovery.Selection;

/// <summary>
/// Finds the addresses at which the caller can reach the tasks of a service. These are the rules for each task, in this order:
/// <list type="number">
/// <item>If the caller shares a network of the cluster with the task, it is the address of the task in this network.</item>
/// <item>If the port is open on the node of the task, it is the address of this node.</item>
/// <item>If the port is published on all nodes, it is the address of each node.</item>
/// </list>
/// A pure function of its input.
/// </summary>
/// <param name="nodes">All nodes, by id.</param>
/// <param name="isShared">Gets whether the caller can reach the addresses of a network.</param>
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
    /// The endpoints, ordered by id. Tasks that will stop are included only if no other task can respond. The same applies to tasks on nodes
    /// that are DOWN, because often only the agent of such a node has stopped, and to tasks inside a program that seems to have ended.
    /// </returns>
    public IReadOnlyList<SwarmEndpoint> Select(IReadOnlyCollection<ClusterTask> tasks)
    {
        Add(tasks, static (standing, isLost) => standing == TaskStanding.Ready && !isLost);
        if (_found.Count == 0)
        {
            Add(tasks, static (standing, isLost) => standing == TaskStanding.Draining && !isLost);
        }

        if (_found.Count == 0)
        {
            Add(tasks, static (standing, isLost) => standing != TaskStanding.None && isLost);
        }

        return [.. _found.Values];
    }

    private void Add(IEnumerable<ClusterTask> tasks, Func<TaskStanding, bool, bool> isUsed)
    {
        foreach (ClusterTask task in tasks)
        {
            if (nodes.TryGetValue(task.NodeId, out Node? node) && isUsed(EndpointFacts.GetStanding(task), node.HasLost(task)))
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

        if (PortSelection.Select([.. ports.Where(static p => p.PublishedPort != 0)], query) is not { } published)
        {
            // Most programs do not report their port. Without networks, a process listens on its node.
            if (
                ports.Count == 0
                && task.Networks.Count == 0
                && task.Spec?.Generic?.Kind == RuntimeNames.Process
                && PortSelection.GetNumber(query) is { } requested
            )
            {
                Add(task.Id, AdvertisedAddress.Get(node), requested, null);
            }

            return;
        }

        if (
            query.PrefersTasks
            && ports.Find(p =>
                p is { PublishMode: PortConfig.Types.PublishMode.Host, PublishedPort: > 0 } && p.TargetPort == published.TargetPort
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

    private void AddAllNodes(PortConfig port, PublishOptions options)
    {
        Node[] up = [.. nodes.Values.Where(EndpointFacts.IsUp)];
        Node[] forwarding = [.. up.Where(EndpointFacts.HasOverlays)];
        foreach (Node node in forwarding.Length > 0 ? forwarding : up)
        {
            Add(node.Id, GetHost(node, options), port.PublishedPort, port);
        }
    }

    private void Add(string id, string host, uint port, PortConfig? config)
    {
        // The managers do not know the address of a node before its first session.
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
        options.HostAddress is { } address && !ReportedAddress.IsForbidden(address) ? address.ToString() : AdvertisedAddress.Get(node);
}
