// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Testing;
using State = Swarm.Api.NodeStatus.Types.State;

namespace Swarm.Manager.Tests.Requests;

public sealed class ImageRequestsMachineTests
{
    private readonly TestState _state = new();
    private readonly NodeRequestOptions _options = new();
    private readonly NodeRequestsMachine _machine;
    private readonly List<MachineOutput> _outputs = [];

    public ImageRequestsMachineTests()
    {
        _machine = new NodeRequestsMachine(_options, new SeededIdGenerator(new SeededRandom(3)));
        PutNode("containers", State.Ready, RuntimeNames.Docker, RuntimeNames.Process);
        PutNode("engine", State.Ready);
        PutNode("offline", State.Down, RuntimeNames.Docker);
        PutNode("processes", State.Ready, RuntimeNames.Process);
        _machine.StartLeading(_state.View, _state.Now);
    }

    [Fact]
    public void SelectImageNodes_NoSelection_AreAllNodesWithContainers()
    {
        Assert.Equal(["containers", "engine", "offline"], Select());
        Assert.Equal(["processes"], Select("processes", "processes"));
        Assert.Equal(SwarmErrorCode.NotFound, Assert.Throws<SwarmException>(() => Select("none")).Code);
    }

    [Fact]
    public void ReservedNode_GetsImagesAndCredentialsOnlyByName_AndNoDetailsOfOtherServices()
    {
        Node node = _state.View.Get<Node>("containers")!;
        _state.Put(node.WithSpec(new() { Annotations = new() { Labels = { [ReservedNodes.Label] = "ci" } } }));
        ClusterTask task = TestObjects.Task("t1", node.Id, TaskState.Running).WithServiceId("own");
        _state.Put(
            task.WithSpec(ServiceBuilder.Replicated("own").Container(static c => c.Image("own")).OnReservedNodes("ci").Build().Task)
        );
        _machine.StartLeading(_state.View, _state.Now);

        Assert.Contains(node.Id, Select());
        Assert.Equal(["engine", "offline"], _machine.SelectImageNodes(null, isConfidential: true).Select(static n => n.Id).Order());
        Assert.Single(_machine.SelectImageNodes(new ImageNodes { NodeIds = { node.Id } }, isConfidential: true));

        ScaledService Scaled(string id) =>
            new()
            {
                ServiceId = id,
                Name = id,
                Metrics = { "queue" },
            };
        _machine.SetScaledServices(new ScaledServices { Services = { Scaled("other"), Scaled("own") } });
        _machine.Follow(1, node.Id, _state.Now);
        Drain();
        NodeRequest sent = Assert.Single(_outputs.OfType<MachineOutput.Send<NodeRequest>>()).Message;
        Assert.Equal([new ScaledService { ServiceId = "other" }, Scaled("own")], sent.ScaledServices.Services);
    }

    [Fact]
    public void StartImages_ConnectedNode_ReceivesTheRequest()
    {
        _machine.Follow(1, "containers", _state.Now);

        string id = Start("containers");

        Assert.Equal(id, Assert.Single(_outputs.OfType<MachineOutput.Send<NodeRequest>>()).Message.ImagesId);
        _machine.ConnectCall(id, "containers");
        Assert.Null(_machine.NextTimer);
        _machine.EndCall(id);
    }

    [Theory]
    [InlineData("processes", SwarmErrorCode.FailedPrecondition, "it does not run containers")]
    [InlineData("offline", SwarmErrorCode.Unavailable, "is not connected")]
    public void StartImages_NodeThatCannotExecuteIt_IsRejected(string node, SwarmErrorCode code, string text)
    {
        var e = Assert.Throws<SwarmException>(() => Start(node));

        Assert.Equal(code, e.Code);
        Assert.Contains(text, e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void StartImages_DockerEngine_ExplainsWhichCommandsToUse()
    {
        string id = Start("engine");

        _state.Now += _options.NodeConnectTimeout;
        _machine.OnTimer(_state.Now);
        Drain();

        Assert.Contains("Use 'docker load'", Failure(id).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(State.Unknown)]
    [InlineData(State.Disconnected)]
    public void StartImages_ConnectingNode_WaitsBriefly(State state)
    {
        PutNode("early", state);
        PutNode("late", state);
        _machine.StartLeading(_state.View, _state.Now);
        string early = Start("early");
        string late = Start("late");

        _machine.Follow(1, "early", _state.Now);
        _machine.ConnectCall(early, "early");
        _machine.OnTimer(_state.Now + _options.NodeConnectTimeout);
        Drain();

        Assert.Contains("is not connected", Failure(late).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void StopLeading_RequestIsWaiting_Fails()
    {
        string id = Start("containers");

        _machine.StopLeading();
        Drain();

        Assert.Contains("leader changed. Try again", Failure(id).Message, StringComparison.Ordinal);
        Assert.Equal(SwarmErrorCode.NotLeader, Assert.Throws<SwarmException>(() => Start("containers")).Code);
    }

    private void PutNode(string id, State state, params string[] runtimes)
    {
        var engine = new EngineDescription();
        engine.Plugins.AddRange(runtimes.Select(static r => new PluginDescription { Type = RuntimeNames.PluginType, Name = r }));
        _state.Put(TestObjects.Node(id, state).WithDescription(new NodeDescription { Hostname = id, Engine = engine }));
    }

    private IEnumerable<string> Select(params string[] ids) =>
        _machine.SelectImageNodes(new ImageNodes { NodeIds = { ids } }).Select(static n => n.Id).Order(StringComparer.Ordinal);

    private string Start(string node)
    {
        string id = _machine.StartImages(_state.View.Get<Node>(node)!, _state.Now);
        Drain();
        return id;
    }

    private SwarmException Failure(string id) => _outputs.OfType<ImageCallFailure>().Single(f => f.CallId == id).Reason;

    private void Drain()
    {
        for (IReadOnlyList<MachineOutput> outputs = _machine.Outputs.Take(); outputs.Count > 0; outputs = _machine.Outputs.Take())
        {
            _outputs.AddRange(outputs);
        }
    }
}
