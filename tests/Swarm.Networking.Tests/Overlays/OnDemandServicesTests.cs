// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Overlays;

namespace Swarm.Networking.Tests.Overlays;

public sealed class OnDemandServicesTests
{
    [Fact]
    public void Check_KernelWithoutNflog_NamesTheModules_AndLetsNoClientWait_UntilTheyAreLoaded()
    {
        var network = new OverlayNetwork("front", 4098, [IPNetwork.Parse("10.0.9.0/24")], [IPAddress.Parse("10.0.9.201")])
        {
            Services =
            [
                new OverlayService("web", [IPAddress.Parse("10.0.9.2")], [])
                {
                    Id = "web",
                    IsOnDemand = true,
                    IsClosed = true,
                },
            ],
        };
        var desired = new HostNetworks(IPAddress.Loopback, [network]);
        List<Exception> failures = [];
        int probes = 0;

        // Without such rules, the class opens no namespace.
        using var services = new OnDemandServices(null!, null, _ =>
        {
            if (++probes == 1)
            {
                throw new IOException("not supported");
            }
        });

        HostNetworks safe = services.Check(desired, isRepeated: false, failures);
        services.Listen(safe, failures);

        Assert.Contains("nfnetlink_log and nft_log", Assert.Single(failures).Message, StringComparison.Ordinal);
        Assert.Empty(OnDemandServices.CreateRules(safe.Networks[0], AddressFamily.InterNetwork));
        Assert.False(safe.Networks[0].Services[0].IsClosed);
        Assert.False(services.Clients.IsComplete);
        Assert.NotSame(desired, services.Check(desired, isRepeated: false, failures));
        Assert.Same(desired, services.Check(desired, isRepeated: true, failures));
        Assert.Equal((2, 2), (probes, failures.Count));
    }
}
