// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Networking.Internal;
using Swarm.Networking.Ipsec;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Overlays;
using static Swarm.Agent.Networking.Tests.Mapping.Cluster;
using TaskState = Swarm.Api.Ext.NetworkTask.Types.State;

namespace Swarm.Agent.Networking.Tests.Mapping;

/// <summary>Tests the desired state that is derived from the network content.</summary>
public sealed class DesiredNetworksTests
{
    private static readonly LocalTask Own = LocalTask.Create(TaskObject(1, IngressNetwork(), BackNetwork()), "test-task1")!;
    private readonly DesiredNetworks _desired = new();

    [Fact]
    public void Mtu_LinkOfAVpn_LeavesSpaceForTheTunnel() =>
        Assert.Equal(
            1230,
            Assert.Single(_desired.Create(Content(BackNetwork()), Settings with { LinkMtu = 1280 }, [Own], []).Networks).Mtu
        );

    [Fact]
    public void Task_IsConnectedToItsNetworks_AndReachesTheOutsideThroughTheNetworkForPorts()
    {
        HostNetworks desired = Create(
            [BackNetwork(), IngressNetwork(), NodeItem(1), NodeItem(2), Web(1, 1), Web(2, 2), WebService()],
            [Own]
        );

        OverlayNetwork back = desired.Networks.Single(static n => n.Name == "back");
        OverlayNetwork ingress = desired.Networks.Single(static n => n.Name == "ingress");
        OverlayEndpoint inBack = Assert.Single(back.Endpoints),
            inIngress = Assert.Single(ingress.Endpoints);
        Assert.Equal(("task1", "test-task1", "eth1", false), (inBack.Name, inBack.Namespace, inBack.Interface, inBack.IsDefaultRoute));
        Assert.Equal(("eth0", true), (inIngress.Interface, inIngress.IsDefaultRoute));
        Assert.Equal([Ip("10.0.1.11")], inBack.Addresses);
        Assert.Equal((true, false), (ingress.HasUplink, back.HasUplink));
        Assert.Equal((false, true), (ingress.HasNames, back.HasNames));
        Assert.Equal((4097u, 1450, "10.0.1.201"), (back.Id, back.Mtu, $"{back.BalancerAddresses[0]}"));
        Assert.Equal(
            ["10.0.1.12 at 192.168.60.2", "10.0.1.202 at 192.168.60.2"],
            back.Peers.Select(static p => $"{p.Addresses[0]} at {p.Host}")
        );
        PublishedPort port = Assert.Single(ingress.Ports);
        Assert.Equal(
            (IpvsProtocol.Tcp, (ushort)30000, "web", (ushort)8080, false),
            (port.Protocol, port.Port, port.Service, port.TargetPort, port.IsLocal)
        );
        Assert.Empty(_desired.Problems);
    }

    [Fact]
    public void Tasks_GetConnections_OnlyWhileTheyAreReady()
    {
        HostNetworks desired = Create(
            [
                BackNetwork(),
                NodeItem(1),
                NodeItem(2),
                WebService(),
                Web(1, 1),
                Web(2, 2, TaskState.Starting, static t => t.Hostname = "second"),
                Web(3, 2, TaskState.Draining),
                Web(4, 2),
            ],
            [Own]
        );

        OverlayNetwork back = Assert.Single(desired.Networks);
        OverlayService web = Assert.Single(back.Services);
        Assert.Equal([Ip("10.0.1.2")], web.VirtualAddresses);
        Assert.Equal(
            ["web.1.task1 1", "web.3.task3 0", "web.4.task4 1"],
            web.Backends.Select(static b => $"{b.Name} {b.Weight}").Order(StringComparer.Ordinal)
        );

        // Each task has its own name, even while it is starting or stopping.
        Assert.Equal(
            ["web.2.task2 second 10.0.1.12", "web.3.task3  10.0.1.13"],
            back.Names.Select(static n => $"{n.Name} {string.Join(',', n.Aliases)} {n.Addresses[0]}").Order(StringComparer.Ordinal)
        );
    }

