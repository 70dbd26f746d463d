// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>
/// Returns the ready nodes one by one, in the order of the group's strategy. Each node is returned once. The caller can place tasks on the
/// returned nodes before it requests the next node.
/// </summary>
internal static class CandidateOrder
{
    public static IEnumerable<NodeInfo> Of(GroupContext group)
    {
        NodeOrder order = group.SelectOrder();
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

        // Placed tasks can increase the numbers of tasks, but not for nodes that were not returned yet. So the old maximum is the end.
        for (int tasks = serviceNodes.NextAfter(0); tasks > 0 && tasks <= max; tasks = serviceNodes.NextAfter(tasks))
        {
            // If there are few nodes, sorting them is faster than a search in the common order.
            IReadOnlyCollection<NodeInfo> nodes = serviceNodes.With(tasks);
            bool areFew = (long)nodes.Count * nodes.Count < order.Count;
            foreach (NodeInfo node in areFew ? Sort(group, order, nodes) : Find(group, order, tasks, nodes.Count))
            {
                yield return node;
            }
        }
    }

    /// <summary>Finds the nodes with a number of tasks of the service, in the common order.</summary>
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
