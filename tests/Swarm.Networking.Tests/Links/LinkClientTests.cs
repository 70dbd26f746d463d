// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Swarm.Networking.Internal;
using Swarm.Networking.Links;
using Swarm.Networking.Netlink;

namespace Swarm.Networking.Tests.Links;

/// <summary>Tests links between two network namespaces, which represent two directly connected hosts.</summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables", "nft")]
public sealed class LinkClientTests : IDisposable
{
    private const int Exists = 17;
    private const int NoDevice = 19;
    private readonly NetworkNamespace[] _hosts = [NetworkNamespace.Create(), NetworkNamespace.Create()];
    private readonly LinkClient[] _links;

    public LinkClientTests()
    {
        _links = [.. _hosts.Select(static host => host.Run(static () => new LinkClient()))];
        _links[0].Apply(b => b.AddLink("eth0", new VethLink("eth0") { PeerNamespace = _hosts[1] }));
        for (int host = 0; host < 2; host++)
        {
            int eth0 = _links[host].FindLink("eth0")!.Index;
            _links[host]
                .Apply(b =>
                    b.SetLink(eth0, new LinkSettings { IsUp = true })
                        .SetLink(1, new LinkSettings { IsUp = true })
                        .AddAddress(new LinkAddress(eth0, Host(host), 24))
                );
        }
    }

    public void Dispose()
    {
        Array.ForEach(_links, static links => links.Dispose());
        Array.ForEach(_hosts, static host => host.Dispose());
    }

    [Fact]
    public void Links_ReadBackAsTheyWereMade()
    {
        _links[0].Apply(b => b.AddLink("br0", new BridgeLink(), new LinkSettings { IsUp = true }).AddLink("pair", new VethLink("other")));
        int bridge = _links[0].FindLink("br0")!.Index;
        int port = _links[0].FindLink("pair")!.Index;
        var address = PhysicalAddress.Parse("02-42-0A-00-01-0D");
        _links[0]
            .Apply(b =>
                b.SetLink(bridge, new LinkSettings { Mtu = 1450 })
                    .SetLink(
                        port,
                        new LinkSettings
                        {
                            Master = bridge,
                            Address = address,
                            Name = "port",
                        }
                    )
            );

        Assert.Equal(("bridge", 1450, true), _links[0].FindLink("br0") is { } br ? (br.Kind, br.Mtu, br.IsUp) : default);
        Assert.Equal(new Link(port, "port", "veth", false, 1500, address, bridge), _links[0].FindLink("port"));

        _links[0].Apply(b => b.SetLink(port, new LinkSettings { Master = 0, Namespace = _hosts[1] }).RemoveLink(bridge));
        Assert.Null(_links[0].FindLink("port"));
        Assert.Null(_links[0].FindLink("br0"));
        Assert.Equal((address, 0), _links[1].FindLink("port") is { } moved ? (moved.Address, moved.Master) : default);
    }

    [Theory]
    [InlineData("10.7.0.1", 16, "10.8.0.0/16", "10.7.0.9", "0.0.0.0/0")]
    [InlineData("fd07::1", 64, "fd08::/64", "fd07::9", "::/0")]
    public void AddressesAndRoutes_ReadBack_AndGo(string address, int prefix, string destination, string gateway, string everywhere)
    {
        int eth0 = _links[0].FindLink("eth0")!.Index;
        var own = new LinkAddress(eth0, IPAddress.Parse(address), prefix);
        var route = new Route(IPNetwork.Parse(destination), IPAddress.Parse(gateway), eth0);
        var other = new Route(IPNetwork.Parse(everywhere), IPAddress.Parse(gateway), eth0);
        _links[0].Apply(b => b.AddAddress(own).AddRoute(route).AddRoute(other));

        Assert.Contains(own, _links[0].GetAddresses());
        Assert.Contains(route, _links[0].GetRoutes());
        Assert.Contains(other, _links[0].GetRoutes());

        _links[0].Apply(b => b.RemoveRoute(other).RemoveRoute(route).RemoveAddress(own));
        Assert.DoesNotContain(own, _links[0].GetAddresses());
        Assert.DoesNotContain(route, _links[0].GetRoutes());
    }

