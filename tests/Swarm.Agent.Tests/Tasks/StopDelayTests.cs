// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Runtime;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests;

/// <summary>Tests the delay between deciding to stop a task and stopping it.</summary>
public sealed class StopDelayTests
{
    private readonly FakeManager _manager = new("a:1");
    private readonly AgentWorld _world;

    public StopDelayTests() => _world = new AgentWorld(7, _manager);

    [Fact]
    public void Assignments_TaskMustStop_ContinuesForTheDelay()
    {
        ClusterTask task = Start("30");

        Stop(task);
        _world.For(TimeSpan.FromSeconds(28));
        Assert.DoesNotContain("shutdown t1", _world.Executor.Calls);
        Assert.True(_world.Executor.World["t1"].IsRunning);
        Assert.Equal(TaskState.Running, _manager.Session.Last("t1")!.State);

        _world.For(TimeSpan.FromSeconds(4));
        Assert.Contains("shutdown t1", _world.Executor.Calls);
        _world.UntilReported("t1", TaskState.Shutdown);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("0")]
    [InlineData("soon")]
    public void Assignments_WithoutAValidDelay_StopsAtOnce(string? label)
    {
        ClusterTask task = Start(label);

        Stop(task);
        _world.For(TimeSpan.FromSeconds(1));

        Assert.False(_world.Executor.World["t1"].IsRunning);
    }

    [Fact]
    public void Assignments_FirstStopFails_IsRepeatedWithoutTheDelay()
    {
        ClusterTask task = Start("30");
        _world.Executor.Failures["shutdown t1"] = new([new TaskControllerException(TaskControllerErrorKind.Temporary, "busy")]);

        Stop(task);
        _world.For(TimeSpan.FromSeconds(35));

        Assert.False(_world.Executor.World["t1"].IsRunning);
    }

    [Fact]
    public void StopAsync_DelayLongerThanTheLimit_TerminatesTheTask()
    {
        _ = Start("300");

        _world.Stop(drain: true);

        Assert.DoesNotContain("shutdown t1", _world.Executor.Calls);
        Assert.Contains("terminate t1", _world.Executor.Calls);
    }

    private ClusterTask Start(string? label)
    {
        ClusterTask task = Samples.Task("t1");
        task.ServiceAnnotations = new Annotations { Name = "web" };
        if (label is not null)
        {
            task.ServiceAnnotations.Labels[TaskSettings.StopDelayLabel.Name] = label;
        }

        _manager.Assigned = () => Samples.Complete("1", Samples.Put(task));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        return task;
    }

    private void Stop(ClusterTask task) =>
        _manager.Session.Assignments[^1].Send(Samples.Incremental("1", "2", Samples.Put(task.WithDesiredState(TaskState.Shutdown))));
}
