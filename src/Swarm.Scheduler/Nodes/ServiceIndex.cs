// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>Indexes ready nodes by the services that have active tasks on them.</summary>
internal sealed class ServiceIndex
{
    private static readonly ServiceNodes None = new();

    private readonly Dictionary<string, ServiceNodes> _services = new(StringComparer.Ordinal);

    /// <summary>Gets a live view of a service's nodes. Do not modify it.</summary>
    public ServiceNodes NodesOf(string serviceId) => _services.GetValueOrDefault(serviceId, None);

    /// <summary>Updates a service's task count on a ready node.</summary>
    public void Move(string serviceId, NodeInfo node, int from, int to)
    {
        if (!_services.TryGetValue(serviceId, out ServiceNodes? nodes))
        {
            nodes = new ServiceNodes();
            _services.Add(serviceId, nodes);
        }

        nodes.Move(node, from, to);
        if (nodes.Count == 0)
        {
            _services.Remove(serviceId);
        }
    }

    /// <summary>Adds or removes a node's task counts when its readiness changes.</summary>
    public void SetReady(NodeInfo node, bool isReady)
    {
        foreach ((string serviceId, int tasks) in node.ActiveTasksByService)
        {
            Move(serviceId, node, isReady ? 0 : tasks, isReady ? tasks : 0);
        }
    }
}

/// <summary>The ready nodes that have active tasks for one service, bucketed by task count.</summary>
internal sealed class ServiceNodes
{
    // There are few distinct task counts, so this list stays short.
    private readonly SortedList<int, HashSet<NodeInfo>> _groups = [];
    private HashSet<NodeInfo>? _unused;

    /// <summary>The number of nodes.</summary>
    public int Count { get; private set; }

    /// <summary>Gets the highest task count on any node, or 0 if there are no nodes.</summary>
    public int MaxTasks => _groups.Count == 0 ? 0 : _groups.GetKeyAtIndex(_groups.Count - 1);

    /// <summary>Gets the nodes with exactly the given task count.</summary>
    public IReadOnlyCollection<NodeInfo> With(int tasks) => _groups.TryGetValue(tasks, out HashSet<NodeInfo>? nodes) ? nodes : [];

    /// <summary>Gets the next higher task count on any node, or 0 if there is none.</summary>
    public int NextAfter(int tasks)
    {
        for (int i = 0; i < _groups.Count; i++)
        {
            if (_groups.GetKeyAtIndex(i) > tasks)
            {
                return _groups.GetKeyAtIndex(i);
            }
        }

        return 0;
    }

    /// <summary>Updates a node's task count, removing the node if it reaches 0.</summary>
    public void Move(NodeInfo node, int from, int to)
    {
        if (from > 0 && _groups.TryGetValue(from, out HashSet<NodeInfo>? old) && old.Remove(node))
        {
            Count--;
            if (old.Count == 0)
            {
                _groups.Remove(from);
                _unused = old;
            }
        }

        if (to > 0)
        {
            if (!_groups.TryGetValue(to, out HashSet<NodeInfo>? nodes))
            {
                nodes = _unused ?? [];
                _groups.Add(to, nodes);
                _unused = null;
            }

            nodes.Add(node);
            Count++;
        }
    }
}
