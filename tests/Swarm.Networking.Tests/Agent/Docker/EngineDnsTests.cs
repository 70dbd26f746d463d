// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api.Ext;

namespace Swarm.Agent.Networking.Tests.Docker;

public class EngineDnsTests
{
    private static readonly NodeNetwork _both = new() { BalancerAddresses = { "10.0.1.4/24", "fd00::4/64" } };

    [Fact]
    public void CreateRoutes_EachServer_IsReachedThroughTheBalancerOfItsFamily() =>
        Assert.Equal(
            [new StaticRoute("192.0.2.53/32", 0, "10.0.1.4"), new StaticRoute("2001:db8::53/128", 0, "fd00::4")],
            EngineDns.CreateRoutes([IPAddress.Parse("192.0.2.53"), IPAddress.Parse("2001:db8::53")], _both)!
        );

    [Fact]
    public void CreateRoutes_WithoutMatchingServer_ReturnsNull()
    {
        Assert.Null(EngineDns.CreateRoutes([], _both));
        Assert.Null(EngineDns.CreateRoutes([IPAddress.Parse("2001:db8::53")], new NodeNetwork { BalancerAddresses = { "10.0.1.4/24" } }));
    }

    [Fact]
    public void Read_Machine_HasNoServersOfTheMachineItself() => Assert.DoesNotContain(EngineDns.Read(), IPAddress.IsLoopback);
}
