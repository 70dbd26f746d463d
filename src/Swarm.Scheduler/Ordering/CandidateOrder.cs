// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>
/// Lazily enumerates the ready nodes in the order that the group's strategy prefers. Each node is yielded once, even if the caller places
/// tasks on yielded nodes during enumeration.
/// </summary>
internal static class CandidateOrder
{
    public static IEnumerable<NodeInfo> Of(GroupContext group, NodeOrder order)
    {
        IEnumerable<NodeInfo> healthy = group.IsBinPacked ? FullestFirst(group, order) : FewestTasksFirst(group, order);
        return group.CanAvoidNodes ? healthy.Concat(group.GetAvoided(order)) : healthy;
    }

    private static IEnumerable<NodeInfo> FewestTasksFirst(GroupContext group, NodeOrder order)
    {
        ServiceNodes serviceNodes = group.ServiceNodes;
        int max = serviceNodes.MaxTasks;
        int free = order == group.Nodes.Ready ? order.Count - serviceNodes.Count : order.Count;
        foreach (NodeInfo node in Find(group, order, tasks: 0, free))
        {
            yield return node;
        }

        // Placement raises the counts only of nodes already yielded, so it is safe to stop at the original maximum.
        for (int tasks = serviceNodes.NextAfter(0); tasks > 0 && tasks <= max; tasks = serviceNodes.NextAfter(tasks))
        {
            // Sorting a small bucket is faster than scanning the full load order.
            IReadOnlyCollection<NodeInfo> nodes = serviceNodes.With(tasks);
            bool areFew = (long)nodes.Count * nodes.Count < order.Count;
            foreach (NodeInfo node in areFew ? Sort(group, order, nodes) : Find(group, order, tasks, nodes.Count))
            {
                yield return node;
            }
        }
    }

    /// <summary>Finds, in load order, the nodes that have exactly the given number of the service's tasks.</summary>
    private static IEnumerable<NodeInfo> Find(GroupContext group, NodeOrder order, int tasks, int maxNodes)
    {
        var cursor = new NodeCursor(order);
        while (maxNodes > 0 && cursor.Next() is { } node)
        {
            if (group.ServiceTasksOf(node) == tasks && group.TryMark(node))
            {
                maxNodes--;
                if (!group.IsAvoided(node))
                {
                    yield return node;
                }
            }
        }
    }

    private static List<NodeInfo> Sort(GroupContext group, NodeOrder order, IReadOnlyCollection<NodeInfo> nodes) =>
        [.. nodes.Where(n => order.Contains(n) && group.TryMark(n) && !group.IsAvoided(n)).OrderBy(group.RankOf)];

    private static IEnumerable<NodeInfo> FullestFirst(GroupContext group, NodeOrder order)
    {
        int activeTasks = int.MaxValue;
        string id = "";
        while (order.Before(activeTasks, id) is { } node)
        {
            activeTasks = node.ActiveTasks;
            id = node.Id;
            if (group.TryMark(node) && !group.IsAvoided(node))
            {
                yield return node;
            }
        }
    }
}
