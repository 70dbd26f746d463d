// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.ServiceDiscovery.Selection;
using Swarm.ServiceDiscovery.Tests.Support;
using Mode = Swarm.Api.PortConfig.Types.PublishMode;

namespace Swarm.ServiceDiscovery.Tests.Selection;

/// <summary>Tests which addresses a caller uses to reach a service's tasks.</summary>
public sealed class ClusterTablesTests
{
    private readonly ClusterTables _tables = new(new HashSet<IPAddress> { IPAddress.Parse("10.0.1.9") }, ["front"]);

    public ClusterTablesTests()
    {
        _tables.Put(Make.Node("n1", "192.0.2.1"));
        _tables.Put(Make.Node("n2", "192.0.2.2"));
        _tables.Put(Make.Node("n3", "192.0.2.3", NodeStatus.Types.State.Down));
    }

    [Fact]
    public void Find_TasksThatReportPorts_AreAtTheirNodes()
    {
        _tables.Put(Make.Service("s1", "web"));
        _tables.Put(Make.Task("t1", "s1", "n1", reported: [Make.Port(8001, 8001, name: "http")]));
        _tables.Put(Make.Task("t2", "s1", "n2", reported: [Make.Port(8002, 8002, name: "http")]));
        _tables.Put(Make.Task("t3", "s1", "n3", reported: [Make.Port(8003, 8003, name: "http")]));
        _tables.Put(Make.Task("t4", "s1", "n1", TaskState.Starting, reported: [Make.Port(8004, 8004, name: "http")]));
        _tables.Put(Make.Task("t5", "s1", "n1"));

        Assert.Equal(["t1 192.0.2.1:8001", "t2 192.0.2.2:8002"], Find("WEB"));
        Assert.Empty(Find("unknown"));
    }

    [Fact]
    public void Find_LoopbackPort_IsOnlyForGateways()
    {
        var container = new TaskSpec { Container = new ContainerSpec() };
        _tables.Put(Make.Service("s1", "web"));
        _tables.Put(
            Make.Task("t1", "s1", "n1", reported: [Make.Port(80, 32768, name: PublishedService.LoopbackPortName)]).WithSpec(container)
        );
        _tables.Put(Make.Task("t2", "s1", "n2", reported: [Make.Port(80, 32769)]).WithSpec(container));

        Assert.Equal(["t2 192.0.2.2:32769"], Find("web"));
        Assert.Equal(
            [
                new SwarmEndpoint("t1", "192.0.2.1", 32768)
                {
                    TunnelPort = 80,
                    IsLoopbackOnly = true,
                    NodeId = "n1",
                },
                new SwarmEndpoint("t2", "192.0.2.2", 32769),
            ],
            _tables.Find(new EndpointQuery("web") { IsGateway = true }, out _)
        );
    }

    [Fact]
    public void Find_ProcessWithoutPorts_ListensOnItsNodeAtTheRequestedNumber()
    {
        var process = new TaskSpec { Generic = new GenericRuntimeSpec { Kind = RuntimeNames.Process } };
        _tables.Put(Make.Service("s1", "web"));
        _tables.Put(Make.Task("t1", "s1", "n1").WithSpec(process));
        _tables.Put(Attach(Make.Task("t2", "s1", "n2"), "back", "10.0.2.5/24").WithSpec(process));
        _tables.Put(Make.Task("t3", "s1", "n2").WithSpec(new TaskSpec { Container = new ContainerSpec() }));

        Assert.Equal(["t1 192.0.2.1:8000"], Find("web", "8000"));
        Assert.Empty(Find("web"));
    }

