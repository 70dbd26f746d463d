// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Swarm.Networking;
using Swarm.Networking.Dns;
using Swarm.Networking.Internal;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Links;
using Swarm.Networking.Overlays;
using Swarm.Tests.Overlays;

namespace Swarm.Kernel.Tests.Overlays;

/// <summary>Tests tasks attached by another program, ports bound to a single host address, and the idle connection timeout.</summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables")]
public sealed class ExternalTaskTests : IAsyncDisposable
{
    private const string LinkName = "ext1";
    private static readonly IPAddress Address = IPAddress.Parse("10.0.1.100");
    private static readonly IPAddress OtherServer = IPAddress.Parse("192.0.2.53");
    private readonly OverlayHosts _hosts = new(
        2,
        new HostNetworkingOptions
        {
            DrainTime = TimeSpan.Zero,
            Dns = new DnsServerOptions { Random = RandomNumberGenerator.Fill },
        }
    );

    public ValueTask DisposeAsync() => _hosts.DisposeAsync();

    [Fact]
    public async Task TaskOfAnotherProgram_ReachesTheNetwork_AndFindsNames()
    {
        HostTask web = _hosts.Start(2);
        OverlayHosts.Host host = _hosts.Hosts[0];
        var endpoint = new OverlayEndpoint("box", "", [Address]) { Interface = LinkName, IsExternal = true };
        _hosts.Change = n =>
            IsOnFirst(n)
                ? n with
                {
                    Endpoints = [endpoint],
                    Names = [new DnsTask("box", [Address])],
                    CapturedDnsServers = [OtherServer],
                }
                : n with
                {
                    Peers = [.. n.Peers, new OverlayPeer([Address], host.Address)],
                };
        _hosts.Apply();
        using NetworkNamespace box = NetworkNamespace.Create();
        using LinkClient inside = box.Run(static () => new LinkClient());
        using (LinkClient links = host.Namespace.Run(static () => new LinkClient()))
        {
            Link created = links.FindLink(LinkName)!;
            Assert.Equal((1450, endpoint.LinkAddress), (created.Mtu, created.Address));
            links.Apply(b => b.SetLink(created.Index, new LinkSettings { Namespace = box }));
        }

        // The other program finishes configuring the link.
        int number = inside.FindLink(LinkName)!.Index;
        inside.Apply(b => b.SetLink(number, new LinkSettings { IsUp = true }).AddAddress(new LinkAddress(number, Address, 24)));

        Assert.Empty(host.Networking.Repair().Changes);
        Assert.Equal(web.Name, (await OverlayHosts.AskAsync(box, web.Addresses[0])).Task);
        Assert.Equal(web.Name, (await OverlayHosts.AskAsync(box, OverlayHosts.VirtualAddress)).Task);
        IPAddress server = IPAddress.Parse("10.0.1.201");
        Assert.Equal([OverlayHosts.VirtualAddress], await TaskDnsClient.ResolveAsync(box, "web", server));
        Assert.Equal([Address], await TaskDnsClient.ResolveAsync(box, "box", server));

        // The task can't choose its DNS server. Its queries pass through the balancer, which answers them.
        inside.Apply(b => b.AddRoute(new Route(new IPNetwork(OtherServer, 32), server, number)));
        Assert.Equal([OverlayHosts.VirtualAddress], await TaskDnsClient.ResolveAsync(box, "web", OtherServer));

        _hosts.Change = static n => n;
        _hosts.Apply();
        Assert.Null(inside.FindLink(LinkName));
    }

