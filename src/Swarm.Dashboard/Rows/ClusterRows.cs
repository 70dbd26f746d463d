// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Dashboard.Contract;

namespace Swarm.Dashboard.Rows;

/// <summary>
/// Maintains the rows for all nodes, services and current tasks. Deterministic and not thread-safe. Memory use is bounded by the number of
/// cluster objects.
/// </summary>
/// <remarks>
/// Service and task rows are computed lazily in <see cref="TakeChanges"/>, so bursts of changes to one service are cheap.
/// </remarks>
internal sealed class ClusterRows : IClusterCopy
{
    private readonly Dictionary<string, ServiceGroup> _groups = new(StringComparer.Ordinal);
    private readonly Dictionary<string, object> _rows = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Node> _nodes = new(StringComparer.Ordinal);
    private readonly HashSet<string> _changedGroups = new(StringComparer.Ordinal);
    private HashSet<string> _changedRows = new(StringComparer.Ordinal);
    private Dictionary<string, ManagerStatus>? _managers;
    private IReadOnlyDictionary<string, string> _replaced = new Dictionary<string, string>();
    private bool _haveNodesChanged;

    /// <summary>Gets whether <see cref="TakeChanges"/> may have changes to return.</summary>
    public bool HasChanges => _changedRows.Count > 0 || _changedGroups.Count > 0;

    /// <summary>Adds or replaces a node, a service or a task.</summary>
    public void Put(IStoreObject o)
    {
        switch (o)
        {
            case Node node:
                _nodes[node.Id] = node;
                _haveNodesChanged = true;
                SetNodeRow(node);
                break;
            case Service service:
                GetGroup(service.Id).Service = service;
                break;
            case ClusterTask task:
                GetGroup(task).Tasks[task.Id] = task;
                break;
        }
    }

    /// <summary>Removes a node, a service or a task.</summary>
    public void Remove(IStoreObject o)
    {
        switch (o)
        {
            case Node:
                _nodes.Remove(o.Id);
                _haveNodesChanged = true;
                RemoveRow(o.Id);
                break;
            case Service:
                GetGroup(o.Id).Service = null;
                break;
            case ClusterTask task:
                GetGroup(task).Tasks.Remove(o.Id);
                break;
        }
    }

    /// <summary>Removes the objects of one type that are missing from a full listing.</summary>
    /// <typeparam name="T">The object type.</typeparam>
    /// <param name="ids">The IDs of the objects to keep.</param>
    public void Retain<T>(IReadOnlySet<string> ids)
        where T : class, IStoreObject
    {
        IStoreObject[] missing;
        if (typeof(T) == typeof(Node))
        {
            missing = [.. _nodes.Values.Where(n => !ids.Contains(n.Id))];
        }
        else if (typeof(T) == typeof(Service))
        {
            missing = [.. _groups.Values.Select(static g => g.Service).OfType<Service>().Where(s => !ids.Contains(s.Id))];
        }
        else
        {
            missing = [.. _groups.Values.SelectMany(static g => g.Tasks.Values).Where(t => !ids.Contains(t.Id))];
        }

        Array.ForEach(missing, Remove);
    }

    /// <summary>Updates the manager statuses, which node events do not include.</summary>
    public void SetManagers(IEnumerable<Node> managers)
    {
        Dictionary<string, ManagerStatus> before = _managers ?? [];
        _managers = managers
            .Where(static n => n.ManagerStatus is not null)
            .ToDictionary(static n => n.Id, static n => n.ManagerStatus, StringComparer.Ordinal);
        SetNodeRows(before.Keys.Union(_managers.Keys, StringComparer.Ordinal));
    }

    private bool IsCutOff()
    {
        if (_managers is null || _managers.Count <= 2)
        {
            return false;
        }

        var reachable = _managers.Values.Where(static m => m.Reachability != RaftMemberStatus.Types.Reachability.Unreachable).ToArray();
        return reachable.Length == 1 && !reachable[0].Leader;
    }

    /// <summary>Computes the rows of changed objects.</summary>
    /// <returns>The IDs of the rows added, changed or removed since the last call.</returns>
    public IReadOnlyCollection<string> TakeChanges()
    {
        FindReplacedNodes();
        foreach (string id in _changedGroups)
        {
            Update(id, _groups[id]);
        }

        _changedGroups.Clear();
        HashSet<string> changed = _changedRows;
        _changedRows = new HashSet<string>(StringComparer.Ordinal);
        return changed;
    }

