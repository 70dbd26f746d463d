// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Tests.Orchestration.Support;
using Order = Swarm.Api.UpdateConfig.Types.UpdateOrder;
using State = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.Manager.Tests.Orchestration;

/// <content>Updates whose new task fits only after other tasks have stopped.</content>
public sealed partial class UpdateTests
{
    [Theory]
    [InlineData(Order.StopFirst)]
    [InlineData(Order.StartFirst)]
    public void Update_FewerButLargerReplicas_WaitsForTheSurplusTaskToStop(Order order)
    {
        _world.AddNodes(1);
        string id = _world.CreateService(TestSpecs.Replicated("web", 2, s => Reserve(s, 3).Update = new UpdateConfig { Order = order }));
        _world.RunAgents();
        _world.Stops = static _ => false;
        _world.UpdateService(id, static s => Reserve(s.WithImage("web:2").WithReplicas(1).Clone(), 6));

        AssertWaitsThenCompletes(id);
    }

    [Theory]
    [InlineData(Order.StopFirst, true)]
    [InlineData(Order.StartFirst, true)]
    [InlineData(Order.StopFirst, false)]
    [InlineData(Order.StartFirst, false)]
    public void Update_HostPortIsBeingReleased_WaitsForIt(Order order, bool isRemoved)
    {
        (string id, string other) = StartOnHostPorts(order, nodes: 1);
        _world.Stops = static _ => false;
        if (isRemoved)
        {
            _world.RemoveService(other);
        }
        else
        {
            MoveToHostPort(other, 9003);
        }

        MoveToHostPort(id, 9002);

        AssertWaitsThenCompletes(id);
    }

    [Theory]
    [InlineData(Order.StopFirst, false)]
    [InlineData(Order.StartFirst, false)]
    [InlineData(Order.StopFirst, true)]
    [InlineData(Order.StartFirst, true)]
    public void Update_HostPortIsReleasedNodeByNode_FollowsTheOtherUpdate(Order order, bool isGlobal)
    {
        (string id, string other) = StartOnHostPorts(order, nodes: 3, isGlobal);
        _world.Edit(other, static s => s.Update.Delay = TestSpecs.Seconds(30));
        MoveToHostPort(other, 9003);
        MoveToHostPort(id, 9002);
        _world.Advance(150);

        Assert.Equal((3, State.Completed), (Updated(id, "web:2"), _world.Service(id).UpdateStatus.State));
    }

    [Theory]
    [InlineData(Order.StopFirst)]
    [InlineData(Order.StartFirst)]
    public void Update_OtherTaskNeverStops_PausesAfterTheStartTimeout(Order order)
    {
        (string id, string other) = StartOnHostPorts(order, nodes: 1);
        _world.Stops = static _ => false;
        _world.RemoveService(other);
        MoveToHostPort(id, 9002);
        _world.Advance(590);
        Assert.Equal(State.Updating, _world.Service(id).UpdateStatus.State);

        _world.Advance(20);
        Assert.Equal((1, State.Paused), (Updated(id, "web:1"), _world.Service(id).UpdateStatus.State));
    }

    [Fact]
    public void Update_NodeOfTheStoppingTaskGoesDown_Pauses()
    {
        _world.AddNodes(1);
        string other = _world.CreateService(TestSpecs.Replicated("other", 1, static s => Reserve(s, 8)));
        _world.AddNode("small", static n => n.Description.Resources.MemoryBytes = 2L << 30);
        string id = _world.CreateService(TestSpecs.Replicated("web", 1, static s => Reserve(s, 1)));
        _world.RunAgents();
        _world.Stops = static _ => false;
        _world.RemoveService(other);
        _world.UpdateService(id, static s => Reserve(s.WithImage("web:2").Clone(), 6));
        _world.Advance(10);
        Assert.Equal(State.Updating, _world.Service(id).UpdateStatus.State);

        _world.TakeDown("n1");
        _world.Advance(10);
        Assert.Equal((1, State.Paused), (Updated(id, "web:1"), _world.Service(id).UpdateStatus.State));
    }

    [Theory]
    [InlineData(Order.StopFirst)]
    [InlineData(Order.StartFirst)]
    public void Update_StoppingTaskFreesTooLittle_PausesAtOnce(Order order)
    {
        (string id, string other) = StartOnHostPorts(order, nodes: 1);
        _world.Stops = static _ => false;
        _world.RemoveService(other);
        _world.UpdateService(id, static s => Unplaceable(s, tooLarge: true));

        Assert.Equal((1, State.Paused), (Updated(id, "web:1"), _world.Service(id).UpdateStatus.State));
    }

