// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using NodeState = Swarm.Api.NodeStatus.Types.State;
using State = Swarm.Api.Ext.NetworkTask.Types.State;

namespace Swarm.Manager.Tests.Networking;

/// <summary>Tests how stored objects become items.</summary>
public sealed class NetworkItemsTests
{
    private static readonly SortedSet<string> Networks = new(StringComparer.Ordinal) { "a", "b", "ingress" };

    [Theory]
    [InlineData(TaskState.Pending, TaskState.Running, null)]
    [InlineData(TaskState.Assigned, TaskState.Running, State.Starting)]
    [InlineData(TaskState.Starting, TaskState.Running, State.Starting)]
    [InlineData(TaskState.Running, TaskState.Ready, State.Ready)]
    [InlineData(TaskState.Running, TaskState.Running, State.Ready)]
    [InlineData(TaskState.Running, TaskState.Complete, State.Ready)] // A batch job task.
    [InlineData(TaskState.Running, TaskState.Shutdown, State.Draining)]
    [InlineData(TaskState.Running, TaskState.Remove, State.Draining)]
    [InlineData(TaskState.Starting, TaskState.Shutdown, State.Draining)]
    [InlineData(TaskState.Shutdown, TaskState.Shutdown, null)]
    [InlineData(TaskState.Failed, TaskState.Running, null)]
    public void Task_InEachState_GetsConnectionsOnlyWhileItIsReady(TaskState observed, TaskState desired, State? expected) =>
        Assert.Equal(expected, Item(Running().WithState(observed).WithDesiredState(desired), NetworkSamples.Node("n1"))?.State);

    [Theory]
    [InlineData(TaskState.Running, TaskState.Running, State.Unreachable)]
    [InlineData(TaskState.Running, TaskState.Shutdown, State.Unreachable)] // The managers are replacing it.
    [InlineData(TaskState.Running, TaskState.Remove, State.Starting)] // The service was scaled down.
    [InlineData(TaskState.Starting, TaskState.Running, State.Starting)]
    public void Task_OnANodeThatIsDown_KeepsItsAddresses(TaskState observed, TaskState desired, State expected)
    {
        Node node = NetworkSamples.Node("n1").WithStatus(new NodeStatus { State = NodeState.Down });
        NetworkTask? item = Item(Running().WithState(observed).WithDesiredState(desired), node);

        Assert.Equal(expected, item?.State);
        Assert.Equal([NetworkSamples.AddressOf("a", "t1")], item!.Networks[0].Addresses);
    }

    [Fact]
    public void Task_OnANodeThatStops_IsDraining()
    {
        var leaving = new NodeStatus
        {
            State = NodeState.Disconnected,
            Message = StatusText.Create("any words", StatusReason.NodeStopping),
        };
        Node drained = NetworkSamples.Node("n1");
        drained.Spec.Availability = NodeSpec.Types.Availability.Drain;

        Assert.Equal(State.Draining, Item(Running(), NetworkSamples.Node("n1").WithStatus(leaving))?.State);
        Assert.Equal(State.Draining, Item(Running(), drained)?.State);
        Assert.Equal(State.Ready, Item(Running().WithServiceId(""), drained)?.State);
    }

    [Fact]
    public void Task_OfAService_HasItsNameAndNoAliases()
    {
        ClusterTask task = Running();
        task.Networks[0].Aliases.Add("db");
        task.Spec.Container.Hostname = "{{.Node.Hostname}}-{{.Task.Slot}}";
        Node node = NetworkSamples.Node("n1").WithDescription(new NodeDescription { Hostname = "machine" });

        NetworkTask item = Item(task, node)!;
        Assert.Equal(("web.1.t1", "service", "n1", "machine-1"), (item.Name, item.ServiceId, item.NodeId, item.Hostname));
        Assert.Empty(item.Networks[0].Aliases);
        Assert.Equal(["db"], Item(task.WithServiceId(""), node)!.Networks[0].Aliases);
    }

    [Fact]
    public void Task_WithoutAddresses_HasNoItem()
    {
        Assert.Null(Item(TestObjects.Task("t1", "n1", TaskState.Running), NetworkSamples.Node("n1")));
        Assert.Null(NetworkItems.Create(Running(), null));
    }

