// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Tests.Orchestration.Support;
using PublishMode = Swarm.Api.PortConfig.Types.PublishMode;
using ResolutionMode = Swarm.Api.EndpointSpec.Types.ResolutionMode;

namespace Swarm.Manager.Tests.Orchestration.Allocation;

/// <summary>Tests the stored form of published ports and virtual addresses.</summary>
public sealed class ServiceAllocationTests : IAsyncDisposable
{
    private readonly World _world = new();

    public ServiceAllocationTests() => _world.AddNodes(2);

    private string Ingress => NetworkUsers.FindIngress(_world.View)!.Id;

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    public void Service_WithoutNetworksAndPorts_IsNotWritten()
    {
        string id = _world.CreateService(TestSpecs.Replicated("web", 1, static s => s.Endpoint = new EndpointSpec()));
        Assert.Null(_world.Service(id).Endpoint);
    }

    [Fact]
    public void PublishedPorts_WithoutNumbers_GetThemInOrderAndKeepThemOverUpdates()
    {
        string web = _world.CreateService(TestSpecs.Replicated("web", 1, static s =>
            {
                s.Publish(80);
                s.Publish(81);
                s.Publish(82, 30_001);
                s.Publish(83, 9090, PublishMode.Host);
            }));
        Assert.Equal([30_000u, 30_002, 30_001, 9090], Ports(web));
        Assert.Equal(_world.Service(web).Spec.Endpoint, _world.Service(web).Endpoint.Spec);

        // Add a port before the others, and remove one.
        _world.UpdateService(web, static s =>
            s.WithEndpoint(
                s.Endpoint.WithPorts([new PortConfig { TargetPort = 79 }, s.Endpoint.Ports[1], s.Endpoint.Ports[0], s.Endpoint.Ports[3]])
            )
        );
        Assert.Equal([30_003u, 30_002, 30_000, 9090], Ports(web));

        // Request a port that is already assigned to another of the service's ports.
        _world.UpdateService(web, static s =>
            s.WithEndpoint(s.Endpoint.WithPorts([.. s.Endpoint.Ports, new PortConfig { TargetPort = 90, PublishedPort = 30_002 }]))
        );
        Assert.Equal([30_003u, 30_004, 30_000, 9090, 30_002], Ports(web));

        _world.StartNewTerm();
        string other = _world.CreateService(TestSpecs.Replicated("other", 1, static s => s.Publish(80)));
        Assert.Equal([30_005u], Ports(other)); // 30001 is free, but has been used before.
    }

    [Fact]
    public void PublishedPort_OfTheTunnelsBetweenNodes_IsNotGivenToAService()
    {
        _world.Do(static tx => tx.Update(tx.Get<Cluster>(World.Cluster)!.WithVXLANUDPPort(30_000)));

        string dns = _world.CreateService(TestSpecs.Replicated("dns", 1, static s =>
            {
                s.Publish(53);
                s.Endpoint.Ports[0].Protocol = PortConfig.Types.Protocol.Udp;
            }));

        Assert.Equal([30_001u], Ports(dns));
    }

    [Fact]
    public void PublishedPort_OfAnotherService_IsTheReasonUntilItIsFree()
    {
        string first = _world.CreateService(TestSpecs.Replicated("first", 1, static s => s.Publish(80, 8080)));
        string second = _world.CreateService(TestSpecs.Replicated("second", 1, static s => s.Publish(80, 8080)));
        ClusterTask waiting = Assert.Single(_world.Tasks(second));
        Assert.Equal(TaskState.New, waiting.ObservedState());
        Assert.Contains("port 8080/tcp is already published by service svc-first", waiting.Status.Message, StringComparison.Ordinal);

        _world.UpdateService(first, static s => s.WithEndpoint(null));

        Assert.Equal([8080u], Ports(second));
        Assert.Equal(TaskState.Assigned, Assert.Single(_world.Tasks(second)).ObservedState());
    }

    [Fact]
    public void PublishedPorts_AllInUse_WaitForOne()
    {
        string many = _world.CreateService(TestSpecs.Replicated("many", 0, static s =>
            {
                for (uint i = 1; i <= 2768; i++)
                {
                    s.Publish(i);
                }
            }));
        Assert.Equal(Enumerable.Range(30_000, 2768), Ports(many).Select(static p => (int)p).Order());
        Assert.Equal(1, _world.Writer.Counters.Errors); // The 80% usage warning.
        string late = _world.CreateService(TestSpecs.Replicated("late", 1, static s => s.Publish(80)));
        Assert.Contains(
            "all tcp ports from 30000 to 32767 are in use",
            Assert.Single(_world.Tasks(late)).Status.Message,
            StringComparison.Ordinal
        );
        string udp = _world.CreateService(TestSpecs.Replicated("udp", 1, static s => s.Endpoint = new EndpointSpec
                {
                    Ports =
                    {
                        new PortConfig { TargetPort = 53, Protocol = PortConfig.Types.Protocol.Udp },
                    },
                }));
        Assert.Equal([30_000u], Ports(udp));

        _world.UpdateService(many, static s => s.WithEndpoint(s.Endpoint.WithPorts(s.Endpoint.Ports.Where(static p => p.TargetPort != 7))));

        Assert.Equal([30_006u], Ports(late));
    }