    [Fact]
    public void TasksOnANodeThatIsDown_GetConnections_UntilANewTaskIsReady()
    {
        NetworkChange[] cluster =
        [
            BackNetwork(),
            NodeItem(1),
            NodeItem(2),
            WebService(),
            Web(1, 2, TaskState.Unreachable),
            Web(2, 1, TaskState.Starting),
        ];
        OverlayNetwork before = Create(cluster, [Own]).Networks[0];
        OverlayNetwork after = Create([.. cluster[..^1], Web(2, 1)], [Own]).Networks[0];

        Assert.Equal(["web.1.task1 1"], before.Services[0].Backends.Select(static b => $"{b.Name} {b.Weight}"));
        Assert.DoesNotContain(before.Names, static n => n.Name == "web.1.task1");
        Assert.Equal(["web.2.task2 1"], after.Services[0].Backends.Select(static b => $"{b.Name} {b.Weight}"));
        Assert.Contains(after.Names, static n => n.Name == "web.1.task1");
    }

    [Fact]
    public void TaskThatStops_GetsNoNewConnectionsFromItsOwnNode_BeforeTheManagersKnowIt()
    {
        NodeSettings settings = Settings with { StoppingTasks = ["task1"] };
        HostNetworks desired = _desired.Create(Content(BackNetwork(), NodeItem(1), WebService(), Web(1, 1)), settings, [Own], []);

        Assert.Equal(0, Assert.Single(Assert.Single(desired.Networks[0].Services).Backends).Weight);
    }

    [Fact]
    public void Node_WithoutTasksAndPorts_HasNoNetworks()
    {
        Assert.Empty(Create([BackNetwork(), IngressNetwork(), NodeItem(1), NodeItem(2), Web(2, 2)], []).Networks);

        // A published port needs the ingress network on every node.
        Assert.Equal("ingress", Assert.Single(Create([BackNetwork(), IngressNetwork(), WebService(), Web(2, 2)], []).Networks).Name);
    }

    [Fact]
    public void InternalNetwork_HasNoWayToTheOutside()
    {
        NetworkChange network = Network(Back, "back", 4097, "10.0.1.0/24", "10.0.1.201/24", static s => s.Internal = true);
        OverlayNetwork back = Assert.Single(Create([network, NodeItem(1), Web(1, 1)], [Own]).Networks);

        Assert.Equal((false, false), (back.HasUplink, back.Endpoints[0].IsDefaultRoute));
    }

    [Fact]
    public void Options_SetTheMtuDirectReturnAndEncryption()
    {
        NetworkChange[] changes = [BackNetwork(("com.docker.network.driver.mtu", "9000"), ("dsr", ""), ("encrypted", "")), NodeItem(1)];
        Assert.Empty(Create(changes, [Own]).Networks);
        Assert.Contains("encrypted, but the managers have not sent keys", Assert.Single(_desired.Problems), StringComparison.Ordinal);

        NodeSettings settings = Settings with { Keys = [new VxlanKey(1, new byte[16])], LinkMtu = 1400 };
        OverlayNetwork back = Assert.Single(_desired.Create(Content(changes), settings, [Own], []).Networks);
        Assert.Equal((8950, true, true), (back.Mtu, back.IsDirectReturn, back.IsEncrypted));
        back = Assert.Single(_desired.Create(Content(BackNetwork()), settings, [Own], []).Networks);
        Assert.Equal((1350, false, false), (back.Mtu, back.IsDirectReturn, back.IsEncrypted));
    }

    [Fact]
    public void Ports_CanBeLocalAndOnOneAddress()
    {
        NetworkChange service = WebService(static s => (s.Ports[0].IsLocal, s.Ports[0].HostAddress) = (true, "192.168.60.1"));
        PublishedPort port = Assert.Single(Assert.Single(Create([IngressNetwork(), service], []).Networks).Ports);

        Assert.Equal((true, Ip("192.168.60.1")), (port.IsLocal, port.HostAddress));
    }

    [Fact]
    public void ClientAddresses_AreKeptInIngress_ExceptForTasksThatDoNotAcceptThem()
    {
        NetworkChange[] items =
        [
            BackNetwork(),
            IngressNetwork(),
            NodeItem(1),
            NodeItem(2),
            NodeItem(3),
            WebService(),
            Web(3, 3, TaskState.Starting),
            Web(2, 2, change: static t =>
                t.MergeFrom(new NetworkTask { AcceptsClientAddresses = true, OtherRanges = { "10.0.1.0/24", "bad" } })
            ),
        ];
        HostNetworks desired = Create(items, [Own]);

        ClientAddressPreservation kept = desired.Networks.Single(static n => n.Name == "ingress").ClientAddressPreservation!;
        Assert.Equal(["02420A0000CA", "02420A0000CB"], kept.Balancers.Select(static b => $"{b}"));
        Assert.Equal([Ip("10.0.0.13")], kept.ExceptTasks);
        Assert.Equal([IPNetwork.Parse("10.0.1.0/24")], kept.ExceptClients);
        Assert.Null(desired.Networks.Single(static n => n.Name == "back").ClientAddressPreservation);
        Assert.Same(desired, Create(items, [Own]));

        NetworkChange translated = WebService(static s => s.Ports[0].IsTranslated = true);
        Assert.True(Assert.Single(Assert.Single(Create([IngressNetwork(), translated], []).Networks).Ports).IsTranslated);
    }

