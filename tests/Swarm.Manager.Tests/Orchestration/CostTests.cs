// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Manager.Tests.Orchestration.Support;

namespace Swarm.Manager.Tests.Orchestration;

/// <summary>The per-task cost does not depend on the number of tasks, so the cost of a service grows linearly.</summary>
[Slow]
public sealed class CostTests
{
    private const int Few = 1_000;
    private static readonly int Many = TestSeeds.Size(fast: 5_000, all: 20_000);

    // Deeper trees cost slightly more per task. Quadratic growth would cost 5 to 20 times more.
    private const int MaxGrowth = 2;

    // The other limits are about 1.5 times the measured costs.
    [Fact]
    public void NewTask_UntilItHasANode_AllocatesLittle() =>
        AssertLinear(
            5_000,
            static c => c.Bytes,
            static tasks =>
            {
                using var world = new CostWorld(countReads: false);
                world.CreateService("warm-up", Few);
                return world.CreateService("web", tasks);
            }
        );

    [Fact]
    public void NewTask_UntilItHasANode_NeedsFewReadsAndIsLoggedOnce()
    {
        static Costs Create(int tasks)
        {
            using var world = new CostWorld(countReads: true);
            return world.CreateService("web", tasks);
        }

        Costs few = Create(Few);
        Costs many = Create(Many);

        AssertLinear(40, static c => c.Reads, few, many);
        AssertLinear(1.1, static c => c.Actions, few, many);
    }

    [Fact]
    public void UpdatedService_EachTask_AllocatesLittle() =>
        AssertLinear(
            17_000,
            static c => c.Bytes,
            static tasks =>
            {
                using CostWorld world = StartService(tasks, countReads: false);
                return world.UpdateService("web", static s => s.WithImage("web:2"));
            }
        );

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void UpdatedService_EachTask_NeedsFewReadsAndActions(bool otherRequirements)
    {
        Costs Update(int tasks)
        {
            using CostWorld world = StartService(tasks, countReads: true);
            return world.UpdateService("web", s =>
                otherRequirements
                    ? s.WithTask(s.Task.WithResources(new ResourceRequirements { Reservations = new Resources { MemoryBytes = 1 } }))
                    : s.WithImage("web:2")
            );
        }

        Costs few = Update(Few);
        Costs many = Update(Many);

        AssertLinear(100, static c => c.Reads, few, many);
        AssertLinear(8, static c => c.Actions, few, many);
    }

    [Fact]
    public void RemovedService_EachTask_AllocatesLittle() =>
        AssertLinear(
            4_500,
            static c => c.Bytes,
            static tasks =>
            {
                using CostWorld world = StartService(tasks, countReads: false);
                return RemoveService(world);
            }
        );

    [Fact]
    public void RemovedService_EachTask_NeedsFewReadsAndActions()
    {
        static Costs Remove(int tasks)
        {
            using CostWorld world = StartService(tasks, countReads: true);
            return RemoveService(world);
        }

        Costs few = Remove(Few);
        Costs many = Remove(Many);

        AssertLinear(10, static c => c.Reads, few, many);
        AssertLinear(3.1, static c => c.Actions, few, many);
    }

    [Theory]
    [InlineData(Few)]
    [InlineData(20_000)]
    public void UpdateOfOneObject_WithManyTasks_AllocatesLittle(int tasks)
    {
        using var world = new CostWorld(countReads: false);
        world.CreateService("web", tasks);
        world.Run(static tx => tx.Create(new Config { Id = "config", Spec = new ConfigSpec() }));
        long bytes = 0;
        for (int i = 0; i < 10; i++)
        {
            bytes = world.Measure(() => world.Run(static tx => tx.Update(tx.Get<Config>("config")!.ShallowCopy()))).Bytes;
        }

        Assert.InRange(bytes, 1, 6_000);
    }

    private static CostWorld StartService(int tasks, bool countReads)
    {
        var world = new CostWorld(countReads);
        world.CreateService("web", tasks);
        world.RunAgents();
        return world;
    }

    // Removes the service and runs until its tasks have stopped and been deleted.
    private static Costs RemoveService(CostWorld world)
    {
        Costs costs = world.Measure(() =>
        {
            world.Run(static tx => tx.Remove<Service>("web"));
            world.RunAgents();
        });
        Assert.Empty(world.State.TasksByService("web"));
        return costs;
    }

    private static void AssertLinear(double maxOfATask, Func<Costs, long> value, Func<int, Costs> measure) =>
        AssertLinear(maxOfATask, value, measure(Few), measure(Many));

    private static void AssertLinear(double maxOfATask, Func<Costs, long> value, Costs few, Costs many)
    {
        double costOfFew = (double)value(few) / Few;
        Assert.InRange(costOfFew, 1, maxOfATask);
        Assert.InRange((double)value(many) / Many, 1, Math.Min(maxOfATask, MaxGrowth * costOfFew));
    }
}