    [Theory]
    [InlineData("192.0.2.1", "198.51.100.1", "198.51.100.1")]
    [InlineData("127.0.0.1", "127.78.2.1", "127.78.2.1")]
    [InlineData("192.0.2.1", "127.0.0.1", "192.0.2.1")]
    [InlineData("192.0.2.1", "example.org", "192.0.2.1")]
    public void Find_NodeAdvertisesAnAddress_UsesItIfOthersCanReachIt(string source, string advertised, string expected)
    {
        _tables.Put(Make.Node("n1", source));
        _tables.Put(Make.Service("s1", "web"));
        _tables.Put(Make.Task("t1", "s1", "n1", reported: [Make.Port(8001, 8001)]));
        _tables.TakeChanges();
        Node node = Make.Node("n1", source);
        node.Description.Engine.Labels[ReportedAddress.AdvertisedLabel] = advertised;

        _tables.Put(node);

        Assert.Equal([$"t1 {expected}:8001"], Find("web"));
        Assert.Equal(expected != source, _tables.TakeChanges().IsAll);
    }

    [Fact]
    public void Find_TasksThatWillStop_AreUsedOnlyWithoutOthers()
    {
        _tables.Put(Make.Service("s1", "web"));
        _tables.Put(Make.Task("t1", "s1", "n1", desired: TaskState.Shutdown, reported: [Make.Port(8001, 8001)]));
        Assert.Equal(["t1 192.0.2.1:8001"], Find("web"));

        _tables.Put(Make.Task("t2", "s1", "n2", reported: [Make.Port(8002, 8002)]));
        Assert.Equal(["t2 192.0.2.2:8002"], Find("web"));
    }

    [Fact]
    public void Find_TasksOnANodeThatIsDown_AreUsedUntilANewTaskRuns()
    {
        _tables.Put(Make.Service("s1", "web"));
        _tables.Put(Make.Task("t1", "s1", "n3", desired: TaskState.Shutdown, reported: [Make.Port(8001, 8001)]));
        _tables.Put(Make.Task("t2", "s1", "n2", TaskState.Starting, reported: [Make.Port(8002, 8002)]));
        Assert.Equal(["t1 192.0.2.3:8001"], Find("web"));

        _tables.Put(Make.Task("t2", "s1", "n2", reported: [Make.Port(8002, 8002)]));
        Assert.Equal(["t2 192.0.2.2:8002"], Find("web"));
    }

    [Fact]
    public void Find_ProgramOfANodeHasEnded_OnlyItsOtherTasksAreUsed()
    {
        ClusterTask inside = Make.Task("t1", "s1", "n1", reported: [Make.Port(8001, 8001)]);
        inside.Spec = new TaskSpec { Generic = new GenericRuntimeSpec { Kind = RuntimeNames.InProcess } };
        _tables.Put(Make.Service("s1", "web"));
        _tables.Put(inside);
        _tables.Put(Make.Task("t2", "s1", "n1", reported: [Make.Port(8002, 8002)]));
        _tables.TakeChanges();
        Node ended = Make.Node("n1", "192.0.2.1", NodeStatus.Types.State.Disconnected);
        ended.Status.Message = StatusText.Create(StatusReason.NodeExited);

        _tables.Put(ended);

        Assert.True(_tables.TakeChanges().IsAll);
        Assert.Equal(["t2 192.0.2.1:8002"], Find("web"));
    }

    [Fact]
    public void Find_PortOnTheHost_IsThePortThatTheTaskReports()
    {
        _tables.Put(Make.Service("s1", "web", Make.Port(80, 0, name: "http"), Make.Port(9000, 0, name: "admin")));
        _tables.Put(Make.Task("t1", "s1", "n1", reported: [Make.Port(9000, 32769), Make.Port(80, 32768)]));

        Assert.Equal(["t1 192.0.2.1:32768"], Find("web"));
        Assert.Equal(["t1 192.0.2.1:32769"], Find("web", "admin"));
        Assert.Equal(["t1 192.0.2.1:32769"], Find("web", "9000"));
        Assert.Empty(Find("web", "metrics"));
    }

    [Fact]
    public void Find_PortOnTheHostThatTheTaskDoesNotReport_IsUsedLast()
    {
        _tables.Put(Make.Service("s1", "web", Make.Port(80, 30000)));
        _tables.Put(Make.Task("t1", "s1", "n1", reported: [Make.Port(8001, 8001)]));
        _tables.Put(Make.Task("t2", "s1", "n2"));

        Assert.Equal(["t1 192.0.2.1:8001", "t2 192.0.2.2:30000"], Find("web"));
    }

