// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Scheduler.Tests;

/// <summary>
/// The cost of one placement must not grow with the number of nodes or waiting tasks. The tests compare allocated bytes, because they do
/// not depend on the speed of the machine.
/// </summary>
public sealed class PlacementCostTests
{
    [Fact]
    public void Place_ServiceThatRunsOnAllNodes_CostsTheSameOnManyNodes()
    {
        static long Measure(int count)
        {
            NodeSet nodes = Make.Nodes([.. Enumerable.Range(0, count).Select(static i => Make.Node($"n{i:D5}"))]);
            var placer = new TaskPlacer(nodes);
            placer.Place(Tasks("old", count), Make.Now);
            return MinAllocatedBytes(i => Assert.Null(placer.Place(Tasks($"new{i}-", 1), Make.Now)[0].Failure));
        }

        Assert.InRange(Measure(20_000), 1, 2 * Measure(500));
    }

    [Fact]
    public void Run_StopsAfterEachTask_CostsTheSameWithManyWaitingTasks()
    {
        static long Measure(int count)
        {
            var queue = new PlacementQueue();
            queue.NodeChanged(Make.Node("n"));
            Array.ForEach(Tasks("t", count), t => queue.TaskChanged(t, Make.Now));
            return MinAllocatedBytes(_ =>
            {
                int placed = 0;
                Assert.True(queue.Run(Make.Now, _ => placed++ == 0 ? PlacementResult.Applied : PlacementResult.Stop));
            });
        }

        Assert.InRange(Measure(20_000), 1, 2 * Measure(500));
    }

    [Fact]
    public void Run_StopsAfterEachReport_CostsTheSameWithManyWaitingTasks()
    {
        static long Measure(int count)
        {
            var queue = new PlacementQueue();
            queue.NodeChanged(Make.Node("n", cpus: 0));
            Array.ForEach(Tasks("t", count, Make.Reserving(1)), t => queue.TaskChanged(t, Make.Now));
            return MinAllocatedBytes(_ =>
            {
                int reported = 0;
                Assert.True(queue.Run(Make.Now, _ => reported++ == 0 ? PlacementResult.Applied : PlacementResult.Stop));
            });
        }

        Assert.InRange(Measure(20_000), 1, 2 * Measure(500));
    }

    private static ClusterTask[] Tasks(string prefix, int count, Action<ClusterTask>? with = null) =>
        [.. Enumerable.Range(1, count).Select(i => Make.Pending(prefix + i, slot: (ulong)i, with: with))];

    // Some calls also enlarge collections. The minimum shows what each call needs.
    private static long MinAllocatedBytes(Action<int> call)
    {
        long min = long.MaxValue;
        for (int i = 0; i < 20; i++)
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            call(i);
            min = Math.Min(min, GC.GetAllocatedBytesForCurrentThread() - before);
        }

        return min;
    }
}
