// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager.Tests.EndToEnd;

public sealed class ServiceCatalogTests
{
    [Fact]
    public void Manager_FirstCall_BindsOnlyItsService()
    {
        var world = new ManagerWorld();
        ServiceCatalog services = Assert.IsType<ServiceCatalog>(world.Manager.RemoteServices);
        int unbound = services.UnboundCount;
        Assert.InRange(unbound, 30, services.Count);

        world.CreateService("web", 1);

        Assert.Equal(unbound - 1, services.UnboundCount);
    }

    [Fact]
    public void BindMethod_EveryServedMethod_IsFound()
    {
        ServiceCatalog services = Assert.IsType<ServiceCatalog>(new ManagerWorld().Manager.RemoteServices);
        List<string> served = [];
        _ = services
            .Wrap(
                (methods, names) =>
                {
                    served.AddRange(names);
                    return methods;
                }
            )
            .ToList();

        Assert.Contains("/swarm.ext.v1.RaftLink/Probe", served);
        Assert.All(served, method => Assert.NotNull(services.BindMethod(method)));
        Assert.Null(services.BindMethod("/docker.swarmkit.v1.Control/Missing"));
    }
}
