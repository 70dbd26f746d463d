// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.EndToEnd;
using Swarm.Testing;
using State = Swarm.Api.NodeStatus.Types.State;

namespace Swarm.Manager.Tests.Requests;

public sealed class ImagesServiceTests
{
    private readonly TestState _state = new();

    public ImagesServiceTests()
    {
        PutNode("containers", State.Ready, RuntimeNames.Docker, RuntimeNames.Process);
        PutNode("engine", State.Ready);
        PutNode("offline", State.Down, RuntimeNames.Docker);
        PutNode("processes", State.Ready, RuntimeNames.Process);
    }

    [Fact]
    public void SelectNodes_NoSelection_AreAllNodesWithContainers()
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

        Assert.Contains(node.Id, Select());
        Assert.Equal(
            ["engine", "offline"],
            ImagesService.SelectNodes(_state.View, null, isConfidential: true).Select(static n => n.Id).Order()
        );
        Assert.Single(ImagesService.SelectNodes(_state.View, new ImageNodes { NodeIds = { node.Id } }, isConfidential: true));

        ScaledService Scaled(string id) =>
            new()
            {
                ServiceId = id,
                Name = id,
                Metrics = { "queue" },
            };
        var machine = new ScaledServicesMachine();
        machine.StartLeading(_state.View, _state.Now);
        machine.SetScaledServices(new ScaledServices { Services = { Scaled("other"), Scaled("own") } });
        machine.Follow(1, node.Id);
        ScaledServices sent = Assert.Single(machine.Outputs.Take().OfType<MachineOutput.Send<ScaledServices>>()).Message;
        Assert.Equal([new ScaledService { ServiceId = "other" }, Scaled("own")], sent.Services);
    }

    [Theory]
    [InlineData(RuntimeNames.Process, true, "it does not run containers")]
    [InlineData(RuntimeNames.Docker, false, "Use 'docker load'")]
    [InlineData(RuntimeNames.Docker, true, "is not responding")]
    public void List_NodeThatDoesNotServeIt_ExplainsWhy(string runtime, bool isOurAgent, string text)
    {
        var world = new ManagerWorld();
        FakeNode node = Join(world, runtime, isOurAgent);

        Assert.Contains(text, List(world, node).Error, StringComparison.Ordinal);
    }

    [Fact]
    public void List_NodeStartsListeningLate_WaitsBriefly()
    {
        var world = new ManagerWorld();
        FakeNode node = Join(world, RuntimeNames.Docker, isOurAgent: true);
        node.Mailbox.Post(async () =>
        {
            await Task.Delay(TimeSpan.FromSeconds(5), node.Mailbox.Time, CancellationToken.None);
            TaskStreamServiceTests.Serve(node, static channel =>
                _ = channel.SendInputAsync(new NodeImagesResult { NodeId = "forged" }.ToByteArray(), default)
            );
        });

        Assert.Equal(new NodeImagesResult { NodeId = node.Id }, List(world, node));
    }

    [Fact]
    public void List_NodeDisconnects_IsItsResult()
    {
        var world = new ManagerWorld();
        FakeNode node = Join(world, RuntimeNames.Docker, isOurAgent: true);
        TaskStreamServiceTests.Serve(node, static channel => channel.Abort());

        Assert.Contains("connection to the node was lost", List(world, node).Error, StringComparison.Ordinal);
    }

    [Fact]
    public void Load_NodeStalls_FailsAfterAMinute()
    {
        var world = new ManagerWorld();
        FakeNode node = Join(world, RuntimeNames.Docker, isOurAgent: true);
        TaskStreamServiceTests.Serve(node, static _ => { });

        Task<NodeImagesResult> load = world.Mailbox.RunAsync(async () =>
        {
            using var call = new Images.ImagesClient(world.Local.Invoker).Load();
            await call.RequestStream.WriteAsync(new LoadImagesRequest { Nodes = new ImageNodes { NodeIds = { node.Id } } });
            await call.RequestStream.WriteAsync(new LoadImagesRequest { Data = ByteString.CopyFrom(new byte[256 * 1024]) });
            Assert.True(await call.ResponseStream.MoveNext(default));
            return call.ResponseStream.Current;
        });

        world.Until(() => load.IsCompleted, seconds: 70);
        Assert.Contains("accepted no data for 60 s", world.Ask(() => load).Error, StringComparison.Ordinal);
    }

    private static FakeNode Join(ManagerWorld world, string runtime, bool isOurAgent)
    {
        FakeNode node = world.JoinedNode(Describe(runtime, isOurAgent));
        world.Until(() => world.State.Get<Node>(node.Id) is { Status.State: State.Ready, Description.Engine: not null });
        return node;
    }

    private static EngineDescription Describe(string runtime, bool isOurAgent)
    {
        var engine = new EngineDescription
        {
            Plugins =
            {
                new PluginDescription { Type = RuntimeNames.PluginType, Name = runtime },
            },
        };
        if (isOurAgent)
        {
            engine.Labels[NodeCapabilities.Label(NodeCapabilities.Supervision)] = "true";
        }

        return engine;
    }

    private static NodeImagesResult List(ManagerWorld world, FakeNode node) =>
        world.Ask(async () =>
        {
            var request = new ListImagesRequest { Nodes = new ImageNodes { NodeIds = { node.Id } } };
            using AsyncServerStreamingCall<NodeImagesResult> call = new Images.ImagesClient(world.Local.Invoker).List(request);
            Assert.True(await call.ResponseStream.MoveNext(default));
            return call.ResponseStream.Current;
        });

    private void PutNode(string id, State state, params string[] runtimes)
    {
        var engine = new EngineDescription();
        engine.Plugins.AddRange(runtimes.Select(static r => new PluginDescription { Type = RuntimeNames.PluginType, Name = r }));
        _state.Put(TestObjects.Node(id, state).WithDescription(new NodeDescription { Hostname = id, Engine = engine }));
    }

    private IEnumerable<string> Select(params string[] ids) =>
        ImagesService
            .SelectNodes(_state.View, new ImageNodes { NodeIds = { ids } }, isConfidential: false)
            .Select(static n => n.Id)
            .Order(StringComparer.Ordinal);
}
