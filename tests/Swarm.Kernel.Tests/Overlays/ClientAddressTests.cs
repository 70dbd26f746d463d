// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using Swarm.Networking;
using Swarm.Networking.Internal;
using Swarm.Networking.Ipsec;
using Swarm.Networking.Netlink;
using Swarm.Networking.Overlays;
using Swarm.Tests.Overlays;
using Host = Swarm.Tests.Overlays.OverlayHosts.Host;

namespace Swarm.Kernel.Tests.Overlays;

/// <summary>
/// Tests which client address a task sees on a published port. Under Debian's User-Mode Linux, it is always the balancer's address.
/// <c>eng/checks/kernel-tests.sh --own-kernel</c> runs these tests with IPVS and encryption.
/// </summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables")]
public sealed class ClientAddressTests : IAsyncDisposable
{
    private const int ProtocolNotSupported = 93;
    private readonly OverlayHosts _hosts = new(3);
    private readonly HostTask _task;
    private int _lastPort = 20000;

    public ClientAddressTests()
    {
        _task = _hosts.Start(3);
        _hosts.Change = Keep;
    }

    private Host Client => _hosts.Hosts[0];

    private Host WithoutTask => _hosts.Hosts[1];

    private Host WithTask => _hosts.Hosts[2];

    private bool IsSupported => Client.Networking.Capabilities.HasNftables && Environment.OSVersion.Version >= new Version(5, 17);

    public ValueTask DisposeAsync() => _hosts.DisposeAsync();

    [Fact]
    public async Task Task_SeesTheClientThroughEachHost_IfTheKernelSupportsIt()
    {
        _hosts.Apply();

        Assert.Equal(IsSupported, Client.Networking.ClientAddressProblem.Length == 0);
        await AssertSeenAsync(Client, WithoutTask, isKept: true);
        await AssertSeenAsync(Client, WithTask, isKept: true);
        await AssertSeenAsync(WithTask, WithoutTask, isKept: true);

        // The host link has the same addresses on every host, and a task must not get a reply directly from another task.
        await AssertSeenAsync(WithoutTask, WithoutTask, isKept: false);
        Assert.Equal("10.0.1.203", (await OverlayHosts.AskAsync(_task.Namespace, OverlayHosts.VirtualAddress)).Client);
    }

    [Fact]
    public async Task PreservedAddress_InAnEncryptedNetwork_ReachesTheTask()
    {
        _hosts.Change = static n => Keep(n) with { IsEncrypted = true };
        _hosts.Keys = [new VxlanKey(1, RandomNumberGenerator.GetBytes(16))];
        if (WithTask.Networking.Apply(_hosts.Desired(WithTask)).Failures is [NetlinkException { Errno: ProtocolNotSupported }])
        {
            // This kernel has no ESP support, so the network has no tunnel. Tasks on the same host still work.
            await AssertSeenAsync(Client, WithTask, isKept: true);
            return;
        }

        _hosts.Apply();
        await AssertSeenAsync(Client, WithoutTask, isKept: true);
    }

    [Fact]
    public async Task PreservedAddress_InANetworkWithoutIPv4_ReachesTheTask()
    {
        _hosts.Change = static n =>
            Keep(
                n with
                {
                    Subnets = [n.Subnets[1]],
                    BalancerAddresses = [n.BalancerAddresses[1]],
                    Endpoints = [.. n.Endpoints.Select(static e => e with { Addresses = [e.Addresses[1]] })],
                    Peers = [.. n.Peers.Select(static p => p with { Addresses = [p.Addresses[1]] })],
                    Services =
                    [
                        new OverlayService(
                            "web",
                            [],
                            [.. n.Services[0].Backends.Select(static b => b with { Addresses = [b.Addresses[1]] })]
                        ),
                    ],
                }
            );
        _hosts.Apply();

        (_, string seen) = await OverlayHosts.AskAsync(Client.Namespace, WithoutTask.AddressV6, OverlayHosts.PublishedPort);

        Assert.Equal(IsSupported ? $"{Client.AddressV6}" : "fd00:1::202", seen);
    }

    // A load balancer in front of the hosts does this all the time.
    [Fact]
    public async Task PreservedAddress_WithOneClientPortForTwoHosts_HasTwoConnections()
    {
        _hosts.Apply();
        foreach (
            Host[] order in (Host[][])
                [
                    [WithTask, WithoutTask],
                    [WithoutTask, WithTask],
                ]
        )
        {
            foreach ((bool isIPv6, bool isUdp) in Kinds())
            {
                using Socket first = Bind(isIPv6, isUdp, ++_lastPort),
                    second = Bind(isIPv6, isUdp, _lastPort);

                Assert.Equal(
                    Expected(Client, order[0], isIPv6, true),
                    (await OverlayHosts.AskAsync(first, PortOf(order[0], isIPv6))).Client
                );
                Assert.Equal(
                    Expected(Client, order[1], isIPv6, true),
                    (await OverlayHosts.AskAsync(second, PortOf(order[1], isIPv6))).Client
                );
                Assert.Equal(_task.Name, (await OverlayHosts.AskAsync(first)).Task);
            }
        }
    }

    [Fact]
    public async Task PreservedAddress_InFragments_ReachesTheTask()
    {
        _hosts.Apply();
        foreach (bool isIPv6 in (bool[])[false, true])
        {
            using Socket socket = Bind(isIPv6, isUdp: true, 0);
            using var limit = new CancellationTokenSource(TestLimits.Hang);
            await socket.ConnectAsync(PortOf(WithoutTask, isIPv6), limit.Token);

            // IPv6 drops the first large packets, until the client has learned the tunnel's MTU.
            byte[] answer = new byte[200];
            int length = 0;
            while (length == 0)
            {
                try
                {
                    await socket.SendAsync(new byte[1900], limit.Token);
                    length = socket.Poll(OverlayHosts.Lost, SelectMode.SelectRead) ? await socket.ReceiveAsync(answer, limit.Token) : 0;
                }
                catch (SocketException e) when (e.SocketErrorCode == SocketError.MessageSize)
                {
                    // This is how the kernel reports the new MTU.
                }
            }

            Assert.Equal($"{_task.Name} {Expected(Client, WithoutTask, isIPv6, true)}\n", Encoding.ASCII.GetString(answer, 0, length));
        }
    }

