// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Tests.Orchestration.Support;
using Condition = Swarm.Api.RestartPolicy.Types.RestartCondition;
using FailureAction = Swarm.Api.UpdateConfig.Types.FailureAction;
using Order = Swarm.Api.UpdateConfig.Types.UpdateOrder;
using State = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.Manager.Tests.Orchestration;

/// <summary>Kills the leader after each entry of an update, restart, drain or removal. The next leader finishes the work.</summary>
public sealed class LeaderKillTests
{
    private const string Web = "svc-web";

    [Theory]
    [InlineData(Order.StopFirst, 1)]
    [InlineData(Order.StopFirst, 0)]
    [InlineData(Order.StartFirst, 2)]
    public Task Update_IsFinished(Order order, ulong parallelism) =>
        new LeaderKills
        {
            Before = world => Start(world, 4, s => s.Update = new UpdateConfig { Order = order, Parallelism = parallelism }),
            Command = static world => world.UpdateService(Web, static s => s.WithImage("web:2")),
        }.RunAsync(
            static (world, where) =>
            {
                AssertRuns(world, where, "web:2", 4);
                Assert.True(world.Service(Web).UpdateStatus?.State == State.Completed, $"{where}: {world.Service(Web).UpdateStatus}");
            }
        );

    [Fact]
    public Task Update_NewTasksFail_IsRolledBack() =>
        new LeaderKills
        {
            Agents = static world => world.OnRun = static t => t.Spec.Container.Image == "web:2" ? TaskState.Failed : TaskState.Running,
            Before = static world => Start(world, 3, static s => s.Update = new UpdateConfig { FailureAction = FailureAction.Rollback }),
            Command = static world => world.UpdateService(Web, static s => s.WithImage("web:2")),
            Seconds = 120,
        }.RunAsync(
            static (world, where) =>
            {
                AssertRuns(world, where, "web:1", 3);
                Assert.True(
                    world.Service(Web).UpdateStatus?.State == State.RollbackCompleted,
                    $"{where}: {world.Service(Web).UpdateStatus}"
                );
            }
        );

    [Fact]
    public Task Restart_AttemptsAreLimited_NoLeaderAllowsMore() =>
        new LeaderKills
        {
            Agents = static world => world.OnRun = static _ => TaskState.Failed,
            Before = static world => world.AddNodes(2),
            Command = static world =>
                world.CreateService(TestSpecs.Replicated("web", 2, static s => s.Restart(Condition.Any, delay: 2, attempts: 3))),
        }.RunAsync(
            static (world, where) =>
            {
                foreach (IGrouping<ulong, ClusterTask> slot in world.Tasks(Web).GroupBy(static t => t.Slot))
                {
                    Assert.True(
                        slot.Count() == 4,
                        $"{where}: slot {slot.Key} had {slot.Count()} tasks, but one task and three restarts are allowed"
                    );
                }

                Assert.True(world.MustRun(Web).Count == 0, $"{where}: a task must still run");
            }
        );

    [Fact]
    public Task Drain_MovesAllTasks() =>
        new LeaderKills
        {
            Before = static world =>
            {
                Start(world, 6);
                world.CreateService(TestSpecs.Global("agent"));
                world.Advance(5);
            },
            Command = static world => world.SetAvailability("n1", NodeSpec.Types.Availability.Drain),
        }.RunAsync(
            static (world, where) =>
            {
                AssertRuns(world, where, "web:1", 6);
                Assert.True(world.Running("svc-agent").Count == 2, $"{where}: {world.Running("svc-agent").Count} of 2 global tasks run");
                Assert.True(
                    world.View.TasksByNode("n1").All(static t => !t.HoldsResources()),
                    $"{where}: a task is still on the drained node"
                );
            }
        );

    [Fact]
    public Task NodeIsDown_ItsTasksAreReplaced() =>
        new LeaderKills { Before = static world => Start(world, 6), Command = static world => world.TakeDown("n2") }.RunAsync(
            static (world, where) => AssertRuns(world, where, "web:1", 6)
        );

    [Theory]
    [InlineData(9)]
    [InlineData(1)]
    [InlineData(0)]
    public Task Scale_IsFinished(ulong replicas) =>
        new LeaderKills { Before = static world => Start(world, 4), Command = world => world.Scale(Web, replicas) }.RunAsync(
            (world, where) => AssertRuns(world, where, "web:1", (int)replicas)
        );

    [Fact]
    public Task RemoveService_LeavesNothing() =>
        new LeaderKills
        {
            Before = static world =>
            {
                Start(world, 4);
                world.UpdateService(Web, static s => s.WithImage("web:2"));
                world.Advance(30);
            },
            Command = static world => world.RemoveService(Web),
        }.RunAsync(static (world, where) => Assert.True(world.Tasks(Web).Count == 0, $"{where}: {world.Tasks(Web).Count} tasks are left"));

    private static void Start(World world, ulong replicas, Action<ServiceSpec>? change = null)
    {
        world.AddNodes(3);
        world.CreateService(TestSpecs.Replicated("web", replicas, change));
        world.Advance(10);
    }

    private static void AssertRuns(World world, string where, string image, int count)
    {
        List<ClusterTask> running = world.Running(Web);
        Assert.True(running.Count == count && world.MustRun(Web).Count == count, $"{where}: {running.Count} of {count} tasks run");
        Assert.True(running.Select(static t => t.Slot).Distinct().Count() == count, $"{where}: two tasks run in one slot");
        Assert.True(running.All(t => t.Spec.Container.Image == image), $"{where}: a task does not run {image}");
    }
}
