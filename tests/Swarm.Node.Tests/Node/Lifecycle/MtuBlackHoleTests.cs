// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Testing;
using static Swarm.Api.NodeStatus.Types;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>A node that can only exchange small messages must not hold up a service.</summary>
public sealed class MtuBlackHoleTests
{
    private const int Replicas = 200;

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    [InlineData(true, true)]
    [InlineData(true, false)]
    public void LargeMessagesAreDropped_TasksMoveToHealthyNodes_AndTheNodeStaysDownUntilRepaired(bool isManager, bool isInbound)
    {
        using var world = new FailoverWorld(seed: 1, workers: 1);
        SimulatedMachine sick = world.Machines[isManager ? 1 : 3];
        foreach (SimulatedMachine other in world.Machines.Where(machine => machine != sick))
        {
            world.Network.DropLargeMessages(isInbound ? other.Name : sick.Name, isInbound ? sick.Name : other.Name, maxBytes: 1400);
        }

        world.Create(TestWorkload.Service("large", Replicas));

        // Twice the time it takes to replace the tasks of a dead node.
        world.RunFor(seconds: 40);
        for (int second = 0; second < 60; second++)
        {
            Assert.All(world.Machines, machine => Assert.Equal(machine == sick ? State.Down : State.Ready, StateOf(machine)));
            world.RunFor(seconds: 1);
        }

        Assert.Equal(Replicas, CountRunning(world));
        world.Network.Heal();
        world.Until(() => StateOf(sick) == State.Ready);

        State StateOf(SimulatedMachine machine) => world.State.Get<Node>(machine.Node.NodeId)!.Status.State;
    }

    [Fact]
    public void FollowerCannotForwardTaskStatuses_ItsWorkerDoesNotKeepTasksWaiting()
    {
        using var world = new FailoverWorld(seed: 1, workers: 1);
        string[] others = ["node-1", "node-3"];

        // Leave the worker no choice but node-2.
        Array.ForEach(others, other => world.Network.Cut("node-4", other));
        world.RunFor(seconds: 40);
        Array.ForEach(others, other => world.Network.DropLargeMessages("node-2", other, maxBytes: 1400));

        world.Create(TestWorkload.Service("large", Replicas));
        world.RunFor(seconds: 40);

        Assert.Equal(Replicas, CountRunning(world));
    }

    private static int CountRunning(FailoverWorld world) =>
        world
            .State.All<ClusterTask>()
            .Count(static task =>
                task is { ServiceAnnotations.Name: "large", DesiredState: TaskState.Running, Status.State: TaskState.Running }
            );
}
