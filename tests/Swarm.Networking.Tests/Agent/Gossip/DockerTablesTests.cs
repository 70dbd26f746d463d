// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Agent.Networking.Wire;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;

namespace Swarm.Agent.Networking.Tests.Gossip;

public sealed class DockerTablesTests
{
    private const string Own = "192.168.0.1";
    private const string Engine = "192.168.0.9";

    [Fact]
    public void ToEntries_RunningTask_HasItsPlaceAndItsNames()
    {
        IReadOnlyList<GossipEntry> entries = DockerTables.ToEntries("ours", Content(Task("t1", NetworkTask.Types.State.Ready)));

        (OverlayPeerRecord[] peers, ServiceEndpointRecord[] endpoints) = Read(entries);
        Assert.Equal(["10.0.1.4", "10.0.1.5"], peers.Select(static p => p.Address.ToString()).Order(StringComparer.Ordinal));
        Assert.All(peers, static p => Assert.Equal((24, Own), (p.PrefixLength, p.Host.ToString())));
        ServiceEndpointRecord endpoint = Assert.Single(endpoints);
        Assert.Equal(
            ("web.1.t1", "10.0.1.5", "web", "10.0.1.2", false),
            (endpoint.Name, endpoint.Address.ToString(), endpoint.ServiceName, endpoint.VirtualAddress!.ToString(), endpoint.IsDisabled)
        );
        Assert.Equal(["www"], endpoint.ServiceAliases);
        Assert.Equal(["first", "host1"], endpoint.Aliases);
        Assert.Empty(endpoint.Ports);
        Assert.Equal(64, entries[0].Key.Length);
        Assert.Equal(2, entries.Select(static e => e.Key).Distinct().Count());
    }

    [Theory]
    [InlineData(NetworkTask.Types.State.Starting, false, false)]
    [InlineData(NetworkTask.Types.State.Draining, true, true)]
    [InlineData(NetworkTask.Types.State.Drained, true, true)]
    public void ToEntries_TaskThatMustNotGetConnections_IsNotOffered(NetworkTask.Types.State state, bool hasNames, bool isDisabled)
    {
        IReadOnlyList<GossipEntry> entries = DockerTables.ToEntries("ours", Content(Task("t1", state)));
        (OverlayPeerRecord[] peers, ServiceEndpointRecord[] endpoints) = Read(entries);

        bool[] expected = hasNames ? [isDisabled] : [];
        Assert.Equal(2, peers.Length);
        Assert.Equal(expected, endpoints.Select(static e => e.IsDisabled));

        // Docker Engines use a new entry even if it is disabled.
        Assert.Equal(isDisabled, entries.Any(static e => e.IsUpdate));
    }

    [Fact]
    public void ToEntries_NetworkForPublishedPorts_HasThePorts()
    {
        LocalContent content = Content(Task("t1", NetworkTask.Types.State.Ready));
        content.Networks.Single().Network.Spec.Ingress = true;

        // Docker Engines don't support this option. They need the same port list for every task of a service.
        content.Services.Single().Ports.Single().IsLocal = true;

        (_, ServiceEndpointRecord[] endpoints) = Read(DockerTables.ToEntries("ours", content));

        Assert.Equal([new PortValue { TargetPort = 80, PublishedPort = 30000 }], endpoints.Single().Ports);
    }

    [Fact]
    public void ToEntries_ServiceWasRemoved_DescribesItsLastTasksInTheSameWay()
    {
        LocalContent before = Content(Task("t1", NetworkTask.Types.State.Draining));
        LocalContent removed = before with { Services = [] };

        IReadOnlyList<GossipEntry> entries = DockerTables.ToEntries("ours", removed.WithRemovedServices(before));

        ServiceEndpointRecord endpoint = Assert.Single(Read(entries).Endpoints);
        Assert.Equal(("web-id", "web"), (endpoint.ServiceId, endpoint.ServiceName));
        Assert.Empty(Read(DockerTables.ToEntries("ours", removed)).Endpoints);
        Assert.Empty((removed with { Tasks = [] }).WithRemovedServices(before).Services);
    }