    /// <summary>Creates the state message for a viewer.</summary>
    /// <param name="changed">The IDs of the rows changed since the last message, or null for a full snapshot.</param>
    /// <param name="problem">Why the state may be stale, or null if it is current.</param>
    public ClusterState Read(IReadOnlyCollection<string>? changed, string? problem)
    {
        IEnumerable<string> ids = changed ?? (IEnumerable<string>)_rows.Keys;
        object[] rows = [.. ids.Order(StringComparer.Ordinal).Select(id => _rows.GetValueOrDefault(id)).OfType<object>()];
        return new ClusterState(
            changed is null,
            problem,
            [.. rows.OfType<NodeRow>()],
            [.. rows.OfType<ServiceRow>()],
            [.. rows.OfType<TaskRow>()],
            [.. (changed ?? []).Where(id => !_rows.ContainsKey(id)).Order(StringComparer.Ordinal)]
        );
    }

    // A new node changes the rows of the nodes that it replaces.
    private void FindReplacedNodes()
    {
        if (!_haveNodesChanged)
        {
            return;
        }

        _haveNodesChanged = false;
        IReadOnlyDictionary<string, string> before = _replaced;
        _replaced = _nodes.Values.FindReplaced();
        SetNodeRows(before.Keys.Union(_replaced.Keys, StringComparer.Ordinal));
    }

    private void Update(string id, ServiceGroup group)
    {
        var rows = new HashSet<string>(StringComparer.Ordinal);
        if (group.Service is { } service)
        {
            SetRow(id, ServiceRows.Create(service, group.Tasks.Values));
            rows.Add(id);
        }

        foreach (TaskRow row in TaskRows.Create(group.Service, group.Tasks.Values))
        {
            SetRow(row.Id, row);
            rows.Add(row.Id);
        }

        foreach (string old in group.Rows.Where(old => !rows.Contains(old)))
        {
            RemoveRow(old);
        }

        group.Rows = rows;
        if (group.Service is null && group.Tasks.Count == 0)
        {
            _groups.Remove(id);
        }
    }

    // A task without a service is its own group, so that a change to one sandbox does not recompute the rows of all the others.
    private ServiceGroup GetGroup(ClusterTask task) => GetGroup(task.ServiceId.Length > 0 ? task.ServiceId : task.Id);

    // Every caller modifies the group, so mark it dirty here.
    private ServiceGroup GetGroup(string id)
    {
        _changedGroups.Add(id);
        if (!_groups.TryGetValue(id, out ServiceGroup? group))
        {
            group = new ServiceGroup();
            _groups.Add(id, group);
        }

        return group;
    }

    private void SetNodeRows(IEnumerable<string> ids)
    {
        foreach (string id in ids.Where(_nodes.ContainsKey))
        {
            SetNodeRow(_nodes[id]);
        }
    }

    private void SetNodeRow(Node node)
    {
        NodeRow row = NodeRows.Create(node, _managers is null ? node.ManagerStatus : _managers.GetValueOrDefault(node.Id), IsCutOff());
        SetRow(node.Id, _replaced.TryGetValue(node.Id, out string? reason) ? row with { Problem = reason } : row);
    }

    private void SetRow(string id, object row)
    {
        if (!row.Equals(_rows.GetValueOrDefault(id)))
        {
            _rows[id] = row;
            _changedRows.Add(id);
        }
    }

    private void RemoveRow(string id)
    {
        if (_rows.Remove(id))
        {
            _changedRows.Add(id);
        }
    }
}

/// <summary>A service, its tasks and their row IDs. Not thread-safe.</summary>
internal sealed class ServiceGroup
{
    /// <summary>Gets or sets the service, or null if it was removed or has not been seen yet.</summary>
    public Service? Service { get; set; }

    /// <summary>Gets the tasks by ID, including terminated ones.</summary>
    public Dictionary<string, ClusterTask> Tasks { get; } = new(StringComparer.Ordinal);

    /// <summary>Gets or sets the IDs of the group's current rows.</summary>
    public HashSet<string> Rows { get; set; } = [];
}
