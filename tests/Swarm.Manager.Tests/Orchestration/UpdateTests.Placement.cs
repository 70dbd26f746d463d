// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Manager.Internal;
using Swarm.Manager.Tests.Orchestration.Support;
using FailureAction = Swarm.Api.UpdateConfig.Types.FailureAction;
using Order = Swarm.Api.UpdateConfig.Types.UpdateOrder;
using State = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.Manager.Tests.Orchestration;

/// <content>Updates whose new tasks do not fit on every node.</content>
public sealed partial class UpdateTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Update_NoNodeForTheNewTask_OldTasksRunOn_AndTheUpdatePausesWithTheReason(bool tooLarge)
    {
        string id = Start(3);
        _world.UpdateService(id, s => Unplaceable(s, tooLarge));
        _world.Advance(60);

        Assert.Equal(3, Updated(id, "web:1"));
        Assert.Equal(State.Paused, _world.Service(id).UpdateStatus.State);
        Assert.StartsWith("update paused due to no suitable node (", _world.Service(id).UpdateStatus.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Update_NoNodeForTheNewTask_Rollback_RestoresTheSpec()
    {
        string id = Start(3, static c => c.FailureAction = FailureAction.Rollback);
        _world.UpdateService(id, static s => Unplaceable(s, tooLarge: true));
        _world.Advance(60);

        Assert.Equal(3, Updated(id, "web:1"));
        Assert.Equal("web:1", _world.Service(id).Spec.Task.Container.Image);
        Assert.Equal(State.RollbackCompleted, _world.Service(id).UpdateStatus.State);
        Assert.StartsWith(
            "update rolled back due to no suitable node (",
            _world.Service(id).UpdateStatus.Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Update_NoNodeForTheNewTask_Continue_WaitsForANode()
    {
        string id = Start(3, static c => c.FailureAction = FailureAction.Continue);
        _world.UpdateService(id, static s => Unplaceable(s, tooLarge: true));
        _world.Advance(60);
        Assert.Equal(3, Updated(id, "web:1"));

        _world.AddNode("large", static n => n.Description.Resources.MemoryBytes = 4000L << 30);
        _world.Advance(120);

        Assert.Equal(3, Updated(id, "web:2"));
        Assert.Equal(State.Completed, _world.Service(id).UpdateStatus.State);
    }

    [Fact]
    public void Update_NoNodeHasTheNewProgramYet_WaitsForIt_WithoutARollback()
    {
        const string Label = ApplicationLabels.ServicePrefix + "web";
        string id = Start(3, static c => c.FailureAction = FailureAction.Rollback);
        _world.UpdateService(id, static s =>
        {
            ServiceSpec spec = s.WithImage("web:2").Clone();
            (spec.Task.Placement ??= new Placement()).Constraints.Add($"engine.labels.{Label} == 2");
            return spec;
        });
        _world.Advance(900);
        Assert.Equal(3, Updated(id, "web:1"));
        Assert.Equal(State.Updating, _world.Service(id).UpdateStatus.State);

        _world.AddNode("new", static n => n.Description.Engine = new EngineDescription { Labels = { [Label] = "2" } });
        _world.Advance(60);

        Assert.Equal(3, Updated(id, "web:2"));
        Assert.Equal(State.Completed, _world.Service(id).UpdateStatus.State);
    }

    [Fact]
    public void Update_NewTaskFitsOnlyIntoThePlaceOfTheOldTask_IsUpdated()
    {
        _world.AddNodes(1);
        string id = _world.CreateService(TestSpecs.Replicated("web", 1, static s => Reserve(s, 5)));
        _world.RunAgents();
        _world.UpdateService(id, static s => s.WithTask(Reserve(s.WithImage("web:2").Clone(), 6).Task));
        _world.Advance(30);

        Assert.Equal(1, Updated(id, "web:2"));
    }

    [Fact]
    public void Update_NewLeader_NodesNotYetReady_UpdateGoesOn()
    {
        string id = Start(3);
        foreach (Node node in _world.View.All<Node>().ToList())
        {
            _world.ChangeNode(node.Id, static n => n.WithStatus(n.Status.WithState(NodeStatus.Types.State.Unknown)));
        }

        Update(id, "web:2");
        _world.Advance(1);

        Assert.Equal(State.Updating, _world.Service(id).UpdateStatus.State);
    }

    private static ServiceSpec Unplaceable(ServiceSpec before, bool tooLarge)
    {
        ServiceSpec spec = before.WithImage("web:2").Clone();
        if (tooLarge)
        {
            return Reserve(spec, 1000);
        }

        spec.Constrain("node.labels.zone==nowhere");
        return spec;
    }

    private static ServiceSpec Reserve(ServiceSpec spec, long gibibytes)
    {
        spec.Task.Resources = new ResourceRequirements { Reservations = new Resources { MemoryBytes = gibibytes << 30 } };
        return spec;
    }
}