    [Fact]
    public void ToItems_ContainersOfAnEngine_LookLikeTasksOfANode()
    {
        // The engine has the same content at another address.
        LocalContent theirs = Content(Task("t1", NetworkTask.Types.State.Ready)) with { Address = IPAddress.Parse(Engine) };

        IReadOnlyList<NetworkChange> items = DockerTables.ToItems(DockerTables.ToEntries("theirs", theirs), Content());

        Assert.Equal(2, items.Count);
        NetworkHost host = items[0].Host;
        Assert.Equal((DockerTables.HostIdPrefix + Engine, Engine), (host.Id, host.Address));
        Assert.Equal(["10.0.1.4/24"], host.Balancers.Single().Addresses);
        NetworkTask task = items[1].Task;
        Assert.Equal(("web.1.t1", "web-id", host.Id, NetworkTask.Types.State.Ready), (task.Name, task.ServiceId, task.NodeId, task.State));
        Assert.Equal(["10.0.1.5/24"], task.Networks.Single().Addresses);
    }

    [Fact]
    public void ToItems_NodesThatManagersSent_AreLeftOut()
    {
        LocalContent theirs = Content(Task("t1", NetworkTask.Types.State.Ready)) with { Address = IPAddress.Parse(Engine) };
        LocalContent ours = Content() with { Hosts = [new NetworkHost { Id = "n2", Address = Engine }] };

        Assert.Empty(DockerTables.ToItems(DockerTables.ToEntries("theirs", theirs), ours));
    }

    [Fact]
    public void ToItems_MalformedEntries_HaveNoEffect()
    {
        GossipEntry[] entries =
        [
            new("net", OverlayPeerRecord.Table, "a", new byte[] { 10, 200 }),
            new("net", ServiceEndpointRecord.Table, "a", default),
            new("net", "other", "a", default),
        ];

        Assert.Empty(DockerTables.ToItems(entries, Content()));
    }

    private static (OverlayPeerRecord[] Peers, ServiceEndpointRecord[] Endpoints) Read(IReadOnlyList<GossipEntry> entries) =>
        (
            [.. entries.Where(static e => e.Table == OverlayPeerRecord.Table).Select(static e => OverlayPeerRecord.TryParse(e.Value)!)],
            [
                .. entries
                    .Where(static e => e.Table == ServiceEndpointRecord.Table)
                    .Select(static e => ServiceEndpointRecord.TryParse(e.Value)!),
            ]
        );

    private static NetworkTask Task(string id, NetworkTask.Types.State state) =>
        new()
        {
            Id = id,
            Name = "web.1." + id,
            ServiceId = "web-id",
            NodeId = "n1",
            State = state,
            Hostname = "host1",
            Networks =
            {
                new NetworkAddresses
                {
                    NetworkId = "net",
                    Addresses = { "10.0.1.5/24" },
                    Aliases = { "first" },
                },
            },
        };

    private static LocalContent Content(params NetworkTask[] tasks) =>
        new(
            IPAddress.Parse(Own),
            [
                new NodeNetwork
                {
                    Network = new Network
                    {
                        Id = "net",
                        Spec = new NetworkSpec { Annotations = new Annotations { Name = "back" } },
                    },
                    BalancerAddresses = { "10.0.1.4/24" },
                },
            ],
            tasks,
            [
                new NetworkService
                {
                    Id = "web-id",
                    Name = "web",
                    VirtualAddresses =
                    {
                        new NetworkAddresses
                        {
                            NetworkId = "net",
                            Addresses = { "10.0.1.2/24" },
                            Aliases = { "www" },
                        },
                    },
                    Ports =
                    {
                        new PublishedServicePort
                        {
                            Port = new PortConfig { TargetPort = 80, PublishedPort = 30000 },
                        },
                    },
                },
            ],
            []
        );
}