    [Fact]
    public async Task PreservedAddress_WithAnException_IsTranslated_AndOpenConnectionsContinue()
    {
        _hosts.Apply();
        using Socket open = Bind(isIPv6: false, isUdp: false, 0);
        (string, string) before = await OverlayHosts.AskAsync(open, PortOf(WithoutTask, isIPv6: false));
        IPNetwork[] clients = [IPNetwork.Parse("192.168.50.0/24"), IPNetwork.Parse("fd00:50::/64")];

        _hosts.Change = static n => Keep(n) with { Ports = [.. n.Ports.Select(static p => p with { IsTranslated = true })] };
        _hosts.Apply();
        await AssertSeenAsync(Client, WithoutTask, isKept: false);
        Assert.Equal(before, await OverlayHosts.AskAsync(open));

        _hosts.Change = n => n with { ClientAddressPreservation = Keep(n).ClientAddressPreservation! with { ExceptClients = clients } };
        _hosts.Apply();
        await AssertSeenAsync(Client, WithoutTask, isKept: false);

        // The task's host runs an older version.
        _hosts.Change = n =>
            n.Endpoints.Count > 0
                ? n
                : n with
                {
                    ClientAddressPreservation = Keep(n).ClientAddressPreservation! with { ExceptTasks = _task.Addresses },
                };
        _hosts.Apply();
        await AssertSeenAsync(Client, WithoutTask, isKept: false);

        // Only the task's host runs the new version.
        _hosts.Change = static n => n.Endpoints.Count > 0 ? Keep(n) : n;
        _hosts.Apply();
        await AssertSeenAsync(Client, WithoutTask, isKept: false);

        _hosts.Change = static n =>
            Keep(n) with
            {
                Ports = [.. n.Ports.Select(static p => p with { IsLocal = true, IsTranslated = true })],
            };
        _hosts.Apply();
        await AssertSeenAsync(Client, WithTask, isKept: false);
    }

    [Fact]
    public async Task PreservedAddress_AfterARestartOrCorruption_StillReachesTheTask()
    {
        _hosts.Apply();
        await WithTask.Networking.DisposeAsync();
        WithTask.Networking = WithTask.Namespace.Run(static () => new HostNetworking());
        Assert.Empty(WithTask.Networking.Apply(_hosts.Desired(WithTask)).Changes);

        uint id = _hosts.Desired(WithTask).Networks[0].Id;
        foreach (
            string damage in (string[])
                ["nft flush ruleset", $"ip link del vx{id}", "ip link del br0", "sysctl -qw net.ipv4.conf.br0.rp_filter=1"]
        )
        {
            using (NetworkNamespace inside = NetworkNamespace.OpenNamed(_hosts.SandboxOf(WithTask)))
            {
                using Process shell = inside.Run(() => Process.Start("sh", ["-c", damage]));
                await shell.WaitForExitAsync(TestContext.Current.CancellationToken);
            }

            Assert.Empty(WithTask.Networking.Repair().Failures);
            Assert.Empty(WithTask.Networking.Repair().Changes);
            await AssertSeenAsync(Client, WithoutTask, isKept: true);
        }

        // Each connection is counted once, on the host that balanced it.
        Assert.Equal(0, WithTask.Networking.GetStatistics().Sum(static s => s.Connections));
    }

    private static OverlayNetwork Keep(OverlayNetwork network) =>
        network with
        {
            ClientAddressPreservation = new ClientAddressPreservation([
                .. network.Peers.TakeLast(2).Select(static balancer => OverlayPlan.LinkAddressOf(balancer.Addresses)),
            ]),
        };

    private static (bool IsIPv6, bool IsUdp)[] Kinds() => [(false, false), (false, true), (true, false), (true, true)];

    private static IPEndPoint PortOf(Host host, bool isIPv6) => new(isIPv6 ? host.AddressV6 : host.Address, OverlayHosts.PublishedPort);

    private string Expected(Host client, Host called, bool isIPv6, bool isKept) =>
        isKept && IsSupported ? $"{PortOf(client, isIPv6).Address}" : $"{(isIPv6 ? "fd00:1::" : "10.0.1.")}{200 + called.Number}";

    private async Task AssertSeenAsync(Host client, Host called, bool isKept)
    {
        foreach ((bool isIPv6, bool isUdp) in Kinds())
        {
            // Each request uses a new port. Otherwise, a UDP packet could be attributed to an earlier connection.
            using Socket socket = Bind(isIPv6, isUdp, ++_lastPort, client);
            Assert.Equal(
                (_task.Name, Expected(client, called, isIPv6, isKept)),
                await OverlayHosts.AskAsync(socket, PortOf(called, isIPv6))
            );
        }
    }

    private Socket Bind(bool isIPv6, bool isUdp, int port, Host? client = null) =>
        (client ?? Client).Namespace.Run(() =>
        {
            IPAddress any = isIPv6 ? IPAddress.IPv6Any : IPAddress.Any;
            var socket = new Socket(
                any.AddressFamily,
                isUdp ? SocketType.Dgram : SocketType.Stream,
                isUdp ? ProtocolType.Udp : ProtocolType.Tcp
            );
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
            socket.Bind(new IPEndPoint(any, port));
            return socket;
        });
}
