// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests;

public sealed class CleanupRetryTests
{
    private readonly FakeManager _manager = new("a:1");
    private readonly List<DateTimeOffset> _attempts = [];
    private readonly AgentWorld _world;

    public CleanupRetryTests()
    {
        _world = new AgentWorld(31, _manager);
        _manager.Assigned = static () => Samples.Complete("1", Samples.Put(Samples.Task("t1")));
        _world.Executor.World["old"] = new FakeWork { IsRunning = true };
        _world.Executor.Reconciling = () =>
        {
            _attempts.Add(_world.Loop.Now);
            if (_attempts.Count <= 3)
            {
                throw new IOException("device busy");
            }
        };
    }

    [Fact]
    public void Reconcile_Fails_IsRetriedWithBackoffAndKeepsNewerTasks()
    {
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _manager.Send(Samples.Incremental("1", "2", Samples.Put(Samples.Task("t2"))));
        _world.UntilReported("t2", TaskState.Running);
        Assert.True(_world.Executor.World["old"].IsRunning);

        _world.For(TimeSpan.FromMinutes(2));

        Assert.Equal([0, 1, 3, 7], _attempts.Select(at => (int)Math.Round((at - _attempts[0]).TotalSeconds)));
        Assert.Equal(["t1", "t2"], _world.Executor.World.Where(static work => work.Value.IsRunning).Select(static work => work.Key));
    }

    [Fact]
    public void Retry_BeforeTheFirstAssignmentsAreApplied_KeepsTheirTasks()
    {
        _world.Executors = [_world.Executor, new FakeExecutor("slow") { ReconciliationReady = new TaskCompletionSource().Task }];
        _world.Start();

        _world.Until(() => _attempts.Count == 2, "the retry");

        Assert.Equal(2, _world.Executor.Calls.Count(static call => call == "reconcile t1"));
    }

    [Fact]
    public void Stop_DuringTheBackoff_CancelsTheRetry()
    {
        _world.Start();
        _world.Until(() => _attempts.Count == 3, "two retries");

        _world.Stop(drain: false);
        _world.For(TimeSpan.FromMinutes(2));

        Assert.Equal(3, _attempts.Count);
    }
}
