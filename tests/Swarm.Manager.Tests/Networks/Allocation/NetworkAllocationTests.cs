// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.Orchestration.Support;
using AddressFamily = Swarm.Api.IPAMConfig.Types.AddressFamily;

namespace Swarm.Manager.Tests.Orchestration.Allocation;

/// <summary>Tests the stored form of networks. SwarmKit and Docker Engines read the same fields.</summary>
public sealed class NetworkAllocationTests : IAsyncDisposable
{
    private readonly World _world = new();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    public void NewCluster_Always_HasTheNetworksOfDocker()
    {
        Network ingress = _world.View.GetByName<Network>("ingress")!;
        Assert.True(ingress.Spec.Ingress);
        AssertAllocated(ingress, "10.0.0.0/24", "10.0.0.1", "4096");
        foreach (string name in new[] { "bridge", "host" })
        {
            Network network = _world.View.GetByName<Network>(name)!;
            Assert.Equal("true", network.Spec.Annotations.Labels["com.docker.swarm.predefined"]);
            Assert.Equal(new Driver { Name = name }, network.DriverState);
            Assert.Equal(new IPAMOptions { Driver = new Driver() }, network.Ipam);
        }
    }

    [Fact]
    public void RemovedIngressNetwork_AfterAChangeOfLeader_StaysRemoved()
    {
        string old = _world.View.GetByName<Network>("ingress")!.Id;
        _world.Do(tx => tx.Remove<Network>(old));
        _world.StartNewTerm();
        Assert.Null(NetworkUsers.FindIngress(_world.View));

        string id = _world.CreateNetwork("mesh", static s => s.Ingress = true);

        AssertAllocated(_world.GetNetwork(id), "10.0.0.0/24", "10.0.0.1", "4096");
        Assert.Equal(id, NetworkUsers.FindIngress(_world.View)!.Id);
    }

    [Fact]
    public void NewNetworks_WithoutSettings_GetRangesAndNumbersInOrder()
    {
        string one = _world.CreateNetwork("one");
        string two = _world.CreateNetwork("two", static s =>
            s.DriverConfig = new Driver { Name = "overlay", Options = { ["encrypted"] = "" } }
        );

        AssertAllocated(_world.GetNetwork(one), "10.0.1.0/24", "10.0.1.1", "4097");
        Assert.Equal("10.0.2.0/24", _world.GetNetwork(two).Ipam.Configs[0].Subnet);
        Assert.Equal(
            new Driver { Name = "overlay", Options = { ["encrypted"] = "", [NetworkObjects.VxlanIdsOption] = "4098" } },
            _world.GetNetwork(two).DriverState
        );

        // A removed network's range and VXLAN ID are reused only after all the others.
        _world.Do(tx => tx.Remove<Network>(two));
        AssertAllocated(_world.GetNetwork(_world.CreateNetwork("three")), "10.0.3.0/24", "10.0.3.1", "4099");
    }

    [Fact]
    public void NewNetwork_WithItsOwnRanges_KeepsThemAndGetsOneNumberForEach()
    {
        string id = _world.CreateNetwork("own", static s =>
        {
            s.DriverConfig = new Driver { Options = { [NetworkObjects.VxlanIdsOption] = "5000" } };
            s.Ipam = new IPAMOptions
            {
                Configs =
                {
                    new IPAMConfig
                    {
                        Subnet = "192.168.7.9/24",
                        Range = "192.168.7.128/25",
                        Reserved = { ["router"] = "192.168.7.128" },
                    },
                    new IPAMConfig { Subnet = "192.168.8.0/24", Gateway = "192.168.8.254" },
                },
            };
        });

        Network network = _world.GetNetwork(id);
        Assert.Equal(["192.168.7.0/24", "192.168.8.0/24"], network.Ipam.Configs.Select(static c => c.Subnet));
        Assert.Equal(["192.168.7.129", "192.168.8.254"], network.Ipam.Configs.Select(static c => c.Gateway));
        Assert.Equal("5000,4097", network.DriverState.Options[NetworkObjects.VxlanIdsOption]);
        _world.AddNodes(1);
        string web = _world.CreateService(TestSpecs.Replicated("web", 1, s => s.Join(id)));
        Assert.Equal("192.168.7.130/24", Assert.Single(_world.Service(web).Endpoint.VirtualIps).Addr);
        Assert.Equal(["192.168.7.131/24"], Assert.Single(_world.Tasks(web)).AddressesIn(id));
    }

