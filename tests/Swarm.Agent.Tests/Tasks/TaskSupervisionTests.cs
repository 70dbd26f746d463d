// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Tests.Agents;
using Outcome = Swarm.Api.Ext.TaskExit.Types.Outcome;

namespace Swarm.Agent.Tests;

/// <summary>Tests timeouts, held tasks, and what a shutdown does to standalone tasks.</summary>
public sealed class TaskSupervisionTests
{
    private readonly FakeManager _manager = new("a:1");
    private readonly ClusterTask _task = Samples.Task("t1", serviceId: "");
    private readonly AgentWorld _world;

    public TaskSupervisionTests()
    {
        _world = new AgentWorld(7, _manager);
        _task.ServiceAnnotations = new Annotations { Name = "sandbox" };
        _manager.Assigned = () => Samples.Complete("1", Samples.Put(_task.Clone()));
    }

    private FakeWork Work => _world.Executor.World["t1"];

    private ClusterTaskStatus Reported => _manager.Session.Last("t1")!;

    [Theory]
    [InlineData("", false)]
    [InlineData("job", true)]
    public void Timeout_AgentRestarts_KeepsTheDeadline(string serviceId, bool isGraceful)
    {
        _task.ServiceId = serviceId;
        Start(TaskSettings.TimeoutLabel.Name, "30s", TaskState.Running);
        _world.For(TimeSpan.FromSeconds(10));
        _world.Crash();
        _world.For(TimeSpan.FromSeconds(10));

        _world.Start().For(TimeSpan.FromSeconds(8));
        Assert.True(Work.IsRunning);
        _world.For(TimeSpan.FromSeconds(4));

        Assert.Equal((TaskState.Failed, "timed out after 30s"), (Reported.State, Reported.Err));
        Assert.Equal(Outcome.TimedOut, TaskExits.Of(Reported).Outcome);
        Assert.Equal(isGraceful, _world.Executor.Calls.Contains("shutdown t1"));
    }

    [Fact]
    public void Timeout_ProgramExitedWhileTheAgentWasDown_KeepsItsExitCode()
    {
        Start(TaskSettings.TimeoutLabel.Name, "30s", TaskState.Running);
        _world.Crash();
        Work.Exit(3);
        _world.For(TimeSpan.FromMinutes(1));

        _world.Start().UntilReported("t1", TaskState.Failed);

        Assert.Equal((Outcome.Exited, 3), (TaskExits.Of(Reported).Outcome, TaskExits.Of(Reported).ExitCode));
    }

    [Fact]
    public void Timeout_DiskIsFull_StillKills()
    {
        var store = new FaultyStore(_world.Store);
        _world.OtherStore = store;
        _world.Executor.Starting = () => store.FailFrom(1);
        Start(TaskSettings.TimeoutLabel.Name, "30s", TaskState.Running);

        _world.For(TimeSpan.FromSeconds(31));

        Assert.False(Work.IsRunning);
    }

    [Fact]
    public void Hold_NoInput_NeverStarts()
    {
        Start(TaskSettings.HoldLabel.Name, "true", TaskState.Ready);
        _world.Crash();
        _world.Start().For(TimeSpan.FromMinutes(1));

        _world.Stop(drain: true);

        Assert.Equal(0, Work.Starts);
        Assert.True(TaskExits.WasStoppedBeforeStart(Reported));
    }

    [Theory]
    [InlineData("swarm.ext.v1.max-output")]
    [InlineData("swarm.ext.v1.ready-port")]
    public void Start_ExecutorLacksTheInterface_FailsToStart(string label)
    {
        Start(label, "80", TaskState.Rejected);

        Assert.Equal(Outcome.FailedToStart, TaskExits.Of(Reported).Outcome);
        Assert.False(Work.IsPrepared);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Stop_StandaloneTask_SurvivesOnlyIfTheNodeReturns(bool returns)
    {
        _world.Options.ShouldKeepIrreplaceableTasks = () => returns;
        _world.Options.IsFinalShutdown = () => !returns;
        _world.Start().UntilReported("t1", TaskState.Running);

        _world.Stop(drain: true);

        Assert.Equal((returns, !returns), (Work.IsRunning, Work.IsRemoved));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Stop_RemovalHasNotBeenSentYet_RemovesTheTask(bool drain)
    {
        _world.Options.ShouldKeepIrreplaceableTasks = static () => true;
        _world.Start().UntilReported("t1", TaskState.Running);
        _task.DesiredState = TaskState.Remove;

        _world.Stop(drain);

        Assert.True(Work.IsRemoved);
        Assert.Empty(_world.Store.Tasks);
    }

    [Theory]
    [InlineData("swarm.ext.v1.timeout", "0s", true)]
    [InlineData("swarm.ext.v1.timeout", "721h", true)]
    [InlineData("swarm.ext.v1.max-output", "-1", true)]
    [InlineData("swarm.ext.v1.ready-port", "0", true)]
    [InlineData("swarm.ext.v1.hold", "true", false)]
    public void Validate_InvalidLabel_Throws(string label, string value, bool isStandalone) =>
        Assert.Throws<SwarmException>(() => TaskSettings.Validate(new Annotations { Labels = { [label] = value } }, isStandalone));

    private void Start(string label, string value, TaskState expected)
    {
        _task.ServiceAnnotations.Labels[label] = value;
        _world.Start().UntilReported("t1", expected);
    }
}
