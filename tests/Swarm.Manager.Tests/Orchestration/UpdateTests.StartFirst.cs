// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Tests.Orchestration.Support;
using Order = Swarm.Api.UpdateConfig.Types.UpdateOrder;
using State = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.Manager.Tests.Orchestration;

/// <content>Start-first updates whose new task does not fit beside the old one.</content>
public sealed partial class UpdateTests
{
    [Theory]
    [InlineData("port", false, 1)]
    [InlineData("port", false, 0)]
    [InlineData("port", true, 1)]
    [InlineData("limit", false, 2)]
    [InlineData("gpu", false, 1)]
    [InlineData("memory", false, 1)]
    [InlineData("memory", true, 1)]
    public void StartFirst_NoRoomBesideTheOldTask_UpdatesAndRollsBackOneReplicaAtATime(string scarce, bool isGlobal, ulong parallelism)
    {
        string id = StartExclusive(scarce, nodes: 3, isGlobal, parallelism);

        Update(id, "web:2");
        _world.Advance(60);
        Assert.Equal((3, State.Completed), (Updated(id, "web:2"), _world.Service(id).UpdateStatus.State));

        _world.RollBack(id);
        _world.Advance(60);
        Assert.Equal((3, State.RollbackCompleted), (Updated(id, "web:1"), _world.Service(id).UpdateStatus.State));
        Assert.Equal(2, FewestServing(id, atStart: 3));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(0)]
    public void StartFirst_OneSpareNode_KeepsAllReplicasRunning(ulong parallelism)
    {
        string id = StartExclusive("port", nodes: 4, parallelism: parallelism);
        _world.Stops = static _ => false;
        Update(id, "web:2");
        _world.Advance(30);
        _world.Stops = static _ => true;
        _world.Advance(60);

        Assert.Equal((3, 3), (Updated(id, "web:2"), FewestServing(id, atStart: 3)));
    }

    [Fact]
    public void StartFirst_SpareNodeIsReconnecting_WaitsForIt()
    {
        string id = StartExclusive("port", nodes: 4);
        string spare = _world.View.All<Node>().Single(n => !_world.Running(id).Exists(t => t.NodeId == n.Id)).Id;
        _world.TakeDown(spare, NodeStatus.Types.State.Unknown);
        Update(id, "web:2");
        _world.Advance(20);
        _world.BringBack(spare);
        _world.Advance(60);

        Assert.Equal((3, 3), (Updated(id, "web:2"), FewestServing(id, atStart: 3)));
    }

    [Fact]
    public void StartFirst_AnotherUpdateUsesTheSpareRoom_WaitsForIt()
    {
        string id = StartExclusive("memory", nodes: 5);
        string other = _world.CreateService(TestSpecs.Replicated("other", 1, static s => MakeExclusive(s, "memory", parallelism: 1)));
        _world.RunAgents();
        _world.OnRun = t => t.ServiceId == other ? TaskState.Starting : TaskState.Running;
        Update(other, "other:2");
        Update(id, "web:2");
        _world.Advance(30);
        _world.OnRun = static _ => TaskState.Running;
        _world.Advance(60);

        Assert.Equal((3, 3), (Updated(id, "web:2"), FewestServing(id, atStart: 3)));
    }

    [Fact]
    public void StartFirst_CanaryWithoutRoom_ReplacesOnlyTheCanary()
    {
        string id = StartExclusive("port", nodes: 3);
        _world.UpdateService(id, static s => ServiceBuilder.From(s.WithImage("web:2")).Canary(1));
        _world.Advance(120);

        Assert.Equal((2, 1), (Updated(id, "web:1"), Updated(id, "web:2")));
    }

    [Fact]
    public void StartFirst_NewLeaderWhileTheOldTaskStops_Finishes()
    {
        string id = StartExclusive("port", nodes: 3, parallelism: 0);
        _world.Stops = static _ => false;
        Update(id, "web:2");
        _world.Advance(10);
        _world.StartNewTerm();
        _world.Advance(10);
        _world.Stops = static _ => true;
        _world.Advance(60);

        Assert.Equal((3, 2), (Updated(id, "web:2"), FewestServing(id, atStart: 3)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void StartFirst_NewTaskFitsNowhere_PausesAtOnce(bool tooLarge)
    {
        string id = Start(3, static c => c.Order = Order.StartFirst);
        _world.UpdateService(id, s => Unplaceable(s, tooLarge));

        Assert.Equal((3, State.Paused), (Updated(id, "web:1"), _world.Service(id).UpdateStatus.State));
    }

    private string StartExclusive(string scarce, int nodes, bool isGlobal = false, ulong parallelism = 1)
    {
        for (int i = 1; i <= nodes; i++)
        {
            _world.AddNode($"n{i}", static n => n.Description.Resources.Generic.Add(OneGpu()));
        }

        void Configure(ServiceSpec spec) => MakeExclusive(spec, scarce, parallelism);
        string id = _world.CreateService(isGlobal ? TestSpecs.Global("web", Configure) : TestSpecs.Replicated("web", 3, Configure));
        _world.RunAgents();
        Assert.Equal(3, Updated(id, "web:1"));
        _world.Changes.Clear();
        return id;
    }

    private static void MakeExclusive(ServiceSpec spec, string scarce, ulong parallelism)
    {
        spec.Update = new UpdateConfig { Order = Order.StartFirst, Parallelism = parallelism };
        spec.Rollback = spec.Update.Clone();
        switch (scarce)
        {
            case "port":
                spec.Publish(80, 3478, PortConfig.Types.PublishMode.Host);
                break;
            case "limit":
                spec.Task.Placement = new Placement { MaxReplicas = 1 };
                break;
            case "gpu":
                spec.Task.Resources = new ResourceRequirements { Reservations = new Resources { Generic = { OneGpu() } } };
                break;
            default:
                Reserve(spec, 5);
                break;
        }
    }

    private static GenericResource OneGpu() =>
        new()
        {
            DiscreteResourceSpec = new() { Kind = "gpu", Value = 1 },
        };

    private int FewestServing(string id, int atStart)
    {
        int serving = atStart;
        int fewest = atStart;
        foreach (Store.StoreChange change in _world.Changes)
        {
            serving += Count(change.New) - Count(change.Old);
            fewest = Math.Min(fewest, serving);
        }

        return fewest;

        int Count(object? o) =>
            o is ClusterTask { DesiredState: TaskState.Running, Status.State: TaskState.Running } task && task.ServiceId == id ? 1 : 0;
    }
}