    [Fact]
    public void PortInHostMode_LeadsOnlyToItsTask()
    {
        var ports = new PortConfig
        {
            PublishMode = PortConfig.Types.PublishMode.Host,
            PublishedPort = 8081,
            TargetPort = 80,
        };
        OverlayNetwork back = Assert.Single(
            Create([BackNetwork(), NodeItem(1), NodeItem(2), WebService(), Web(1, 1), Web(2, 2)], [Own with { Ports = [ports] }]).Networks
        );

        PublishedPort port = Assert.Single(back.Ports);
        Assert.Equal(((ushort)8081, (ushort)80, true), (port.Port, port.TargetPort, port.IsLocal));
        Assert.Equal([Ip("10.0.1.11")], Assert.Single(back.Services.Single(s => s.Name == port.Service).Backends).Addresses);
    }

    [Fact]
    public void Container_IsConnectedByItsEngine()
    {
        var container = new ContainerEndpoint("e1", Back, "task1", [Ip("10.0.1.11")], "sw123");
        OverlayNetwork back = Assert.Single(
            _desired.Create(Content(BackNetwork(), NodeItem(1), Web(1, 1)), Settings, [], [container]).Networks
        );

        OverlayEndpoint endpoint = Assert.Single(back.Endpoints);
        Assert.Equal((true, "sw123", "task1"), (endpoint.IsExternal, endpoint.Interface, endpoint.Name));
        Assert.False(back.HasUplink);
    }

    [Fact]
    public void Container_ReachesTheOutsideThroughTheNetworkForPorts()
    {
        var container = new ContainerEndpoint("e1", Ingress, "task1", [Ip("10.0.0.11")], "sw123");
        HostNetworks desired = _desired.Create(Content(IngressNetwork(), NodeItem(1), Web(1, 1)), Settings, [], [container]);

        Assert.True(Assert.Single(desired.Networks).HasUplink);
        HostNetworksValidator.ThrowIfInvalid(desired);
    }

    [Fact]
    public void Names_OfServices_DoNotLeadToSingleTasks()
    {
        HostNetworks desired = Create(
            [
                BackNetwork(),
                NodeItem(1),
                Web(1, 1, TaskState.Ready, static t => t.Hostname = "WEB"),
                WebService(static s => s.VirtualAddresses[1].Aliases.AddRange(["www", "not a name"])),
            ],
            [Own]
        );

        OverlayNetwork back = Assert.Single(desired.Networks);
        Assert.Equal(["www"], back.Services[0].Aliases);
        Assert.Empty(back.Names);
    }

    [Theory]
    [InlineData("web")]
    [InlineData("WEB.")]
    [InlineData("web.back")]
    [InlineData("tasks.web")]
    [InlineData("tasks.web.back")]
    [InlineData("web.1.task1")]
    [InlineData("2.1.0.10.in-addr.arpa")]
    public void Names_OfAStandaloneContainer_CannotCaptureThoseOfAService(string name)
    {
        HostNetworks desired = Create(
            [BackNetwork(), NodeItem(1), NodeItem(2), Web(1, 1), WebService(), Container(2, TaskState.Ready, name, "pg")],
            [Own]
        );

        Assert.Equal(["pg 10.0.1.12"], ListNames(desired));
    }

    [Fact]
    public void Names_OfAContainerOnANodeThatIsDown_PassToItsReplacement()
    {
        NetworkChange[] cluster = [BackNetwork(), NodeItem(1), NodeItem(2), Container(2, TaskState.Unreachable, "database", "pg")];

        Assert.Equal(["database 10.0.1.12", "pg 10.0.1.12"], ListNames(Create(cluster, [Own])));
        Assert.Equal(
            ["database 10.0.1.13", "pg 10.0.1.12"],
            ListNames(Create([.. cluster, Container(3, TaskState.Ready, "database")], [Own]))
        );
    }