    [Fact]
    public void WhatTheKernelRejects_SaysWhatAndWhy()
    {
        NetlinkException taken = Assert.Throws<NetlinkException>(() => _links[0].Apply(b => b.AddLink("eth0", new BridgeLink())));
        Assert.Equal((Exists, "add the link", "eth0"), (taken.Errno, taken.Operation, taken.Target));
        Assert.Equal(NoDevice, Assert.Throws<NetlinkException>(() => _links[0].Apply(b => b.RemoveLink(12345))).Errno);
        var vxlan = new VxlanLink(4097);
        _links[0].Apply(b => b.AddLink("vx0", vxlan));
        Assert.Equal(Exists, Assert.Throws<NetlinkException>(() => _links[0].Apply(b => b.AddLink("vx1", vxlan))).Errno);
    }

    [Fact]
    public async Task Vxlan_SendsPacketsOnlyToConfiguredHosts()
    {
        PhysicalAddress[] hardware = [PhysicalAddress.Parse("02-42-0A-00-01-01"), PhysicalAddress.Parse("02-42-0A-00-01-02")];
        for (int host = 0; host < 2; host++)
        {
            _links[host]
                .Apply(b =>
                    b.AddLink(
                        "vx0",
                        new VxlanLink(4097),
                        new LinkSettings
                        {
                            Address = hardware[host],
                            Mtu = 1450,
                            IsUp = true,
                        }
                    )
                );
            int vx0 = _links[host].FindLink("vx0")!.Index;
            _links[host]
                .Apply(b =>
                    b.AddAddress(new LinkAddress(vx0, Inner(host), 24))
                        .SetNeighbor(new Neighbor(vx0, Inner(1 - host), hardware[1 - host]))
                        .SetFdbEntry(new FdbEntry(vx0, hardware[1 - host], Host(1 - host)))
                );
        }

        using Socket receiver = Udp(1);
        receiver.Bind(new IPEndPoint(Inner(1), 5000));
        using Socket sender = Udp(0);

        // The largest payload that fits in the tunnel: 1450 bytes including the IP and UDP headers.
        await sender.SendToAsync(new byte[1422], new IPEndPoint(Inner(1), 5000));
        byte[] buffer = new byte[2000];
        using var limit = new CancellationTokenSource(TestLimits.Hang);
        SocketReceiveFromResult got = await receiver.ReceiveFromAsync(
            buffer,
            SocketFlags.None,
            new IPEndPoint(IPAddress.Any, 0),
            limit.Token
        );
        Assert.Equal((1422, Inner(0)), (got.ReceivedBytes, ((IPEndPoint)got.RemoteEndPoint).Address));

        int link = _links[0].FindLink("vx0")!.Index;
        var neighbour = new Neighbor(link, Inner(1), hardware[1]);
        var forwarding = new FdbEntry(link, hardware[1], Host(1));
        Assert.Equal(neighbour, Assert.Single(_links[0].GetNeighbors()));
        Assert.Equal(forwarding, Assert.Single(_links[0].GetFdbEntries()));
        _links[0].Apply(b => b.RemoveFdbEntry(forwarding).RemoveNeighbor(neighbour));
        Assert.Empty(_links[0].GetFdbEntries());
        Assert.Empty(_links[0].GetNeighbors());
    }

    private static IPAddress Host(int host) => new([192, 168, 50, (byte)(host + 1)]);

    private static IPAddress Inner(int host) => new([10, 0, 1, (byte)(host + 1)]);

    private Socket Udp(int host) =>
        _hosts[host].Run(static () => new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp));
}
