// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Runtime;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests;

/// <summary>Tests how an agent runs the tasks that a manager assigns.</summary>
public sealed class AgentTaskTests
{
    private readonly FakeManager _manager = new("a:1");
    private readonly AgentWorld _world;

    public AgentTaskTests() => _world = new AgentWorld(7, _manager);

    [Fact]
    public void Assignments_TaskWithSecret_RunsAndReportsEachState()
    {
        ClusterTask task = Samples.Task("t1");
        task.Spec.ResourceReferences.Add(new ResourceReference { ResourceId = "x", ResourceType = ResourceType.Secret });
        _manager.Assign(Samples.Put(task), Samples.Put(new Secret { Id = "x" }));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);

        Assert.Equal("x", _world.Executor.World["t1"].SecretSeen);
        TaskState[] states = [.. _manager.Session.States("t1")];
        Assert.Equal(states.Distinct().Order(), states);
        ClusterTaskStatus running = _manager.Session.Last("t1")!;
        Assert.Equal((7, "started"), (running.Container.Pid, running.Message));
        Assert.NotNull(running.Timestamp);

        _world.Executor.World["t1"].Exit(3);
        _world.UntilReported("t1", TaskState.Failed);
        Assert.Equal(3, _manager.Session.Last("t1")!.Container.ExitCode);
        Assert.Contains("3", _manager.Session.Last("t1")!.Err, StringComparison.Ordinal);
    }

    [Fact]
    public void Assignments_SecretIsRemoved_TheNodeForgetsIt()
    {
        var secret = new Secret { Id = "x" };
        _manager.Assign(Samples.Put(Samples.Task("t1")), Samples.Put(secret));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        AssignmentChange removal = Samples.Put(secret);
        removal.Action = AssignmentChange.Types.AssignmentAction.Remove;
        ClusterTask reader = Samples.Task("t2");
        reader.Spec.ResourceReferences.Add(new ResourceReference { ResourceId = "x", ResourceType = ResourceType.Secret });

        _manager.Send(Samples.Incremental("1", "2", removal));
        _manager.Send(Samples.Incremental("2", "3", Samples.Put(reader)));
        _world.UntilReported("t2", TaskState.Running);

        Assert.Null(_world.Executor.World["t2"].SecretSeen);
    }

    // A new leader doesn't have a driver-backed secret until the driver responds. Until then, it sends the task with the desired state
    // ASSIGNED.
    [Fact]
    public void Assignments_NewLeaderDoesNotHaveASecretYet_TaskKeepsIt()
    {
        var isNeeded = new TaskCompletionSource();
        _world.Executors = [new InProcessExecutor(_world.Loop.AddHost("work")).Register("read", async (context, _) =>
            {
                await isNeeded.Task;
                Assert.NotNull(context.GetSecret("password"));
            })];
        ClusterTask task = Samples.Task("t1");
        task.Spec.Generic = InProcessExecutor.Pack(new InProcessSpec { Name = "read" });
        task.Spec.ResourceReferences.Add(new ResourceReference { ResourceId = "x", ResourceType = ResourceType.Secret });
        var secret = new Secret
        {
            Id = "x.t1",
            Spec = new SecretSpec { Annotations = new Annotations { Name = "password" } },
        };
        _manager.Assign(Samples.Put(task), Samples.Put(secret));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);

        _manager.Crash();
        _manager.Assign(Samples.Put(task.WithDesiredState(TaskState.Assigned)));
        _manager.IsUp = true;
        _world.Until(() => _manager.Sessions.Count == 2 && _manager.Session.Assignments.Count > 0, "the new leader");
        _world.For(TimeSpan.FromSeconds(1));
        isNeeded.SetResult();

        _world.UntilReported("t1", TaskState.Complete);
    }

    // A container only finishes starting at its first successful health check, but clients look for it before then.
    [Fact]
    public void Task_WaitsForItsStart_ReportsItsContainer()
    {
        _manager.Assign(Samples.Put(Samples.Task("t1", TaskState.Ready)));
        _world.Start();
        _world.UntilReported("t1", TaskState.Ready);

        Assert.Equal("t1", _manager.Session.Last("t1")!.Container?.ContainerId);
    }

    [Fact]
    public void Assignments_DesiredStateGrows_ShutsDownAndThenDeletes()
    {
        _manager.Assign(Samples.Put(Samples.Task("t1")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);

        _manager.Send(Samples.Incremental("1", "2", Samples.Put(Samples.Task("t1", TaskState.Remove))));
        _world.UntilReported("t1", TaskState.Shutdown);
        Assert.False(_world.Executor.World["t1"].IsRunning);
        Assert.Single(_world.Store.Tasks);

        _manager.Send(Samples.Incremental("2", "3", Samples.RemoveTask("t1")));
        _world.Until(() => _world.Store.Tasks.Count == 0, "the task to be deleted");
        Assert.True(_world.Executor.World["t1"].IsRemoved);
        _world.Until(() => _world.Executor.Calls.Contains("close t1"), "the controller to be closed");
    }

    [Fact]
    public void Assignments_Gap_OpensNewStreamInSameSession()
    {
        _manager.Assign(Samples.Put(Samples.Task("t1")), Samples.Put(Samples.Task("t2")));
        _world.Start();
        _world.UntilReported("t2", TaskState.Running);

        _manager.Assign(Samples.Put(Samples.Task("t2")), Samples.Put(Samples.Task("t3")));
        _manager.Send(Samples.Incremental("5", "6", Samples.RemoveTask("t2")));
        _world.UntilReported("t3", TaskState.Running);

        Assert.Single(_manager.Sessions);
        Assert.Equal(2, _manager.Session.Assignments.Count);
        Assert.True(_manager.Session.Assignments[0].IsCompleted);
        _world.Until(() => _world.Store.Tasks.Count == 2, "the unassigned task to be deleted");
        Assert.True(_world.Executor.World["t1"].IsRemoved);
        Assert.True(_world.Executor.World["t2"].IsRunning);
    }

    [Fact]
    public void Assignments_StreamThatAlwaysBeginsWithAGap_LosesTheSession()
    {
        _manager.Assigned = static () => Samples.Incremental("1", "2");
        _world.Start();
        _world.Until(() => _world.Observer.Events.Contains("lost Aborted"), "the session to be lost");
    }

    [Fact]
    public void Task_NoExecutorForIt_IsRejectedAndSaysWhy()
    {
        _manager.Assign(Samples.Put(Samples.Task("t1", kind: "docker")), Samples.Put(Samples.Task("t2")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Rejected);
        Assert.Contains("'docker' (available: fake)", _manager.Session.Last("t1")!.Err, StringComparison.Ordinal);
        _world.UntilReported("t2", TaskState.Running);
    }

    [Fact]
    public void Task_ExecutorThrowsAnything_ConcernsThisTaskOnly()
    {
        _world.Executor.Failures["create t1"] = new([new NotSupportedException("no such thing")]);
        _world.Executor.Failures["prepare t2"] = new([new TaskControllerException(TaskControllerErrorKind.Temporary, "registry busy")]);
        _world.Executor.Failures["start t3"] = new([new InvalidOperationException("broken")]);
        _manager.Assign([.. Enumerable.Range(1, 4).Select(static i => Samples.Put(Samples.Task($"t{i}")))]);
        _world.Start();
        _world.UntilReported("t1", TaskState.Rejected);
        _world.UntilReported("t2", TaskState.Running);
        _world.UntilReported("t3", TaskState.Failed);
        _world.UntilReported("t4", TaskState.Running);
        Assert.Equal(("no such thing", "broken"), (_manager.Session.Last("t1")!.Err, _manager.Session.Last("t3")!.Err));
    }

    [Fact]
    public void Task_ChoosesItsPortLate_IsReported()
    {
        _manager.Assign(Samples.Put(Samples.Task("t1")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _world.Executor.World["t1"].ListenOn(8080);
        _world.Until(() => _manager.Session.Last("t1")?.PortStatus?.Ports[0].PublishedPort == 8080, "the port to be reported");
        Assert.Equal(TaskState.Running, _manager.Session.Last("t1")!.State);
    }

    [Fact]
    public void Store_FailsForAWhile_NothingIsStartedBeforeItIsWritten()
    {
        var store = new FaultyStore(_world.Store);
        _world.OtherStore = store;
        _manager.Assign(Samples.Put(Samples.Task("t1")));
        store.FailFrom(2); // The first write is PREPARING, the second STARTING.
        _world.Start();
        _world.For(TimeSpan.FromSeconds(20));
        Assert.Equal(0, _world.Executor.World["t1"].Starts);
        Assert.True(_manager.Session.Heartbeats > 2, "the session must continue");
        store.Heal();
        _world.UntilReported("t1", TaskState.Running);
    }
}