    [Fact]
    public void Find_PortOnAllNodes_IsAtEachNodeThatForwardsIt()
    {
        _tables.Put(Make.Node("n4", "192.0.2.4", hasOverlays: true));
        _tables.Put(Make.Node("n5", "192.0.2.5", hasOverlays: true));
        _tables.Put(Make.Service("s1", "web", Make.Port(80, 30000, Mode.Ingress)));
        Assert.Empty(Find("web"));

        _tables.Put(Make.Task("t1", "s1", "n4"));

        Assert.Equal(["n4 192.0.2.4:30000", "n5 192.0.2.5:30000"], Find("web"));
    }

    [Fact]
    public void Find_LocalPort_IsOnlyAtNodesWithATask()
    {
        PortConfig port = Make.Port(80, 30000, Mode.Ingress);
        Service service = Make.Service("s1", "web", port);
        service.Spec.Annotations.Labels[PublishOptions.LabelOf(port)] = new PublishOptions { IsLocal = true }.ToString();
        _tables.Put(service);
        _tables.Put(Make.Task("t1", "s1", "n2"));

        Assert.Equal(["n2 192.0.2.2:30000"], Find("web"));
    }

    [Theory]
    [InlineData("front", "x")]
    [InlineData("back", "10.0.1.9/24")]
    public void Find_SharedNetwork_GivesTheAddressOfTheTask(string network, string ownAddress)
    {
        _tables.Put(Make.Service("s1", "web", Make.Port(8080, 30000, Mode.Ingress)));
        _tables.Put(Attach(Make.Task("t1", "s1", "n1"), network, "10.0.1.5/24"));

        // The caller runs as a task, too.
        _tables.Put(Attach(Make.Task("own", "s2", "n2"), network, ownAddress));

        Assert.Equal(["t1 10.0.1.5:8080"], Find("web"));
        Assert.Equal(["t1 10.0.1.5:9999"], Find("web", "9999"));
    }

    [Fact]
    public void Find_OtherNetwork_GivesThePublishedPort()
    {
        _tables.Put(Make.Service("s1", "web", Make.Port(8080, 30000, Mode.Ingress)));
        _tables.Put(Attach(Make.Task("t1", "s1", "n1"), "back", "10.0.1.5/24"));

        Assert.Equal(["n1 192.0.2.1:30000", "n2 192.0.2.2:30000"], Find("web"));
    }

    [Fact]
    public void TakeChanges_NothingRelevant_IsEmpty()
    {
        _tables.Put(Make.Service("s1", "web"));
        _tables.Put(Make.Task("t1", "s1", "n1", reported: [Make.Port(8001, 8001)]));
        TableChanges first = _tables.TakeChanges();
        Assert.Equal((true, true, "s1"), (first.IsList, first.IsAll, Assert.Single(first.Services)));

        ClusterTask same = Make.Task("t1", "s1", "n1", reported: [Make.Port(8001, 8001)]);
        same.Status.Message = "started";
        _tables.Put(same);
        _tables.Put(Make.Task("t2", "s1", "n1", TaskState.Preparing));
        _tables.Put(Make.Node("n1", "192.0.2.1"));
        Service updated = Make.Service("s1", "web");
        updated.UpdateStatus = new UpdateStatus { Message = "update in progress" };
        _tables.Put(updated);

        TableChanges second = _tables.TakeChanges();
        Assert.Equal((false, false), (second.IsList, second.IsAll));
        Assert.Empty(second.Services);
    }

    private static ClusterTask Attach(ClusterTask task, string network, string address)
    {
        task.Networks.Add(new NetworkAttachment { Network = Make.Network("id-" + network, network), Addresses = { address } });
        return task;
    }

    private string[] Find(string service, string? port = null) =>
        [.. _tables.Find(new EndpointQuery(service, port), out _).Select(static e => $"{e.Id} {e.Host}:{e.Port}")];
}