    [Fact]
    public void VirtualAddresses_OneForEachNetwork_FollowTheSpec()
    {
        string back = _world.CreateNetwork("back"),
            front = _world.CreateNetwork("front");
        string host = _world.View.GetByName<Network>("host")!.Id;
        string web = _world.CreateService(TestSpecs.Replicated("web", 1, s =>
            {
                s.Publish(80);
                s.Join(back, host);
            }));
        Assert.Equal([$"{Ingress} 10.0.0.2/24", $"{back} 10.0.1.2/24", $"{host} "], VirtualIps(web));

        _world.UpdateService(web, s =>
            s.WithTask(s.Task.WithNetworks([new NetworkAttachmentConfig { Target = front }, s.Task.Networks[0]]))
        );
        Assert.Equal([$"{Ingress} 10.0.0.2/24", $"{back} 10.0.1.2/24", $"{front} 10.0.2.2/24"], VirtualIps(web));

        _world.UpdateService(web, static s => s.WithEndpoint(new EndpointSpec { Mode = ResolutionMode.Dnsrr }));
        Assert.Empty(VirtualIps(web));
        Assert.Equal(ResolutionMode.Dnsrr, _world.Service(web).Endpoint.Spec.Mode);
    }

    [Fact]
    public void VirtualAddresses_NetworksInTheOldField_AreTheSame()
    {
        string back = _world.CreateNetwork("back");
#pragma warning disable CS0612 // Old clients still set this field.
        string web = _world.CreateService(
            TestSpecs.Replicated("web", 1, s => s.Networks.Add(new NetworkAttachmentConfig { Target = back }))
        );
#pragma warning restore CS0612

        Assert.Equal([$"{back} 10.0.1.2/24"], VirtualIps(web));
        Assert.Equal(["10.0.1.3/24"], Assert.Single(_world.Tasks(web)).AddressesIn(back));
    }

    [Fact]
    public void VirtualAddresses_InANetworkWithIPv6_HaveIPv4First()
    {
        string both = _world.CreateNetwork("both", static s => s.Ipv6Enabled = true);
        string web = _world.CreateService(TestSpecs.Replicated("web", 1, s => s.Join(both)));

        Assert.Equal(["10.0.1.2/24", "::2/64"], _world.Service(web).Endpoint.VirtualIps.Select(static ip => Shorten(ip.Addr)));
        Assert.Equal(["10.0.1.3/24", "::3/64"], Assert.Single(_world.Tasks(web)).AddressesIn(both).Select(Shorten));
    }

    [Fact]
    public void Update_OfAnAllocatedPort_ReplacesTasksOnlyIfTheSpecChanges()
    {
        string web = _world.CreateService(TestSpecs.Replicated("web", 1, static s => s.Publish(80)));
        _world.Advance(1);
        string task = Assert.Single(_world.Running(web)).Id;

        // Only the virtual address changes.
        _world.Do(tx => tx.Update(tx.Get<Service>(web)!.WithEndpoint(tx.Get<Service>(web)!.Endpoint.WithVirtualIps([]))));
        _world.Advance(20);
        Assert.Equal([$"{Ingress} 10.0.0.6/24"], VirtualIps(web));
        Assert.Equal(task, Assert.Single(_world.Running(web)).Id);

        _world.UpdateService(web, static s => s.WithEndpoint(s.Endpoint.WithPorts([s.Endpoint.Ports[0].WithPublishedPort(8080)])));
        _world.Advance(20);
        ClusterTask next = Assert.Single(_world.Running(web));
        Assert.NotEqual(task, next.Id);
        Assert.Equal([8080u], next.Endpoint.Ports.Select(static p => p.PublishedPort));
    }

    [Fact]
    public void PortUse_OfAServiceWithPorts_FindsConflicts()
    {
        string web = _world.CreateService(TestSpecs.Replicated("web", 1, static s =>
            {
                s.Publish(80);
                s.Publish(81, 9090, PublishMode.Host);
            }));

        Assert.Equal(web, Find(30_000, PublishMode.Ingress)?.Id);
        Assert.Equal(web, Find(30_000, PublishMode.Host)?.Id);
        Assert.Equal(web, Find(9090, PublishMode.Ingress)?.Id);
        Assert.Null(Find(9090, PublishMode.Host));
        Assert.Null(Find(0, PublishMode.Ingress));
        Assert.Null(PortChecks.FindUser(_world.View, new PortConfig { PublishedPort = 30_000 }, web));
    }

    private static string Shorten(string address) => address[Math.Max(0, address.IndexOf("::", StringComparison.Ordinal))..];

    private Service? Find(uint port, PublishMode mode) =>
        PortChecks.FindUser(_world.View, new PortConfig { PublishedPort = port, PublishMode = mode }, "");

    private IEnumerable<uint> Ports(string id) => _world.Service(id).Endpoint.Ports.Select(static p => p.PublishedPort);

    private IEnumerable<string> VirtualIps(string id) =>
        _world.Service(id).Endpoint.VirtualIps.Select(static ip => $"{ip.NetworkId} {ip.Addr}");
}