    [Fact]
    public void NewNetwork_WithIPv6_GetsAPrivateRange()
    {
        string both = _world.CreateNetwork("both", static s => s.Ipv6Enabled = true);
        string only = _world.CreateNetwork("only", static s =>
            s.Ipam = new IPAMOptions { Configs = { new IPAMConfig { Family = AddressFamily.Ipv6 } } }
        );

        IPAMConfig[] configs = [.. _world.GetNetwork(both).Ipam.Configs];
        Assert.Equal([AddressFamily.Ipv4, AddressFamily.Ipv6], configs.Select(static c => c.Family));
        Assert.Equal("10.0.1.0/24", configs[0].Subnet);
        Assert.Matches("^fd[0-9a-f:]+::/64$", configs[1].Subnet);
        Assert.Equal(configs[1].Subnet.Replace("::/64", "::1", StringComparison.Ordinal), configs[1].Gateway);
        IPAMConfig alone = Assert.Single(_world.GetNetwork(only).Ipam.Configs);
        Assert.NotEqual(configs[1].Subnet, alone.Subnet);
        Assert.Equal("4098", _world.GetNetwork(only).DriverState.Options[NetworkObjects.VxlanIdsOption]);
    }

    [Fact]
    public void NewNetwork_WithAnIPv6RangeOfItsOwn_AlsoHasIPv4()
    {
        string id = _world.CreateNetwork("six", static s =>
        {
            s.Ipv6Enabled = true;
            s.Ipam = Networks.Range("fd00:1::/64");
        });

        Network network = _world.GetNetwork(id);
        Assert.Equal(["10.0.1.0/24", "fd00:1::/64"], network.Ipam.Configs.Select(static c => c.Subnet));
        Assert.Equal("4097", network.DriverState.Options[NetworkObjects.VxlanIdsOption]);
    }

    [Fact]
    public void NewNetwork_InPoolsOfTheCluster_GetsTheirSize()
    {
        _world.Do(static tx =>
        {
            Cluster cluster = tx.Get<Cluster>(World.Cluster)!.WithDefaultAddressPool(["30.0.0.0/23", "20.0.0.0/24"]);
            cluster.SubnetSize = 24;
            tx.Update(cluster);
        });

        string[] ids = [.. new[] { "a", "b", "c", "d" }.Select(n => _world.CreateNetwork(n))];

        Assert.Equal(["20.0.0.0/24", "30.0.0.0/24", "30.0.1.0/24"], ids.Take(3).Select(i => _world.GetNetwork(i).Ipam.Configs[0].Subnet));
        Assert.Null(_world.GetNetwork(ids[3]).Ipam);
        Assert.True(_world.Writer.Counters.Errors > 0);

        _world.Do(tx => tx.Remove<Network>(ids[1]));
        Assert.Equal("30.0.0.0/24", _world.GetNetwork(ids[3]).Ipam.Configs[0].Subnet);
    }

    [Fact]
    public void AddressPools_NearlyFull_GiveAWarningForEachNewNetwork()
    {
        _world.Do(static tx => tx.Update(tx.Get<Cluster>(World.Cluster)!.WithDefaultAddressPool(["20.0.0.0/21"])));
        foreach (int number in Enumerable.Range(1, 7))
        {
            _world.CreateNetwork($"net{number}");
        }

        Assert.Equal(0, _world.Writer.Counters.Errors);

        // 7 of 8 ranges are in use.
        Assert.NotNull(_world.GetNetwork(_world.CreateNetwork("net8")).Ipam);
        Assert.Equal(1, _world.Writer.Counters.Errors);
    }

