// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Manager.Tests.Orchestration.Support;

namespace Swarm.Manager.Tests.Orchestration;

/// <summary>Tests the events that the controllers count for metrics. docs/reference/metrics.md lists them.</summary>
public sealed class ControllerEventTests : IAsyncDisposable
{
    private readonly World _world = new();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Theory]
    [InlineData(false, "replicated restart")]
    [InlineData(true, "global restart")]
    public void Task_Fails_IsARestart(bool isGlobal, string restart)
    {
        _world.AddNodes(1);
        string id = _world.CreateService(isGlobal ? TestSpecs.Global("web") : TestSpecs.Replicated("web", 1));
        _world.RunAgents();
        _world.Events.Clear();

        _world.Report(Assert.Single(_world.Running(id)).Id, TaskState.Failed);
        _world.Advance(10);

        Assert.Equal([restart, "scheduler placement"], _world.Events);
    }

    [Fact]
    public void Node_IsDrained_ItsTaskIsRescheduled()
    {
        _world.AddNodes(2);
        string id = _world.CreateService(TestSpecs.Replicated("web", 1));
        _world.RunAgents();
        _world.Events.Clear();

        _world.SetAvailability(_world.MustRunIn(id, 1).NodeId, NodeSpec.Types.Availability.Drain);
        _world.Advance(10);

        Assert.Equal(["replicated reschedule", "scheduler placement"], _world.Events);
    }

    [Fact]
    public void Service_IsNewOrUpdatedOrScaled_ItsTasksAreOnlyPlaced()
    {
        _world.AddNodes(2);
        string id = _world.CreateService(TestSpecs.Replicated("web", 1));
        _world.RunAgents();
        _world.UpdateService(id, static s => s.WithImage("web:2"));
        _world.Advance(10);
        _world.Scale(id, 2);
        _world.Advance(10);

        Assert.Equal(Enumerable.Repeat("scheduler placement", 3), _world.Events);
    }
}
