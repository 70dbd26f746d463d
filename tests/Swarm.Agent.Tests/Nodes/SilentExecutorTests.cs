// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests;

/// <summary>Tests a node whose executor or networks never respond and ignore cancellation.</summary>
public sealed class SilentExecutorTests
{
    private readonly FakeManager _manager = new("a:1");
    private readonly FakeExecutor _silent = new("silent");
    private readonly TaskCompletionSource _response = new();
    private readonly AgentWorld _world;

    public SilentExecutorTests()
    {
        _world = new AgentWorld(31, _manager);
        _world.Executors = [_silent, _world.Executor];
        _manager.Assigned = static () =>
            Samples.Complete("1", Samples.Put(Samples.Task("t1")), Samples.Put(Samples.Task("t2", kind: "silent")));
    }

    [Fact]
    public void Reconcile_NeverEnds_OnlyTheTasksOfThisExecutorWait()
    {
        _silent.ReconciliationReady = _response.Task;
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        Assert.DoesNotContain("create t2", _silent.Calls);
        _world.Until(
            () => _manager.Session.Request.Description.GetProblem() == "the executor 'silent' has not finished cleaning up old tasks",
            "the problem"
        );

        _response.SetResult();
        _world.UntilReported("t2", TaskState.Running);
        _world.Until(() => _manager.Session.Request.Description.GetProblem().Length == 0, "the description without a problem");
    }

    [Theory]
    [InlineData(false, TaskState.Running)]
    [InlineData(true, TaskState.Running)]
    [InlineData(true, TaskState.Remove)]
    public void Stop_ReconcileNeverEnds_DoesNotWaitForTasksThatTheExecutorNeverReceived(bool drain, TaskState desired)
    {
        _silent.ReconciliationReady = _response.Task;
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _manager.Send(Samples.Incremental("1", "2", Samples.Put(Samples.Task("t2", desired, "silent"))));
        _world.For(TimeSpan.FromMilliseconds(1));
        DateTimeOffset before = _world.Loop.Now;

        _world.Stop(drain);

        Assert.True(_world.Loop.Now - before < _world.Options.DrainTimeout);
        Assert.Equal(!drain, _world.Executor.World["t1"].IsRunning);
    }

    [Fact]
    public void Stop_DrainOfARunningTaskWhoseExecutorIsNeverReady_EndsSoonAfterTheTimeLimit()
    {
        _world.Start();
        _world.UntilReported("t2", TaskState.Running);
        _world.Crash();
        _world.OtherStore = new InMemoryTaskStateStore();
        _manager.Assign(Samples.Put(Samples.Task("t2", kind: "silent").WithStatus(new ClusterTaskStatus { State = TaskState.Running })));
        _silent.ReconciliationReady = _response.Task;
        _world.Start();
        _world.Until(() => _world.Agent.TaskCounts.Count > 0, "the assignment");
        DateTimeOffset before = _world.Loop.Now;

        _world.Stop(drain: true);

        TimeSpan limit = _world.Options.DrainTimeout;
        Assert.InRange(_world.Loop.Now - before, limit, limit + TimeSpan.FromSeconds(13));
        Assert.True(_silent.World["t2"].IsRunning);
    }

    [Fact]
    public void Crash_AfterTheStoreWasLost_TheTasksOfThisExecutorContinue()
    {
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _world.UntilReported("t2", TaskState.Running);
        _world.Crash();
        var store = new InMemoryTaskStateStore();
        _world.OtherStore = store;
        _silent.ReconciliationReady = _response.Task;
        _manager.Assign(
            Samples.Put(Samples.Task("t1").WithStatus(new ClusterTaskStatus { State = TaskState.Running })),
            Samples.Put(Samples.Task("t2", kind: "silent").WithStatus(new ClusterTaskStatus { State = TaskState.Running }))
        );
        _world.Start();
        _world.Until(() => store.Tasks.Count > 0, "the first write");
        _world.Crash();
        _silent.ReconciliationReady = Task.CompletedTask;

        _world.Start();
        _world.For(TimeSpan.FromMinutes(1));

        Assert.Equal((true, 1), (_silent.World["t2"].IsRunning, _silent.World["t2"].Starts));
        Assert.Equal((true, 1), (_world.Executor.World["t1"].IsRunning, _world.Executor.World["t1"].Starts));
    }

    [Fact]
    public void Configure_NeverEnds_TasksOfAllExecutorsRun()
    {
        _silent.ConfigurationReady = _response.Task;
        _world.Start();

        _world.UntilReported("t1", TaskState.Running);
        _world.UntilReported("t2", TaskState.Running);
    }

    [Fact]
    public void Networks_NeverRespond_OnlyTasksWithNetworksOfTheClusterWait()
    {
        ClusterTask local = FakeNetworks.CreateTask("t3");
        local.Networks[0].Addresses.Clear();
        _world.Options.Networks = new FakeNetworks(_world.Executor.Calls) { Ready = _response.Task };
        _manager.Assign(Samples.Put(Samples.Task("t1")), Samples.Put(FakeNetworks.CreateTask("t2")), Samples.Put(local));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _world.UntilReported("t3", TaskState.Running);
        Assert.DoesNotContain("create t2", _world.Executor.Calls);
        MessageAssert.Mentions(_manager.Session.Request.Description.GetProblem(), "not yet removed", "network attachments");

        _response.SetResult();
        _world.UntilReported("t2", TaskState.Running);
        _world.Until(() => _manager.Session.Request.Description.GetProblem().Length == 0, "the description without a problem");
    }
}