    [Fact]
    public void Service_WithVirtualAddresses_HasAliasesAndOnlyPortsOfAllNodes()
    {
        Service service = NetworkSamples.Service("web", "a", "ingress");
        service.Spec.Task = new TaskSpec
        {
            Networks =
            {
                new NetworkAttachmentConfig { Target = "a", Aliases = { "www" } },
            },
        };
        var port = new PortConfig { TargetPort = 80, PublishedPort = 30000 };
        service.Endpoint.Ports.Add(port);
        service.Endpoint.Ports.Add(
            new PortConfig
            {
                TargetPort = 81,
                PublishedPort = 81,
                PublishMode = PortConfig.Types.PublishMode.Host,
            }
        );
        service.Spec.Annotations.Labels[PublishOptions.LabelOf(port)] = "local,address=192.0.2.1";
        service.Spec.Annotations.Labels["com.docker.stack.namespace"] = "shop";

        NetworkService item = Read(NetworkItems.Create(service))!.Service;
        Assert.Equal(["a", "ingress"], item.VirtualAddresses.Select(static a => a.NetworkId));
        Assert.Equal("shop", item.Stack);
        Assert.False(item.ScalesToZero);
        Assert.Equal(["www"], item.VirtualAddresses[0].Aliases);
        Assert.Equal([NetworkSamples.AddressOf("a", "web")], item.VirtualAddresses[0].Addresses);
        Assert.Equal(
            new PublishedServicePort
            {
                Port = port,
                IsLocal = true,
                HostAddress = "192.0.2.1",
            },
            Assert.Single(item.Ports)
        );
    }

    [Theory]
    [InlineData("0..5", true)]
    [InlineData("1..5", false)]
    public void Service_WithARangeOfReplicas_LetsClientsWaitIfTheMinimumIsZero(string range, bool expected)
    {
        Service service = NetworkSamples.Service("web", "a");
        service.Spec.Replicated = new ReplicatedService();
        service.Spec.Annotations.Labels[ScalingSettings.ReplicasLabel] = range;

        Assert.Equal(expected, Read(NetworkItems.Create(service))!.Service.ScalesToZero);
    }

    [Fact]
    public void Service_WithKeepAddressFalse_HasATranslatedPort()
    {
        Service service = NetworkSamples.Service("web", "ingress");
        service.Endpoint.Ports.Add(new PortConfig { TargetPort = 80, PublishedPort = 30000 });
        service.Spec.Annotations.Labels["swarm.ext.v1.publish.80-tcp"] = "keep-address=false";

        Assert.True(Assert.Single(Read(NetworkItems.Create(service))!.Service.Ports).IsTranslated);
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("older node", false)]
    [InlineData("older kernel", false)]
    [InlineData("host port", false)]
    [InlineData("macvlan", false)]
    [InlineData("internal", false)]
    public void Task_AcceptsClientAddresses_OnlyIfItsRepliesReturn(string obstacle, bool accepts)
    {
        var engine = new EngineDescription();
        if (obstacle != "older node")
        {
            engine.Labels[ClientAddresses.Label] = obstacle == "older kernel" ? "needs Linux 5.17" : ClientAddresses.Preserved;
        }

        var ingress = new Network
        {
            Id = "ingress",
            Spec = new NetworkSpec { Ingress = true, Internal = obstacle == "internal" },
        };
        var other = new Network
        {
            Id = "other",
            DriverState = new Driver { Name = obstacle == "macvlan" ? obstacle : "overlay" },
            Ipam = new IPAMOptions { Configs = { new IPAMConfig { Subnet = "10.0.1.0/24" } } },
        };
        var port = new PortConfig { PublishMode = obstacle == "host port" ? PortConfig.Types.PublishMode.Host : default };
        var task = new ClusterTask
        {
            Id = "t1",
            Status = new ClusterTaskStatus { State = TaskState.Running },
            Endpoint = new Endpoint { Ports = { port } },
            Networks =
            {
                new NetworkAttachment { Network = ingress, Addresses = { "10.0.0.5/24" } },
                new NetworkAttachment { Network = other },
            },
        };

        NetworkTask item = Read(
            NetworkItems.Create(task, NetworkSamples.Node("n1").WithDescription(new NodeDescription { Engine = engine }))
        )!.Task;

        Assert.Equal((accepts, accepts ? "10.0.1.0/24" : ""), (item.AcceptsClientAddresses, string.Concat(item.OtherRanges)));
    }

