// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests;

/// <summary>Tests an agent that restarts while its tasks keep running.</summary>
public sealed class AgentRestartTests
{
    private readonly FakeManager _manager = new("a:1");
    private readonly AgentWorld _world;

    public AgentRestartTests() => _world = new AgentWorld(7, _manager);

    [Fact]
    public void Crash_NoManagerReachable_TasksGoOnAndAreNotStartedTwice()
    {
        _manager.Assign(Samples.Put(Samples.Task("t1")), Samples.Put(Samples.Task("done")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _world.UntilReported("done", TaskState.Running);
        _world.Executor.World["done"].Exit(0);
        _world.UntilReported("done", TaskState.Complete);
        _world.Crash();
        _manager.Crash();
        _world.Executor.World["stray"] = new FakeWork { IsRunning = true, Starts = 1 };

        _world.Start();
        _world.For(TimeSpan.FromMinutes(10));

        Assert.Equal((TaskState.Running, TaskState.Complete), (_world.Executor.States["t1"], _world.Executor.States["done"]));
        Assert.NotEmpty(_world.Executor.Hostname);
        Assert.True(_world.Executor.World["t1"].IsRunning);
        Assert.All(["t1", "done"], id => Assert.Equal(1, _world.Executor.World[id].Starts));
        Assert.True(_manager.Calls.Count(static call => call is "Session" or "Capabilities") > 50, "the agent must continue to retry");

        _manager.IsUp = true;
        _world.UntilReported("t1", TaskState.Running);
        _world.UntilReported("done", TaskState.Complete);
        _world.Until(() => _world.Executor.Calls.Contains("reconcile done,t1"), "the removal of other work");
        Assert.False(_world.Executor.World["stray"].IsRunning);
        _world.Executor.World["t1"].Exit(1);
        _world.UntilReported("t1", TaskState.Failed);
    }

    [Fact]
    public void Crash_TaskUnassignedMeanwhile_IsRemovedAfterRestart()
    {
        _manager.Assign(Samples.Put(Samples.Task("t1")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _world.Crash();
        _manager.Assign();
        _world.Start();
        _world.Until(() => _world.Store.Tasks.Count == 0, "the task to be deleted");
        Assert.True(_world.Executor.World["t1"].IsRemoved);
    }

    // The managers' view of the task can be stale.
    [Theory]
    [InlineData(TaskState.Assigned)]
    [InlineData(TaskState.Running)]
    public void Start_StoreWasLost_WorkContinuesUntilAManagerSendsTheTasks(TaskState known)
    {
        _world.Options.Networks = new FakeNetworks(_world.Executor.Calls);
        _manager.Assign(Samples.Put(FakeNetworks.CreateTask("t1")), Samples.Put(FakeNetworks.CreateTask("old")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _world.UntilReported("old", TaskState.Running);
        _world.Crash();
        _manager.Crash();
        _world.OtherStore = new InMemoryTaskStateStore();
        _world.Executor.Calls.Clear();

        _world.Start();
        _world.For(TimeSpan.FromMinutes(10));

        Assert.All(_world.Executor.World.Values, static work => Assert.True(work.IsRunning));
        Assert.DoesNotContain(_world.Executor.Calls, static call => call.StartsWith("reconcile", StringComparison.Ordinal));

        _manager.Assign(Samples.Put(FakeNetworks.CreateTask("t1").WithStatus(new ClusterTaskStatus { State = known })));
        _manager.IsUp = true;
        _world.Until(() => _manager.Sessions.Count == 2, "a new session");
        _world.UntilReported("t1", TaskState.Running);

        string[] expected = ["connections of all tasks", "connections t1", "reconcile t1", "create t1"];
        Assert.Equal(expected, _world.Executor.Calls.Where(expected.Contains));
        Assert.Equal((true, 1), (_world.Executor.World["t1"].IsRunning, _world.Executor.World["t1"].Starts));
        Assert.False(_world.Executor.World["old"].IsRunning);
        Assert.Equal("", _manager.Sessions[1].Request.Description.GetProblem());
    }

    // For example, after the machine's disk is restored from a backup.
    [Theory]
    [InlineData(TaskState.Accepted)]
    [InlineData(TaskState.Preparing)]
    [InlineData(TaskState.Ready)]
    [InlineData(TaskState.Starting)]
    public void Start_StoreIsOld_WorkContinuesUntilAManagerSendsTheTasks(TaskState stored)
    {
        _world.Options.Networks = new FakeNetworks(_world.Executor.Calls);
        ClusterTask[] tasks = [.. ((string[])["t1", "t2", "old"]).Select(static id => FakeNetworks.CreateTask(id))];
        _manager.Assign([.. tasks.Select(Samples.Put)]);
        _world.Start();
        Assert.All(tasks, task => _world.UntilReported(task.Id, TaskState.Running));
        _world.Crash();
        _manager.Crash();
        var store = new InMemoryTaskStateStore();
        _world.OtherStore = store;
        store.WriteAsync([new("t1", new StoredTask(tasks[0], new ClusterTaskStatus { State = stored }, true))], CancellationToken.None);
        _world.Executor.Calls.Clear();

        _world.Start();
        _world.For(TimeSpan.FromMinutes(10));
        Assert.All(_world.Executor.World.Values, static work => Assert.True(work.IsRunning));

        _manager.Assign([.. tasks.Take(2).Select(Samples.Put)]);
        _manager.IsUp = true;
        _world.Until(() => _manager.Sessions.Count == 2, "a new session");
        _world.UntilReported("t1", TaskState.Running);
        _world.UntilReported("t2", TaskState.Running);

        string[] expected = ["connections of all tasks", "create t1", "connections t1,t2", "reconcile t1,t2", "create t2"];
        Assert.Equal(expected, _world.Executor.Calls.Where(expected.Contains));
        Assert.All(["t1", "t2"], id => Assert.Equal((true, 1), (_world.Executor.World[id].IsRunning, _world.Executor.World[id].Starts)));
        Assert.False(_world.Executor.World["old"].IsRunning);
    }

    [Fact]
    public void StopAsync_NoDrain_LeavesTasksForTheNextAgent()
    {
        _manager.Assign(Samples.Put(Samples.Task("t1")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _world.Stop(drain: false);
        Assert.True(_world.Executor.World["t1"].IsRunning);
        Assert.Equal(0, _world.Connector.Open);
        long calls = _manager.Calls.Count;
        _world.For(TimeSpan.FromMinutes(1));
        Assert.Equal(calls, _manager.Calls.Count);

        _world.Start();
        _world.Until(() => _manager.Sessions.Count == 2, "a new session");
        _world.UntilReported("t1", TaskState.Running);
        Assert.Equal(1, _world.Executor.World["t1"].Starts);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Start_WithoutTheExecutorOfARunningTask_TaskWaitsForTheExecutor(bool storeWasLost)
    {
        _manager.Assign(Samples.Put(Samples.Task("t1")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _world.Stop(drain: false);
        IReadOnlyList<IExecutor> executors = _world.Executors;

        _world.Executors = [new FakeExecutor("other")];
        _world.OtherStore = storeWasLost ? new InMemoryTaskStateStore() : null;
        _manager.Assign(Samples.Put(Samples.Task("t1").WithStatus(new ClusterTaskStatus { State = TaskState.Running })));
        _world.Start();
        _world.Until(() => _manager.Sessions.Count == 2, "a new session");
        _world.For(TimeSpan.FromMinutes(10));
        Assert.True(_manager.Session.Last("t1") is null or { State: TaskState.Running });
        MessageAssert.Mentions(_manager.Session.Request.Description.GetProblem(), "runtime 'fake'", "without that executor");
        _world.Stop(drain: false);

        _world.Executors = executors;
        _world.Start();
        _world.Until(() => _manager.Session.Request.Description.GetProblem().Length == 0, "a session without the problem");
        Assert.Equal((true, 1), (_world.Executor.World["t1"].IsRunning, _world.Executor.World["t1"].Starts));
        _world.Executor.World["t1"].Exit(1);
        _world.UntilReported("t1", TaskState.Failed);
    }
}