    [Theory]
    [InlineData("POOL", true)]
    [InlineData("other", false)]
    public void Names_SharedWithAnotherNode_AreNotLeftToTheEngine(string remoteAlias, bool hasDnsServer)
    {
        NetworkChange local = Container(3, TaskState.Ready, "near", "pool");
        local.Task.NodeId = "n1";
        NetworkChange remote = Container(2, TaskState.Ready, "far", remoteAlias);
        NetworkContent content = Content(BackNetwork(), NodeItem(1), NodeItem(2), Web(1, 1), WebService(), local, remote);
        var task = new ContainerEndpoint("a", Back, "task1", [IPAddress.Parse("10.0.1.11")], "link") { Namespace = "/run/task" };

        HostNetworks desired = _desired.Create(content, Settings, [], [task]);

        Assert.Equal(hasDnsServer, Assert.Single(Assert.Single(desired.Networks).Endpoints).HasDnsServer);
    }

    [Fact]
    public void AddressOfAnEndedTask_BelongsToTheNewTask()
    {
        // The task's process has exited, so the managers gave its address to another task. Its link still exists.
        NetworkChange next = Web(2, 2, TaskState.Ready, static t => t.Networks[1].Addresses[0] = "10.0.1.11/24");
        HostNetworks desired = Create([BackNetwork(), IngressNetwork(), NodeItem(1), NodeItem(2), WebService(), next], [Own]);

        OverlayNetwork back = desired.Networks.Single(static n => n.Name == "back");
        Assert.Empty(back.Endpoints);
        Assert.Contains(back.Peers, static p => p.Addresses[0].Equals(Ip("10.0.1.11")));
    }

    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("fd00::2")]
    [InlineData("")]
    public void NodeWithAnUnusableAddress_IsReported(string address)
    {
        HostNetworks desired = Create([BackNetwork(), NodeItem(1), NodeItem(2, address), Web(1, 1), Web(2, 2), WebService()], [Own]);

        Assert.Contains("--data-path-addr", Assert.Single(_desired.Problems), StringComparison.Ordinal);
        Assert.Empty(desired.Networks[0].Peers);
        Assert.Equal(["web.1.task1"], desired.Networks[0].Services[0].Backends.Select(static b => b.Name));

        // A node without networks does not need the other nodes.
        Assert.Empty(Create([BackNetwork(), IngressNetwork(), NodeItem(1), NodeItem(2, address)], []).Networks);
        Assert.Empty(_desired.Problems);
    }

    [Fact]
    public void UnchangedParts_KeepTheirObjects()
    {
        NetworkChange[] changes = [BackNetwork(), IngressNetwork(), NodeItem(1), NodeItem(2), Web(1, 1), Web(2, 2), WebService()];
        NetworkChange other = WebService(static s =>
            (s.Id, s.Name, s.VirtualAddresses[0].Addresses[0], s.VirtualAddresses[1].Addresses[0]) = (
                "svcother",
                "other",
                "10.0.0.3/24",
                "10.0.1.3/24"
            )
        );
        other.Service.Ports.Clear();
        HostNetworks first = Create([.. changes, other], [Own]);
        Assert.Same(first, Create([.. changes, other], [Own]));

        HostNetworks second = Create([.. changes, other, Web(3, 2)], [Own]);
        Assert.NotSame(first, second);
        Assert.Same(Service(first, "other"), Service(second, "other"));
        Assert.NotSame(Service(first, "web"), Service(second, "web"));
    }

    private static OverlayService Service(HostNetworks desired, string name) =>
        desired.Networks.Single(static n => n.Name == "back").Services.Single(s => s.Name == name);

    private static IPAddress Ip(string address) => IPAddress.Parse(address);

    private HostNetworks Create(IEnumerable<NetworkChange> changes, IReadOnlyList<LocalTask> tasks)
    {
        HostNetworks desired = _desired.Create(Content(changes), Settings, tasks, []);
        HostNetworksValidator.ThrowIfInvalid(desired);
        return desired;
    }

    private static NetworkChange Container(int number, TaskState state, params string[] names) => Web(number, node: 2, state, task =>
        {
            task.ServiceId = "";
            task.Name = names[0];
            task.Networks[1].Aliases.AddRange(names[1..]);
        });

    private static IEnumerable<string> ListNames(HostNetworks desired) =>
        Assert
            .Single(desired.Networks)
            .Names.SelectMany(static n => n.Aliases.Prepend(n.Name).Select(name => $"{name} {n.Addresses[0]}"))
            .Order(StringComparer.Ordinal);
}
