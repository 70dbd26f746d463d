// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Internal;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Links;
using Swarm.Networking.Overlays;

namespace Swarm.Networking.Tests.Overlays;

/// <summary>Tests which published ports a host reserves.</summary>
/// <remarks>Runs in isolation, because a child process started by another test would briefly keep closed sockets open.</remarks>
[CollectionDefinition(nameof(PortReservationsTests), DisableParallelization = true)]
[Collection(nameof(PortReservationsTests))]
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables", "nft")]
public sealed class PortReservationsTests
{
    [Fact]
    public void Reserve_PortOfTheTunnels_StaysFreeForTheTunnels()
    {
        using NetworkNamespace host = NetworkNamespace.Create();
        using var ports = new PortReservations(host);
        var failures = new List<Exception>();
        var network = new OverlayNetwork("ingress", 4096, [IPNetwork.Parse("10.0.0.0/24")], [IPAddress.Parse("10.0.0.2")])
        {
            Ports = [new PublishedPort(IpvsProtocol.Udp, 4789, "dns", 53), new PublishedPort(IpvsProtocol.Udp, 5353, "dns", 53)],
        };

        HostNetworks published = ports.Reserve(new HostNetworks(IPAddress.Loopback, [network]), failures);

        Assert.StartsWith("Port 4789/udp is not published on this host", Assert.Single(failures).Message, StringComparison.Ordinal);
        Assert.Equal(5353, Assert.Single(published.Networks[0].Ports).Port);
        Assert.Equal(4789, Assert.Single(ports.Unpublished).Port);
        using Socket tunnel = host.Run(static () => new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp));
        tunnel.Bind(new IPEndPoint(IPAddress.Any, 4789));
    }

    [Theory]
    [InlineData(80, true)]
    [InlineData(443, true)]
    [InlineData(8080, false)]
    public void Reserve_PortInUse_NamesTheGatewayOnlyForItsPorts(int port, bool isNamed)
    {
        using NetworkNamespace host = NetworkNamespace.Create();
        using var ports = new PortReservations(host);
        using Socket other = host.Run(static () => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
        other.Bind(new IPEndPoint(IPAddress.Any, port));
        other.Listen();
        var network = new OverlayNetwork("ingress", 4096, [IPNetwork.Parse("10.0.0.0/24")], [IPAddress.Parse("10.0.0.2")])
        {
            Ports = [new PublishedPort(IpvsProtocol.Tcp, (ushort)port, "web", 80)],
        };

        ports.Reserve(new HostNetworks(IPAddress.Loopback, [network]), new List<Exception>());

        Assert.Equal(isNamed, Assert.Single(ports.Unpublished).Reason.Contains("swarmd --gateway", StringComparison.Ordinal));
    }

    [Fact]
    public void Reserve_SamePortForAnotherService_KeepsTheSocketUntilThePortIsRemoved()
    {
        using NetworkNamespace host = NetworkNamespace.Create();
        using var ports = new PortReservations(host);
        using Socket other = host.Run(static () => new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp));
        var failures = new List<Exception>();
        var network = new OverlayNetwork("ingress", 4096, [IPNetwork.Parse("10.0.0.0/24")], [IPAddress.Parse("10.0.0.2")]);
        void Reserve(params PublishedPort[] published) =>
            ports.Reserve(new HostNetworks(IPAddress.Loopback, [network with { Ports = published }]), failures);

        Reserve(new PublishedPort(IpvsProtocol.Udp, 5353, "old", 53));
        Reserve(new PublishedPort(IpvsProtocol.Udp, 5353, "new", 54), new PublishedPort(IpvsProtocol.Tcp, 5353, "new", 54));

        Assert.Empty(failures);
        Assert.Throws<SocketException>(() => other.Bind(new IPEndPoint(IPAddress.Any, 5353)));
        Reserve(new PublishedPort(IpvsProtocol.Tcp, 5353, "new", 54));
        other.Bind(new IPEndPoint(IPAddress.Any, 5353));
    }

    [Fact]
    public void Reserve_AddressThatTheHostDoesNotHave_IsReportedWithoutAnError()
    {
        using NetworkNamespace host = NetworkNamespace.Create();

        // A kernel with no addresses at all accepts any address.
        using (LinkClient links = host.Run(static () => new LinkClient()))
        {
            links.Apply(static b => b.SetLink(1, new LinkSettings { IsUp = true }));
        }
        using var ports = new PortReservations(host);
        var failures = new List<Exception>();
        var network = new OverlayNetwork("ingress", 4096, [IPNetwork.Parse("10.0.0.0/24")], [IPAddress.Parse("10.0.0.2")])
        {
            Ports = [new PublishedPort(IpvsProtocol.Tcp, 8080, "web", 80) { HostAddress = IPAddress.Parse("192.0.2.9") }],
        };

        HostNetworks published = ports.Reserve(new HostNetworks(IPAddress.Loopback, [network]), failures);

        Assert.Empty(failures);
        Assert.Equal(new UnpublishedPort(IpvsProtocol.Tcp, 8080, ""), Assert.Single(ports.Unpublished));
        Assert.Single(published.Networks[0].Ports);
    }

    [Fact]
    public async Task ResetConnections_AcceptFails_ContinuesUntilThePortIsReleased()
    {
        using var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        using var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(listener.LocalEndPoint!, TestContext.Current.CancellationToken);
        int calls = 0;

        await PortReservations.ResetConnectionsAsync(() =>
            ++calls switch
            {
                1 => throw new SocketException((int)SocketError.TooManyOpenSockets),
                2 => listener.AcceptAsync(),
                _ => throw new ObjectDisposedException("listener"),
            }
        );

        SocketException error = await Assert.ThrowsAsync<SocketException>(() =>
            client.ReceiveAsync(new byte[1], SocketFlags.None, TestContext.Current.CancellationToken).AsTask()
        );
        Assert.Equal(SocketError.ConnectionReset, error.SocketErrorCode);
    }
}