    [Fact]
    public void Service_WithRoundRobin_HasItsNetworksWithoutAddresses()
    {
        Service service = NetworkSamples.Service("web");
        service.Spec.Endpoint = new EndpointSpec { Mode = EndpointSpec.Types.ResolutionMode.Dnsrr };
        service.Spec.Task = new TaskSpec
        {
            Networks =
            {
                new NetworkAttachmentConfig { Target = "b", Aliases = { "www" } },
            },
        };

        NetworkAddresses addresses = Assert.Single(Read(NetworkItems.Create(service))!.Service.VirtualAddresses);
        Assert.Equal("b", addresses.NetworkId);
        Assert.Empty(addresses.Addresses);
        Assert.Equal(["www"], addresses.Aliases);
        Assert.Null(NetworkItems.Create(NetworkSamples.Service("other")));
    }

    [Fact]
    public void Node_WithItsOwnAddressForTasks_UsesThisAddress()
    {
        Node node = NetworkSamples.Node("n1", "a");
        Assert.Equal("address-of-n1", Read(NetworkItems.Create(node))!.Host.Address);
        var engine = new EngineDescription { Labels = { [ReportedAddress.DataPathLabel] = "10.9.0.1" } };

        Assert.Equal("10.9.0.1", Read(NetworkItems.Create(node.WithDescription(new NodeDescription { Engine = engine })))!.Host.Address);
        Assert.Null(NetworkItems.Create(NetworkSamples.Node("n1")));
    }

    [Fact]
    public void DockerEngine_AndItsTasks_HaveNoItems()
    {
        var overlay = new PluginDescription { Type = "Network", Name = "overlay" };
        Node engine = NetworkSamples
            .Node("n1", "a")
            .WithDescription(new NodeDescription { Engine = new EngineDescription { Plugins = { overlay } } });

        Assert.Null(NetworkItems.Create(engine));
        Assert.Null(Item(Running(), engine));

        // A native node also reports its runtimes.
        engine.Description.Engine.Plugins.Add(new PluginDescription { Type = "Runtime", Name = "process" });
        Assert.NotNull(NetworkItems.Create(engine));
        Assert.NotNull(Item(Running(), engine));
    }

    [Fact]
    public void Attachment_WithHostileNames_GetsOnlyALimitedNumberOfValidOnes()
    {
        string[] invalid =
        [
            "",
            "a b",
            "a..b",
            "web.",
            "\u001b[2J",
            "caf\u00e9",
            "a\\b",
            new('x', 64),
            string.Join('.', new string('x', 101).ToArray()),
        ];
        string[] many = [.. Enumerable.Range(0, 1000).Select(static i => $"alias{i}")];

        NetworkTask item = Item(
            NetworkSamples.Attach(Running(), ["database", "DATABASE", .. invalid, .. many]),
            NetworkSamples.Node("n1")
        )!;

        Assert.Equal("database", item.Name);
        Assert.Equal(many[..(ContainerNames.MaxCount - 1)], item.Networks[0].Aliases);
    }

    [Fact]
    public void Attachment_OnAReservedNode_HasNoNames()
    {
        Node node = NetworkSamples.Node("n1");
        node.Description = new NodeDescription { Engine = new EngineDescription { Labels = { [ReservedNodes.Label] = "hostile" } } };
        ClusterTask task = NetworkSamples.Attach(Running(), "example.com", "pg");
        task.Networks[0].Aliases.Add("requested");

        NetworkTask item = Item(task, node)!;

        Assert.Equal("", item.Name);
        Assert.Empty(item.Networks[0].Aliases);
    }

    [Theory]
    [InlineData(TaskState.Starting, 'a', "")]
    [InlineData(TaskState.Running, 'a', "aaaaaaaaaaaa")]
    [InlineData(TaskState.Running, 'w', "")]
    public void Task_OfAService_GetsOnlyItsShortContainerIdFromTheNode(TaskState state, char digit, string expected)
    {
        ClusterTask task = Running().WithState(state);
        task.Status.Container = new ContainerStatus { ContainerId = new string(digit, 64) };
        task.Status.Message = "started" + ContainerNames.Format(["database", "pg"]);

        Assert.Equal(expected, string.Concat(Item(task, NetworkSamples.Node("n1"))!.Networks[0].Aliases));
    }

    private static ClusterTask Running() => NetworkSamples.Task("t1", "n1", TaskState.Running, "a");

    private static NetworkTask? Item(ClusterTask task, Node node) => Read(NetworkItems.Create(task, node))?.Task;

    private static NetworkChange? Read(NetworkItem? item) => item is null ? null : NetworkChange.Parser.ParseFrom(item.Encode(Networks));
}
