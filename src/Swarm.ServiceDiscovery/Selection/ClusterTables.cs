// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.ServiceDiscovery.Selection;

/// <summary>
/// Caches the cluster state needed to resolve endpoints, and tracks which services have changed. This type is deterministic and is not
/// thread-safe.
/// </summary>
/// <param name="ownAddresses">The addresses of this machine or container.</param>
/// <param name="networks">The names or IDs of additional networks that the caller can reach.</param>
internal sealed class ClusterTables(IReadOnlySet<IPAddress> ownAddresses, IReadOnlyCollection<string> networks) : IClusterCopy
{
    private readonly SortedDictionary<string, Node> _nodes = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, Service> _services = new(StringComparer.Ordinal);

    // Managers reject names that differ only by case.
    private readonly Dictionary<string, string> _serviceIds = new(StringComparer.OrdinalIgnoreCase);

    // Running tasks only.
    private readonly Dictionary<string, ClusterTask> _tasks = new(StringComparer.Ordinal);
    private readonly Dictionary<string, SortedDictionary<string, ClusterTask>> _tasksOfServices = new(StringComparer.Ordinal);

    // Maps each task that has one of the local addresses to its network IDs.
    private readonly Dictionary<string, string[]> _localNetworks = new(StringComparer.Ordinal);

    // Services already reported as having no endpoints. The queried port is kept, because queries for other ports may succeed.
    private readonly Dictionary<string, string?> _reportedPorts = new(StringComparer.Ordinal);
    private HashSet<string> _changedServices = new(StringComparer.Ordinal);
    private bool _hasListChanged;
    private bool _haveAllChanged;

    /// <summary>Gets all services, ordered by ID.</summary>
    public IReadOnlyList<Service> Services => [.. _services.Values];

    /// <summary>Finds the endpoints of a service.</summary>
    /// <param name="serviceId">The service ID, or null if the service does not exist.</param>
    public IReadOnlyList<SwarmEndpoint> Find(EndpointQuery query, out string? serviceId) =>
        _serviceIds.TryGetValue(query.Service, out serviceId) && _tasksOfServices.TryGetValue(serviceId, out var tasks)
            ? new EndpointSelector(_services[serviceId], _nodes, IsShared, query).Select(tasks.Values)
            : [];

    /// <summary>Determines whether all endpoints are load balancers, which are identified by their node's ID.</summary>
    public bool AreLoadBalancers(IReadOnlyList<SwarmEndpoint> endpoints) =>
        endpoints.Count > 0 && endpoints.All(e => _nodes.ContainsKey(e.Id));

    /// <summary>
    /// Explains why a service has no endpoints and how to fix it. The message is not returned again until the service has recovered.
    /// </summary>
    /// <param name="serviceId">The service ID.</param>
    /// <param name="hasEndpoints">Whether the query found any endpoints.</param>
    /// <returns>The message, or null if there is nothing new to report.</returns>
    public string? TakeProblem(string serviceId, EndpointQuery query, bool hasEndpoints)
    {
        const string HowToReport =
            "C# code must call InProcessTaskContext.ReportPort, a process must write SWARM_PORTS_FILE, "
            + "and a container must publish its port";
        if (hasEndpoints && _reportedPorts.TryGetValue(serviceId, out string? port) && port == query.Port)
        {
            _reportedPorts.Remove(serviceId);
        }

        // To a gateway, a service without tasks is normal: it was just created, or is scaled to zero.
        bool hasTasks = _tasksOfServices.ContainsKey(serviceId);
        if (hasEndpoints || (query.IsGateway && !hasTasks) || !_reportedPorts.TryAdd(serviceId, query.Port))
        {
            return null;
        }

        if (hasTasks)
        {
            return $"its tasks are running but report no port{(query.Port is null ? "" : $" '{query.Port}'")}. {HowToReport}";
        }

        return $"no task is running yet. Try again later, or run 'swarmctl service why {query.Service}' "
            + "(in C#: Services.ExplainAsync). Each task also needs a port: "
            + $"{HowToReport}";
    }

    /// <summary>Adds or replaces an object.</summary>
    /// <param name="o">A node, service or task.</param>
    public void Put(IStoreObject o)
    {
        switch (o)
        {
            case Node node:
                _haveAllChanged |= !EndpointEligibility.AreSame(_nodes.GetValueOrDefault(node.Id), node);
                _nodes[node.Id] = node;
                break;
            case Service service:
                PutService(service);
                break;
            case ClusterTask task:
                PutTask(task.Id, task);
                break;
        }
    }

