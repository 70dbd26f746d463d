// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests;

/// <summary>Tests an agent that cannot save its task states because the disk is full.</summary>
public sealed class FullDiskTests
{
    private readonly FakeManager _manager = new("a:1");
    private readonly RecordedLog _log = new();
    private readonly AgentWorld _world;

    public FullDiskTests()
    {
        _world = new AgentWorld(31, _manager) { Logger = _log };
        _world.OtherStore = new FaultyStore(_world.Store);
        _manager.Assigned = static () => Samples.Complete("1", Samples.Put(Samples.Task("t1")));
        Disk.FailFrom(1);
        _world.Start();
    }

    [Fact]
    public void FullDisk_IsReportedForTheNodeAndItsWaitingTasks()
    {
        _world.Until(() => Problem() == "disk full", "the description of the node");
        _world.Until(() => _manager.Session.Last("t1")?.Err == "disk full", "the status of the task");

        Assert.Equal("disk full", _world.Agent.Problem);
        Assert.Equal(TaskState.Assigned, _manager.Session.Last("t1")!.State);
        Assert.Equal(_manager.Sessions[0].Id, _manager.Session.Id);
    }

    [Fact]
    public void FullDisk_SpaceIsFreed_TasksContinueAndTheReportEnds()
    {
        _world.Until(() => Problem() == "disk full", "the description of the node");
        Disk.Heal();

        _world.Until(() => _manager.Session.Last("t1") is { State: TaskState.Running, Err: "" }, "the task to run");
        _world.Until(() => Problem() == "", "the end of the problem");
    }

    // The managers only reschedule tasks that haven't started.
    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    [InlineData(6)]
    public void FullDisk_AtAnyWrite_LeavesNoTaskStarting(int write)
    {
        Disk.FailFrom(write);
        _world.For(TimeSpan.FromMinutes(1));

        Assert.NotEqual(TaskState.Starting, _manager.Sessions.SelectMany(static s => s.States("t1")).Last());
    }

    [Fact]
    public void FullDisk_ForLong_IsReportedOnce()
    {
        _world.For(TimeSpan.FromMinutes(9));

        Assert.Single(_log.Events, static name => name == "StatesNotWritten");
        Assert.Equal(2, _manager.Sessions.Count);
        Assert.InRange(_manager.Sessions.Sum(static session => session.States("t1").Count()), 1, 2);
    }

    private FaultyStore Disk => (FaultyStore)_world.OtherStore!;

    private string Problem() => _manager.Sessions.Count == 0 ? "" : _manager.Session.Request.Description.GetProblem();
}
