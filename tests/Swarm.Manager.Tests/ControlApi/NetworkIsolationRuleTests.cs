// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager.Tests.ControlApi;

public sealed class NetworkIsolationRuleTests
{
    private static ServiceBuilder Box => ServiceBuilder.Replicated("box").Image("alpine");

    private static ServiceBuilder Online => Box.Container(static c => c.AllowInternet());

    [Fact]
    public void NetworkIsolation_Accepted()
    {
        TaskSpec offline = ServiceBuilder.Replicated("box").Network("none").Image("alpine").Build().Task;
        TaskSpec online = Online.Container(static c => c.AllowEgress("10.1.2.3", "FD00::/64").AllowInternet()).Build().Task;

        Assert.Empty(offline.Networks);
        Assert.Equal("none", EgressPolicy.GetText(offline.Container));
        Assert.Equal("internet,10.1.2.3/32,fd00::/64", EgressPolicy.GetText(online.Container));
    }

    [Fact]
    public void NetworkIsolation_Rejected()
    {
        string[] labels = ["", "example.com", "10.1", "010.0.0.1", "10.1.2.3/8", "[fd00::1]:0", "none,internet", "::/0 -j ACCEPT"];
        ServiceBuilder[] invalid =
        [
            .. labels.Select(static label => Box.Configure(s => s.Task.Container.Labels[EgressPolicy.Label] = label)),
            ServiceBuilder.Replicated("box").Process("/bin/true").Network("none"),
            Box.Network("none").Network("back"),
            Box.Network("none").Publish(8080, 80),
            Online.Network("none"),
            Online.Network("host"),
            Online.Publish(8080, 80),
            Online.Container(static c => c.AddCapability("CAP_SYS_ADMIN")),
            Online.Container(static c => c.Privileged()),
        ];

        foreach (ServiceBuilder spec in invalid)
        {
            Assert.Equal("network-isolation", SpecRules.NetworkIsolation.Rejects(() => spec.Build()).Reason);
        }
    }

    [Fact]
    public void ClusterAddresses_AllSources_AreReducedToPublicAddresses()
    {
        var node = new Node
        {
            Status = new() { Addr = "::ffff:11.0.0.1" },
            ManagerStatus = new() { Addr = "[2a00::1]:4242" },
            Spec = new() { Annotations = new() { Labels = { [ReportedAddress.PublicLabel] = "11.0.0.2" } } },
            Description = new() { Engine = new() { Labels = { [ReportedAddress.PublicLabel] = "10.0.0.1, 2a00::2,11.0.0.1,-j ACCEPT" } } },
        };

        Assert.Equal(["11.0.0.1", "11.0.0.2", "2a00::1", "2a00::2"], ClusterAddressesService.Collect([node, new Node()]));
    }
}
