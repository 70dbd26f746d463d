// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Agent.Networking.Tests.Following;

/// <summary>Tests, with real agents and a real manager, that a task stops only after every node has been notified.</summary>
public sealed class DrainSimulationTests
{
    private const int Nodes = 5;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Tasks_Stop_OnlyWhenNoNodeSendsConnectionsToThem(ulong seed)
    {
        var world = new DrainWorld(seed, Nodes);
        string[] tasks = StartTasks(world);
        StopTasks(world, tasks, seed, static _ => { });

        Assert.Equal(tasks, world.Stopped.Order(StringComparer.Ordinal));
        Assert.Empty(world.StoppedTooEarly);
    }

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Tasks_StopWhileTheLeaderChanges_OnlyWhenNoNodeSendsConnectionsToThem(ulong seed)
    {
        var world = new DrainWorld(seed, Nodes);
        string[] tasks = StartTasks(world);
        StopTasks(world, tasks, seed, stopped =>
        {
            if (stopped % 4 == 0)
            {
                world.LoseLeadership();
            }
        });

        Assert.Equal(tasks, world.Stopped.Order(StringComparer.Ordinal));
        Assert.Empty(world.StoppedTooEarly);
    }

    [Fact]
    public void Leader_HasNoSharedStream_TheNetworksUseTheirOwn()
    {
        var world = new DrainWorld(seed: 1, Nodes, sharesStream: false);
        string[] tasks = StartTasks(world);
        StopTasks(world, tasks, seed: 1, static _ => { });

        Assert.Empty(world.StoppedTooEarly);
    }

    [Fact]
    public async Task Node_ShutsDown_ItsTasksLeaveTheBalancersFirst()
    {
        var world = new DrainWorld(seed: 4, Nodes);
        string[] tasks = StartTasks(world);
        Task stopped = world.Agents[2].StopAsync(drain: true);
        world.Until(() => stopped.IsCompleted, "the agent stops");
        await stopped;

        Assert.Equal(tasks.Where(static (_, i) => i % Nodes == 2), world.Stopped.Order(StringComparer.Ordinal));
        Assert.Empty(world.StoppedTooEarly);
    }

    private static string[] StartTasks(DrainWorld world)
    {
        string[] tasks = [.. Enumerable.Range(10, 12).Select(static i => $"task-{i}")];
        for (int i = 0; i < tasks.Length; i++)
        {
            world.StartTask(tasks[i], i % Nodes);
        }

        return tasks;
    }

    private static void StopTasks(DrainWorld world, string[] tasks, ulong seed, Action<int> afterEach)
    {
        var random = new SeededRandom(seed);
        for (int i = 0; i < tasks.Length; i++)
        {
            world.StopTask(tasks[i]);
            world.RunFor(random.NextTimeSpan(TimeSpan.Zero, TimeSpan.FromMilliseconds(100)));
            afterEach(i);
        }

        world.Until(() => world.Stopped.Count == tasks.Length, "all tasks stop");
    }
}
