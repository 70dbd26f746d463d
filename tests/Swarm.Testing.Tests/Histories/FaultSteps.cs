// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing.Tests.Histories;

/// <summary>Task, node, link and leader faults.</summary>
internal static class FaultSteps
{
    /// <summary>Gets the faults that do not make the managers lose track of any task.</summary>
    public static IReadOnlyList<Operation> OfTasksAndLeader { get; } =
    [
        new("tasks fail", 6, static history => EndTasks(history, static (workload, id) => workload.Fail(id))),
        new("tasks complete", 4, static history => EndTasks(history, static (workload, id) => workload.Complete(id))),
        new("the leader fails", 6, LoseLeadership),
    ];

    /// <summary>Gets the node and link faults.</summary>
    public static IReadOnlyList<Operation> OfNodes { get; } =
    [new("a node crashes", 3, Crash), new("a node starts again", 4, Restart), new("a link fails", 2, Cut), new("all links work", 4, Heal)];

    /// <summary>Clears all faults and brings every node back.</summary>
    public static void End(HistoryCluster history)
    {
        history.Cluster.Network.StopFaults();
        foreach (SimulatedClusterNode node in history.Cluster.Nodes.Where(static n => !n.IsUp))
        {
            history.Cluster.Restart(node);
        }
    }

    private static bool EndTasks(HistoryCluster history, Func<TestWorkload, string, bool> end)
    {
        int ended = 0;
        for (int i = 1 + history.Random.Next(3); i > 0 && history.Pick(history.Cluster.Workload.Running) is { } task; i--)
        {
            ended += end(history.Cluster.Workload, task.TaskId) ? 1 : 0;
        }

        return ended > 0;
    }

    private static bool Crash(HistoryCluster history)
    {
        if (history.Pick(history.Cluster.Nodes.Skip(1).Where(static n => n.IsUp)) is not { } node)
        {
            return false;
        }

        history.HasLostNodes = true;
        history.Cluster.Crash(node);
        return true;
    }

    private static bool Restart(HistoryCluster history)
    {
        if (history.Pick(history.Cluster.Nodes.Where(static n => !n.IsUp)) is not { } node)
        {
            return false;
        }

        history.Cluster.Restart(node);
        return true;
    }

    private static bool Cut(HistoryCluster history)
    {
        history.HasLostNodes = true;
        SimulatedClusterNode worker = history.Pick(history.Cluster.Nodes.Skip(1))!;
        string manager = history.Cluster.Manager.Name;
        switch (history.Random.Next(3))
        {
            case 0:
                history.Cluster.Network.Cut(worker.Name, manager);
                break;
            case 1:
                history.Cluster.Network.CutOneWay(worker.Name, manager);
                break;
            default:
                history.Cluster.Network.CutOneWay(manager, worker.Name);
                break;
        }

        return true;
    }

    private static bool Heal(HistoryCluster history)
    {
        history.Cluster.Network.Heal();
        return true;
    }

    // The term ends during the next steps, so some of their entries are lost.
    private static bool LoseLeadership(HistoryCluster history)
    {
        history.Cluster.LoseLeadership(history.Random.NextTimeSpan(TimeSpan.Zero, TimeSpan.FromMilliseconds(300)));
        return true;
    }
}
