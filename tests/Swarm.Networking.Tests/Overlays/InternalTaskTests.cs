// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Internal;
using Swarm.Networking.Overlays;
using Swarm.Tests.Overlays;

namespace Swarm.Networking.Tests.Overlays;

[Level(TestLevel.Smoke)]
[Needs(TestMachine.Root, "ip", "iptables", "nft")]
public sealed class InternalTaskTests
{
    [Fact]
    public async Task InternalTask_WithAForgedSource_CannotGetOut_ButStillAnswers()
    {
        await using var hosts = new OverlayHosts(2);
        HostTask task = hosts.Start(1);
        hosts.Apply();
        OverlayHosts.Host outside = hosts.Hosts[1];
        IPAddress forged = IPAddress.Parse("10.0.1.99");
        Assert.Equal(task.Name, await AskWithForgedSourceAsync(TestLimits.Hang));

        hosts.Change = MakeInternal;
        hosts.Apply();

        Assert.Empty(hosts.Hosts[0].Networking.Repair().Changes);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => AskWithForgedSourceAsync(OverlayHosts.Lost));
        foreach (IPAddress address in hosts.Hosts.SelectMany(static h => new[] { h.Address, h.AddressV6 }))
        {
            OverlayHosts.Host client = hosts.Hosts.First(h => !h.Address.Equals(address) && !h.AddressV6.Equals(address));
            Assert.Equal(task.Name, (await OverlayHosts.AskAsync(client.Namespace, address, OverlayHosts.PublishedPort)).Task);
        }

        async Task<string> AskWithForgedSourceAsync(TimeSpan timeout)
        {
            using LinkClient links = task.Namespace.Run(static () => new LinkClient());
            var extra = new LinkAddress(links.FindLink("eth0")!.Index, forged, 24);
            links.Apply(b => b.AddAddress(extra));
            try
            {
                using Socket socket = task.Namespace.Run(() => new Socket(forged.AddressFamily, SocketType.Stream, ProtocolType.Tcp));
                socket.Bind(new IPEndPoint(forged, 0));
                return (await OverlayHosts.AskAsync(socket, new IPEndPoint(outside.Address, OverlayHosts.PublishedPort), timeout)).Task;
            }
            finally
            {
                links.Apply(b => b.RemoveAddress(extra));
            }
        }
    }

    [Fact]
    public async Task InternalTask_WithoutNftables_IsNotConnected()
    {
        await using var hosts = new OverlayHosts(1, new HostNetworkingOptions { Balancer = BalancerKind.Iptables });
        HostTask task = hosts.Start(1);
        hosts.Change = MakeInternal;

        NetworkingReport report = hosts.Hosts[0].Networking.Apply(hosts.Desired(hosts.Hosts[0]));

        Assert.Contains("install nftables", Assert.Single(report.Failures).Message, StringComparison.Ordinal);
        using LinkClient links = task.Namespace.Run(static () => new LinkClient());
        Assert.Null(links.FindLink("eth0"));
    }

    private static OverlayNetwork MakeInternal(OverlayNetwork network) =>
        network with
        {
            Endpoints = [.. network.Endpoints.Select(static e => e with { IsInternal = true })],
        };
}