    [Theory]
    [InlineData("10.0.0.0/16", "overlaps with network ingress")]
    [InlineData("10.0.0.128/25", "overlaps with network ingress")]
    [InlineData("10.0.9/x", "is not a valid subnet")]
    public void NewNetwork_WithAnInvalidRange_IsTheReasonOfItsTasks(string subnet, string reason)
    {
        _world.AddNodes(1);
        string id = _world.CreateNetwork("bad", s => s.Ipam = Networks.Range(subnet));
        string web = _world.CreateService(TestSpecs.Replicated("web", 1, s => s.Join(id)));

        Assert.Null(_world.GetNetwork(id).Ipam);
        Assert.Contains(reason, Assert.Single(_world.Tasks(web)).Status.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void NewNetwork_NumberOfAnotherNetwork_WaitsUntilItIsFree()
    {
        string first = _world.CreateNetwork("first");
        string second = _world.CreateNetwork("second", static s =>
            s.DriverConfig = new Driver { Options = { [NetworkObjects.VxlanIdsOption] = "4097" } }
        );
        Assert.Null(_world.GetNetwork(second).DriverState);

        _world.Do(tx => tx.Remove<Network>(first));

        Assert.Equal("4097", _world.GetNetwork(second).DriverState.Options[NetworkObjects.VxlanIdsOption]);
    }

    [Fact]
    public void Networks_WithTheSameRange_GetTheirOwnIfNothingUsesThem()
    {
        string first = _world.CreateNetwork("first");
        Network copy = _world.GetNetwork(first).WithSpec(new NetworkSpec { Annotations = new Annotations { Name = "copy" } });
        copy.Id = "net-copy";

        _world.Do(tx => tx.Restore(copy.WithMeta(null)));

        AssertAllocated(_world.GetNetwork(first), "10.0.1.0/24", "10.0.1.1", "4097");
        AssertAllocated(_world.GetNetwork("net-copy"), "10.0.2.0/24", "10.0.2.1", "4098");
    }

    [Fact]
    public void NewNetwork_NoFreeUniqueLocalRange_WaitsForOne()
    {
        string all = _world.CreateNetwork("all", static s => s.Ipam = Networks.Range("fd00::/8"));
        string next = _world.CreateNetwork("next", static s => s.Ipv6Enabled = true);
        Assert.Null(_world.GetNetwork(next).Ipam);

        _world.Do(tx => tx.Remove<Network>(all));
        Assert.NotNull(_world.GetNetwork(next).Ipam);
    }

    [Fact]
    public void Networks_WithTheSameNumber_KeepTheRangesThatUsersRequested()
    {
        string first = _world.CreateNetwork("first");
        IPAMConfig range = new() { Subnet = "192.168.5.0/24", Gateway = "192.168.5.1" };
        Network own = Networks.New("own", s => s.Ipam = new IPAMOptions { Configs = { range } });
        own.Ipam = new IPAMOptions
        {
            Driver = new Driver { Name = "default" },
            Configs = { range },
        };
        own.DriverState = _world.GetNetwork(first).DriverState;

        _world.Do(tx => tx.Restore(own));

        Assert.Equal([range], _world.GetNetwork(own.Id).Ipam.Configs.AsEnumerable());
        Assert.Equal((4097u, 4098u), (_world.GetNetwork(first).GetVxlanId(), _world.GetNetwork(own.Id).GetVxlanId()));
    }

    private static void AssertAllocated(Network network, string subnet, string gateway, string number)
    {
        Assert.Equal(
            new IPAMOptions
            {
                Driver = new Driver { Name = "default" },
                Configs =
                {
                    new IPAMConfig
                    {
                        Family = AddressFamily.Ipv4,
                        Subnet = subnet,
                        Gateway = gateway,
                    },
                },
            },
            network.Ipam
        );
        Assert.Equal(new Driver { Name = "overlay", Options = { [NetworkObjects.VxlanIdsOption] = number } }, network.DriverState);
    }
}