    /// <summary>Removes an object.</summary>
    /// <param name="o">A node, service or task.</param>
    public void Remove(IStoreObject o)
    {
        switch (o)
        {
            case Node node:
                _haveAllChanged |= _nodes.Remove(node.Id);
                break;
            case Service service:
                RemoveService(service.Id);
                break;
            case ClusterTask task:
                PutTask(task.Id, null);
                break;
        }
    }

    /// <summary>Removes cached objects of one type that no longer exist.</summary>
    /// <typeparam name="T">The object type: node, service or task.</typeparam>
    /// <param name="ids">The IDs of the objects to keep.</param>
    public void Retain<T>(IReadOnlySet<string> ids)
        where T : class, IStoreObject
    {
        IEnumerable<IStoreObject> known;
        if (typeof(T) == typeof(Node))
        {
            known = _nodes.Values;
        }
        else if (typeof(T) == typeof(Service))
        {
            known = _services.Values;
        }
        else
        {
            known = _tasks.Values;
        }

        foreach (IStoreObject o in known.Where(o => !ids.Contains(o.Id)).ToList())
        {
            Remove(o);
        }
    }

    /// <summary>Gets the changes since the last call.</summary>
    public TableChanges TakeChanges()
    {
        var changes = new TableChanges(_hasListChanged, _haveAllChanged, _changedServices);
        _hasListChanged = false;
        _haveAllChanged = false;
        _changedServices = _changedServices.Count > 0 ? new HashSet<string>(StringComparer.Ordinal) : _changedServices;
        return changes;
    }

    private void PutService(Service service)
    {
        Service? before = _services.GetValueOrDefault(service.Id);
        _services[service.Id] = service;
        _serviceIds[ObjectNaming.GetName(service)] = service.Id;
        _hasListChanged |= before is null || !Equals(before.Spec?.Annotations, service.Spec?.Annotations);
        if (
            before is null
            || !Equals(before.Endpoint, service.Endpoint)
            || !Equals(before.Spec?.Endpoint, service.Spec?.Endpoint)
            || !Equals(before.Spec?.Annotations, service.Spec?.Annotations)
        )
        {
            _changedServices.Add(service.Id);
        }
    }

    private void RemoveService(string id)
    {
        if (_services.Remove(id, out Service? service))
        {
            // A new service may already have taken the name.
            string name = ObjectNaming.GetName(service);
            if (_serviceIds.GetValueOrDefault(name) == id)
            {
                _serviceIds.Remove(name);
            }

            _reportedPorts.Remove(id);
            _hasListChanged = true;
            _changedServices.Add(id);
        }
    }

    private void PutTask(string id, ClusterTask? task)
    {
        PutLocalNetworks(id, task);
        _tasks.Remove(id, out ClusterTask? before);
        if (before is not null && _tasksOfServices.TryGetValue(before.ServiceId, out var others) && others.Remove(id) && others.Count == 0)
        {
            _tasksOfServices.Remove(before.ServiceId);
        }

        if (task is not null && EndpointEligibility.GetReadiness(task) != TaskReadiness.None)
        {
            _tasks.Add(id, task);
            if (!_tasksOfServices.TryGetValue(task.ServiceId, out var tasks))
            {
                tasks = new(StringComparer.Ordinal);
                _tasksOfServices.Add(task.ServiceId, tasks);
            }

            tasks.Add(id, task);
        }

        if (!EndpointEligibility.AreSame(before, task))
        {
            _changedServices.Add((before ?? task)!.ServiceId);
        }
    }

    private void PutLocalNetworks(string id, ClusterTask? task)
    {
        string[] own =
            task is null || task.ObservedState().IsTerminal() ? [] : [.. task.Networks.Where(IsLocal).Select(static a => a.Network.Id)];
        if (own.Length > 0)
        {
            _haveAllChanged |= _localNetworks.TryAdd(id, own);
        }
        else
        {
            _haveAllChanged |= _localNetworks.Remove(id);
        }
    }

    private bool IsLocal(NetworkAttachment attachment) =>
        attachment.Network is not null
        && attachment.Addresses.Select(NetworkObjects.ParseAddress).Any(a => a is not null && ownAddresses.Contains(a));

    private bool IsShared(Network network) =>
        networks.Contains(network.Id)
        || networks.Contains(ObjectNaming.GetName(network))
        || _localNetworks.Values.Any(ids => ids.Contains(network.Id));
}

/// <summary>The changes accumulated by <see cref="ClusterTables"/>.</summary>
/// <param name="IsList">Whether a service was created, removed or relabeled.</param>
/// <param name="IsAll">Whether every service's endpoints may have changed.</param>
/// <param name="Services">The IDs of services whose endpoints may have changed.</param>
internal readonly record struct TableChanges(bool IsList, bool IsAll, IReadOnlyCollection<string> Services);
