// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Manager.Tests.Orchestration.Support;

namespace Swarm.Manager.Tests.Orchestration.Allocation;

/// <summary>The per-task cost of network allocation does not depend on the number of tasks.</summary>
[Slow]
public sealed class AllocationCostTests
{
    private const int Few = 1_000;
    private static readonly int Many = TestSeeds.Size(fast: 5_000, all: 20_000);

    [Fact]
    public void NewTask_WithANetwork_NeedsAsManyReadsAndBytesAmongManyTasks()
    {
        Costs reads = Create(Few, countReads: true);
        Costs manyReads = Create(Many, countReads: true);
        Assert.InRange(PerTask(manyReads.Reads, Many), 1, 2 * PerTask(reads.Reads, Few));
        Assert.InRange(PerTask(manyReads.Actions, Many), 1, 2 * PerTask(reads.Actions, Few));

        Costs bytes = Create(Few, countReads: false);
        Costs manyBytes = Create(Many, countReads: false);
        Assert.InRange(PerTask(manyBytes.Bytes, Many), 1, 2 * PerTask(bytes.Bytes, Few));
    }

    [Fact]
    public void WaitingTasks_InAFullNetwork_AreNotReadForEachFreeAddress()
    {
        using var world = new CostWorld(countReads: true);
        CreateNetwork(world, "10.1.0.0/24");
        Create(world, "waiting", Many);

        // One task terminates, and another gets its address.
        string ended = world.State.TasksByService("waiting").First(static t => t.Status.State == TaskState.Assigned).Id;
        Costs costs = world.Measure(() =>
            world.Run(tx =>
                tx.Update(tx.Get<ClusterTask>(ended)!.WithStatus(new ClusterTaskStatus { State = TaskState.Failed, Timestamp = tx.Now }))
            )
        );

        Assert.InRange(costs.Reads, 1, 1_000);
    }

    private static double PerTask(long costs, int tasks) => (double)costs / tasks;

    private static Costs Create(int tasks, bool countReads)
    {
        using var world = new CostWorld(countReads);
        CreateNetwork(world, "10.128.0.0/15");
        Costs costs = Create(world, "web", tasks);
        Assert.Equal(tasks, world.State.TasksByService("web").Count(static t => t.Status.State == TaskState.Assigned));
        return costs;
    }

    private static void CreateNetwork(CostWorld world, string subnet)
    {
        Network network = Networks.New("large", s => s.Ipam = Networks.Range(subnet));
        world.Run(tx => tx.Create(network));
    }

    private static Costs Create(CostWorld world, string id, int tasks) =>
        world.Measure(() =>
            world.Run(tx =>
                tx.Create(
                    new Service
                    {
                        Id = id,
                        SpecVersion = new ObjectVersion { Index = tx.EntryIndex },
                        Spec = TestSpecs.Replicated(id, (ulong)tasks, static s => s.Join("net-large")),
                    }
                )
            )
        );
}