    [Fact]
    public void Update_OtherUpdateKeepsItsHostPort_PausesAtOnce()
    {
        (string id, string other) = StartOnHostPorts(Order.StopFirst, nodes: 2, isGlobal: true);
        _world.Edit(other, static s => s.Update.Delay = TestSpecs.Seconds(30));
        Update(other, "other:2");
        _world.Advance(5);
        MoveToHostPort(id, 9002);

        Assert.Equal((2, State.Paused), (Updated(id, "web:1"), _world.Service(id).UpdateStatus.State));
    }

    [Theory]
    [InlineData(Order.StopFirst, false)]
    [InlineData(Order.StartFirst, false)]
    [InlineData(Order.StopFirst, true)]
    [InlineData(Order.StartFirst, true)]
    public void Update_ServicesSwapHostPorts_BothPauseAtOnceAndKeepRunning(Order order, bool isGlobal)
    {
        (string id, string other) = StartOnHostPorts(order, nodes: 2, isGlobal);

        MoveToHostPortsTogether((id, 9002), (other, 9001));
        _world.Advance(10);

        Assert.Equal((2, State.Paused), (Updated(id, "web:1"), _world.Service(id).UpdateStatus.State));
        Assert.Equal((2, State.Paused), (Updated(other, "web:1"), _world.Service(other).UpdateStatus.State));
        Assert.All([id, other], s => Assert.Contains("To swap", _world.Service(s).UpdateStatus.Message, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(9004u, State.Completed)]
    [InlineData(9001u, State.Paused)]
    public void Update_ThreeServicesPassHostPortsOn_CompletesUnlessTheyFormACycle(uint lastPort, State expected)
    {
        (string id, string other) = StartOnHostPorts(Order.StopFirst, nodes: 2);
        string last = _world.CreateService(
            TestSpecs.Replicated("last", 2, static s => s.Publish(80, 9003, PortConfig.Types.PublishMode.Host))
        );
        _world.RunAgents();

        MoveToHostPortsTogether((id, 9002), (other, 9003), (last, lastPort));
        _world.Advance(90);

        Assert.All([id, other, last], s => Assert.Equal(expected, _world.Service(s).UpdateStatus.State));
    }

    private void MoveToHostPortsTogether(params (string Id, uint Port)[] moves) =>
        _world.Do(tx =>
        {
            foreach ((string id, uint port) in moves)
            {
                Service service = tx.Get<Service>(id)!;
                ServiceSpec spec = service.Spec.WithImage($"{service.Spec.Annotations.Name}:2").Clone();
                spec.Endpoint.Ports[0].PublishedPort = port;
                tx.Update(service.WithSpec(spec).WithSpecVersion(new ObjectVersion { Index = tx.EntryIndex }));
            }
        });

    // Runs "web" on host port 9001 and "other" on host port 9002 of every node.
    private (string Web, string Other) StartOnHostPorts(Order order, int nodes, bool isGlobal = false)
    {
        _world.AddNodes(nodes);
        (string, string) ids = (Create("web", 9001), Create("other", 9002));
        _world.RunAgents();
        return ids;

        string Create(string name, uint port)
        {
            ServiceSpec spec = isGlobal ? TestSpecs.Global(name) : TestSpecs.Replicated(name, (ulong)nodes);
            spec.Update = new UpdateConfig { Order = order, Parallelism = 1 };
            spec.Publish(80, port, PortConfig.Types.PublishMode.Host);
            return _world.CreateService(spec);
        }
    }

    private void MoveToHostPort(string id, uint port) => _world.UpdateService(id, s =>
        {
            ServiceSpec spec = s.WithImage($"{s.Annotations.Name}:2").Clone();
            spec.Endpoint.Ports[0].PublishedPort = port;
            return spec;
        });

    private void AssertWaitsThenCompletes(string id)
    {
        _world.Advance(40);
        Assert.Equal((1, State.Updating), (Updated(id, "web:1"), _world.Service(id).UpdateStatus.State));

        _world.Stops = static _ => true;
        _world.Advance(30);
        Assert.Equal((1, State.Completed), (Updated(id, "web:2"), _world.Service(id).UpdateStatus.State));
    }
}
