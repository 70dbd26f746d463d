// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Scheduler.Tests;

/// <summary>
/// The cost of a placement must not grow with the number of nodes or pending tasks. The tests compare allocated bytes, which do not depend
/// on machine speed.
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

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Place_ServiceThatSpreadsOrFitsNowhere_CostsTheSameOnManyNodes(bool spreads)
    {
        long Measure(int count)
        {
            Node[] nodes = [.. Enumerable.Range(0, count).Select(static i => Make.Node($"n{i:D5}"))];
            foreach ((int i, Node node) in nodes.Index())
            {
                node.Spec.Annotations = new Annotations { Labels = { ["zone"] = $"{i % 3}" } };
            }

            var placer = new TaskPlacer(Make.Nodes(nodes));
            var zones = new PlacementPreference { Spread = new SpreadOver { SpreadDescriptor = "node.labels.zone" } };
            Action<ClusterTask> needs = spreads ? task => task.Spec.Placement.Preferences.Add(zones) : Make.Reserving(99);
            return MinAllocatedBytes(i =>
                Assert.Equal(spreads, placer.Place([Make.Pending($"t{i}", $"service-{i}", with: needs)], Make.Now)[0].Failure is null)
            );
        }

        Assert.InRange(Measure(20_000), 1, 2 * Measure(500));
    }

    [Fact]
    public void Place_SharedRejection_LastsOnlyUntilANodeChanges_AndOnlyForEqualNeeds()
    {
        NodeSet nodes = Make.Nodes(Make.Node("n", cpus: 4));
        var placer = new TaskPlacer(nodes);
        PlacementFailure? Place(string service, long cpus) =>
            placer.Place([Make.Pending(service, service, with: Make.Reserving(cpus))], Make.Now)[0].Failure;

        Assert.Null(Place("first", 3));
        PlacementFailure full = Place("second", 2)!;
        Assert.Same(full, Place("third", 2));
        Assert.NotEqual(full.Text, Place("large", 3)!.Text);

        nodes.RemoveTask("first");
        Assert.Null(Place("fourth", 2));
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

    [Theory]
    [InlineData(1_000)]
    [InlineData(10_000)]
    public void Run_NodesJoinWhileTasksWait_ChecksOnlyTheseNodes_AndUpdatesTheReasonLater(int count)
    {
        var filter = new CheckCounter();
        PlacementQueue queue = CreateFullCluster(count, filter);
        Array.ForEach(Tasks("t", 11, Make.Reserving(1)), t => queue.TaskChanged(t, Make.Now));
        Run(queue, Make.Now);
        filter.Checks = 0;

        for (int i = 0; i < 10; i++)
        {
            // The previous reason does not mention nodes that are not ready.
            queue.NodeChanged(Make.Node($"new{i}", cpus: 1, with: static n => n.Status.State = NodeStatus.Types.State.Unknown));
            Assert.Empty(Run(queue, Make.Now));
            queue.NodeChanged(Make.Node($"new{i}", cpus: 1));
            Assert.Equal($"new{i}", Assert.Single(Run(queue, Make.Now)).NodeId);
        }

        Assert.InRange(filter.Checks, 10, 30);
        Assert.Equal(Make.Now.AddMicroseconds(200 * (count + 1)), queue.NextRefresh);
        Assert.Equal($"insufficient-resources={count + 10}", Assert.Single(Run(queue, queue.NextRefresh!.Value)).Failure!.Code);
        Assert.Null(queue.NextRefresh);
    }

    [Fact]
    public void Run_NodesChangeBeforeEachRun_UpdatesEachReasonOnceForEachDelay()
    {
        PlacementQueue queue = CreateFullCluster(200, new CheckCounter());
        for (int i = 0; i < 40; i++)
        {
            queue.TaskChanged(Make.Pending($"t{i}", $"service{i}", with: Make.Reserving(1)), Make.Now);
        }

        Run(queue, Make.Now);
        List<string> updated = [];
        for (int i = 0; i < 10; i++)
        {
            queue.NodeChanged(Make.Node($"new{i}", cpus: 0));
            updated.AddRange(Run(queue, i == 0 ? Make.Now : Make.Now.AddSeconds(1)).Select(static d => d.Task.Id));
        }

        Assert.Equal((40, 40), (updated.Count, updated.Distinct().Count()));
        Assert.NotNull(queue.NextRefresh);
    }

    private static PlacementQueue CreateFullCluster(int nodes, CheckCounter filter)
    {
        var queue = new PlacementQueue(new PlacementOptions { Plugins = [filter, .. PlacementPlugins.Default] });
        for (int i = 0; i < nodes; i++)
        {
            queue.NodeChanged(Make.Node($"n{i}", cpus: 0));
        }

        return queue;
    }

    private static List<PlacementDecision> Run(PlacementQueue queue, DateTimeOffset now)
    {
        List<PlacementDecision> decisions = [];
        queue.Run(now, decision =>
        {
            decisions.Add(decision);
            return PlacementResult.Applied;
        });
        return decisions;
    }

    private static ClusterTask[] Tasks(string prefix, int count, Action<ClusterTask>? with = null) =>
        [.. Enumerable.Range(1, count).Select(i => Make.Pending(prefix + i, slot: (ulong)i, with: with))];

    // Some calls also resize collections. The minimum shows what every call needs.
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

    private sealed class CheckCounter : IFilterPlugin
    {
        public string Name => "counter";

        public int Checks { get; set; }

        public string? Filter(PlacementContext context, NodeInfo node)
        {
            Checks++;
            return null;
        }
    }
}