    [Fact]
    public async Task TaskWithADnsServerOfAnotherProgram_FindsTheNamesOfBoth()
    {
        _hosts.Start(1);
        string name = $"box-{Environment.ProcessId}";
        using NetworkNamespace box = NetworkNamespace.Create(name);
        try
        {
            // This is what an engine does: its DNS server listens on an arbitrary port, and rules redirect queries from port 53.
            using (LinkClient inside = box.Run(static () => new LinkClient()))
            {
                inside.Apply(static b => b.SetLink(1, new LinkSettings { IsUp = true }));
            }

            IPAddress own = IPAddress.Parse("192.0.2.7");
            var zone = new DnsZone([new DnsNetwork("engine", [], [new DnsTask("container", [own]), new DnsTask("web", [own])])]);
            (Socket udp, Socket tcp) = box.Run(static () => DnsServer.Listen(new IPEndPoint(IPAddress.Parse("127.0.0.11"), 0)));
            await using var engine = new DnsServer(udp, tcp, zone, new DnsServerOptions { Random = RandomNumberGenerator.Fill });
            using (
                Process rules = box.Run(() =>
                    Process.Start(
                        "nft",
                        [
                            "table ip engine { chain dns { type nat hook output priority -100; "
                                + $"ip daddr 127.0.0.11 udp dport 53 dnat to {engine.UdpEndPoint}; }}; }}",
                        ]
                    )
                )
            )
            {
                await rules.WaitForExitAsync();
                Assert.Equal(0, rules.ExitCode);
            }

            Assert.Equal([own], await TaskDnsClient.ResolveAsync(box, "web"));

            var endpoint = new OverlayEndpoint("box", name, [Address])
            {
                Interface = LinkName,
                IsExternal = true,
                HasDnsServer = true,
            };
            _hosts.Change = n => IsOnFirst(n) ? n with { Endpoints = [.. n.Endpoints, endpoint] } : n;
            _hosts.Apply();
            Assert.Equal([OverlayHosts.VirtualAddress], await TaskDnsClient.ResolveAsync(box, "web"));
            Assert.Equal([own], await TaskDnsClient.ResolveAsync(box, "container"));

            // While this program is down, the task falls back to the other server.
            OverlayHosts.Host host = _hosts.Hosts[0];
            await host.Networking.DisposeAsync();
            host.Networking = host.Namespace.Run(static () => new HostNetworking());
            Assert.Equal([own], await TaskDnsClient.ResolveAsync(box, "web"));
        }
        finally
        {
            NetworkNamespace.Delete(name);
        }
    }

    [Fact]
    public async Task Port_OnOneAddress_IsClosedOnTheOthers()
    {
        HostTask web = _hosts.Start(1);
        OverlayHosts.Host host = _hosts.Hosts[1];
        IPAddress second = IPAddress.Parse("192.168.50.102");
        using (LinkClient links = host.Namespace.Run(static () => new LinkClient()))
        {
            links.Apply(b => b.AddAddress(new LinkAddress(links.FindLink("net0")!.Index, second, 24)));
        }

        // The first host does not have the address. This is not an error.
        _hosts.Change = n => n with { Ports = [.. n.Ports.Select(p => p with { HostAddress = second })] };
        _hosts.Apply();

        Assert.Equal(web.Name, (await OverlayHosts.AskAsync(_hosts.Hosts[0].Namespace, second, OverlayHosts.PublishedPort)).Task);
        Assert.Equal(web.Name, (await OverlayHosts.AskAsync(host.Namespace, second, OverlayHosts.PublishedPort)).Task);
        await Assert.ThrowsAnyAsync<SocketException>(() =>
            OverlayHosts.AskAsync(_hosts.Hosts[0].Namespace, host.Address, OverlayHosts.PublishedPort)
        );
    }

    [Fact]
    public void IdleConnections_LiveForHours()
    {
        _hosts.Start(1);
        _hosts.Apply();

        OverlayHosts.Host host = _hosts.Hosts[0];
        using NetworkNamespace sandbox = NetworkNamespace.OpenNamed(_hosts.SandboxOf(host));
        foreach (NetworkNamespace ns in (NetworkNamespace[])[sandbox, host.Namespace])
        {
            string seconds = ns.Run(static () => File.ReadAllText("/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_established"));
            Assert.InRange(int.Parse(seconds), (2 * 3600) + 1, int.MaxValue);
        }

        if (host.Networking.Balancer == BalancerKind.Ipvs)
        {
            using IpvsClient ipvs = sandbox.Run(static () => new IpvsClient());
            Assert.Equal(TimeSpan.FromHours(3), ipvs.GetTimeouts().Tcp);

            // Another program restores the old value.
            ipvs.SetTimeouts(new IpvsTimeouts(TimeSpan.FromSeconds(900), TimeSpan.Zero, TimeSpan.Zero));
            Assert.NotEmpty(host.Networking.Repair().Changes);
            Assert.Equal(TimeSpan.FromHours(3), ipvs.GetTimeouts().Tcp);
        }
    }

    private static bool IsOnFirst(OverlayNetwork network) => network.BalancerAddresses[0].Equals(IPAddress.Parse("10.0.1.201"));
}
