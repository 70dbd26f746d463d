// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests;

/// <summary>Executors can block their thread, for example while they start processes.</summary>
public sealed class BlockingExecutorTests
{
    private readonly FakeManager _manager = new("a:1");
    private readonly AgentWorld _world;

    public BlockingExecutorTests() => _world = new AgentWorld(21, _manager);

    [Fact]
    public void Starts_ThatBlock_AreLimitedAndDoNotDelayHeartbeats()
    {
        int starts = 0;
        _world.Executor.Starting = () =>
        {
            starts++;
            _world.Host.BlockMailbox(TimeSpan.FromSeconds(1));
        };
        _manager.Assigned = static () =>
            Samples.Complete("1", [.. Enumerable.Range(0, 400).Select(static i => Samples.Put(Samples.Task($"t{i}")))]);
        _world.Start();
        _world.Until(() => starts > 0, "the first start");
        _world.For(TimeSpan.FromSeconds(0.9));
        Assert.Equal(SwarmAgentOptions.MaxExecutorThreads, starts);

        _world.Until(() => _world.Executor.World.Values.All(static work => work.IsRunning), "all tasks to run", TimeSpan.FromMinutes(10));

        // The heartbeat period is 5 s. The starts take 400 s in total, spread over 8 threads.
        Assert.Single(_manager.Sessions);
        Assert.InRange(_manager.Session.Heartbeats, 10, 12);
        Assert.All(_world.Executor.World.Values, static work => Assert.Equal(1, work.Starts));
    }

    [Fact]
    public void Description_ThatBlocks_DoesNotDelayHeartbeats()
    {
        _world.Start();
        _world.Until(() => _manager.Sessions.Count > 0, "a session");
        _world.Executor.Describing = () => _world.Host.BlockMailbox(TimeSpan.FromMinutes(1));
        int before = _manager.Session.Heartbeats;

        _world.For(TimeSpan.FromMinutes(2));

        Assert.InRange(_manager.Session.Heartbeats - before, 23, 25);
    }

    [Fact]
    public void Reconcile_ThatBlocks_DoesNotDelayTheTasksOfOtherExecutors()
    {
        var blocked = new FakeExecutor("blocked") { Reconciling = () => _world.Host.BlockMailbox(TimeSpan.FromMinutes(10)) };
        _world.Executors = [blocked, _world.Executor];
        _manager.Assign(Samples.Put(Samples.Task("t1")));

        _world.Start();

        _world.UntilReported("t1", TaskState.Running);
    }
}
