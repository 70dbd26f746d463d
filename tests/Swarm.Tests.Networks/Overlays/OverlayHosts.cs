// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Text;
using Swarm.Networking;
using Swarm.Networking.Internal;
using Swarm.Networking.Ipsec;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Links;
using Swarm.Networking.Overlays;

namespace Swarm.Tests.Overlays;

/// <summary>
/// Creates several hosts as network namespaces on one switch, with one overlay network. Tests add and remove tasks, and apply the desired
/// state to each host.
/// </summary>
internal sealed class OverlayHosts : IAsyncDisposable
{
    public const ushort PublishedPort = 30000;
    public static readonly IPAddress VirtualAddress = IPAddress.Parse("10.0.1.2");
    public static readonly IPAddress VirtualAddressV6 = IPAddress.Parse("fd00:1::2");

    /// <summary>A short timeout for requests that are expected to fail or will be retried.</summary>
    public static readonly TimeSpan Lost = TimeSpan.FromSeconds(2);

    private static int s_instanceCount;
    private readonly NetworkNamespace _switch = NetworkNamespace.Create();
    private readonly int _number = Interlocked.Increment(ref s_instanceCount) % 26;
    private readonly string _mark;
    private readonly List<HostTask> _tasks = [];

    public OverlayHosts(int count, HostNetworkingOptions? options = null)
    {
        _mark = $"t{Environment.ProcessId % 1000}{(char)('a' + _number)}";
        using LinkClient cables = _switch.Run(static () => new LinkClient());
        cables.Apply(static b => b.AddLink("switch", new BridgeLink(), new LinkSettings { IsUp = true }));
        int bridge = cables.FindLink("switch")!.Index;
        for (int number = 1; number <= count; number++)
        {
            NetworkNamespace ns = NetworkNamespace.Create();
            cables.Apply(b => b.AddLink($"host{number}", new VethLink("net0") { PeerNamespace = ns }));
            cables.Apply(b => b.SetLink(cables.FindLink($"host{number}")!.Index, new LinkSettings { Master = bridge, IsUp = true }));
            using LinkClient links = ns.Run(static () => new LinkClient());
            int net0 = links.FindLink("net0")!.Index;
            var address = new IPAddress([192, 168, 50, (byte)number]);
            var up = new LinkSettings { IsUp = true };
            links.Apply(b =>
                b.SetLink(1, up)
                    .SetLink(net0, up)
                    .AddAddress(new LinkAddress(net0, address, 24))
                    .AddAddress(new LinkAddress(net0, AddressV6(number), 64))
            );
            Hosts.Add(new Host(number, address, ns, ns.Run(() => new HostNetworking(options))));
        }
    }

    public List<Host> Hosts { get; } = [];

    public IReadOnlyList<HostTask> Tasks => _tasks;

    public IReadOnlyList<VxlanKey> Keys { get; set; } = [];

    public ushort TunnelPort { get; set; } = 4789;

    /// <summary>Customizes each host's desired state, for example to publish a port differently.</summary>
    public Func<OverlayNetwork, OverlayNetwork> Change { get; set; } = static n => n;

    public async ValueTask DisposeAsync()
    {
        foreach (Host host in Hosts)
        {
            host.Networking.Clear(Desired(host));
            await host.Networking.DisposeAsync();
            host.Namespace.Dispose();
        }

        _tasks.ForEach(static t => t.Dispose());
        _switch.Dispose();
    }

    /// <summary>Starts a task on a host. Call <see cref="Apply"/> to connect it.</summary>
    public HostTask Start(int host, string? name = null)
    {
        int number = _tasks.Count + 1;
        IPAddress[] addresses = [new([10, 0, 1, (byte)(10 + number)]), IPAddress.Parse($"fd00:1::{10 + number}")];
        var task = new HostTask(name ?? $"web.{number}", host, addresses, $"{_mark}task{number}");
        _tasks.Add(task);
        return task;
    }

    /// <summary>Gets the desired state of a host.</summary>
    public HostNetworks Desired(Host host) =>
        new(host.Address, [Change(Network(host))])
        {
            Owner = _mark + host.Number,
            Keys = Keys,
            TunnelPort = TunnelPort,
        };

    /// <summary>Gets the name of the overlay's network namespace on a host.</summary>
    public string SandboxOf(Host host) => $"{Desired(host).Owner}:back.{Desired(host).Networks[0].Id}";

    /// <summary>Applies the desired state to all hosts.</summary>
    public void Apply()
    {
        foreach (Host host in Hosts)
        {
            NetworkingReport report = host.Networking.Apply(Desired(host));
            Assert.Empty(report.Failures);
        }
    }

    /// <summary>Brings a host's link to the switch up or down.</summary>
    public void SetLinkState(int host, bool isUp)
    {
        using LinkClient cables = _switch.Run(static () => new LinkClient());
        cables.Apply(b => b.SetLink(cables.FindLink($"host{host}")!.Index, new LinkSettings { IsUp = isUp }));
    }

    /// <summary>Removes tasks whose drain period has elapsed.</summary>
    public void RemoveDrained() => Hosts.ForEach(static h => Assert.Empty(h.Networking.Repair().Failures));

    /// <summary>Sends a request from a namespace over a new connection.</summary>
    /// <returns>The name of the responding task and the client address it saw.</returns>
    public static async Task<(string Task, string Client)> AskAsync(
        NetworkNamespace from,
        IPAddress address,
        ushort port = TaskServer.Port,
        bool isUdp = false,
        TimeSpan? timeout = null
    )
    {
        using Socket socket = Open(from, address, isUdp);
        return await AskAsync(socket, new IPEndPoint(address, port), timeout);
    }

    public static async Task<(string Task, string Client)> AskAsync(Socket socket, IPEndPoint? connectTo = null, TimeSpan? timeout = null)
    {
        using var limit = new CancellationTokenSource(timeout ?? TestLimits.Hang);
        if (connectTo is not null)
        {
            await socket.ConnectAsync(connectTo, limit.Token);
        }

        await socket.SendAsync("who\n"u8.ToArray(), limit.Token);
        byte[] response = new byte[200];
        int length = await socket.ReceiveAsync(response, limit.Token);
        string[] words = Encoding.ASCII.GetString(response, 0, length).Trim().Split(' ');
        return words.Length == 2 ? (words[0], words[1]) : throw new IOException("the connection was closed without a response");
    }

    /// <summary>Sends several requests, each with a new connection.</summary>
    /// <returns>The number of responses from each task.</returns>
    public static async Task<SortedDictionary<string, int>> CountAsync(
        NetworkNamespace from,
        IPAddress address,
        int times,
        ushort port = TaskServer.Port,
        bool isUdp = false
    )
    {
        // A quickly reused source port would match the previous flow and reach the same task. Keep UDP sockets open so that each gets a
        // different port.
        var flows = new List<Socket>();
        var counts = new SortedDictionary<string, int>(StringComparer.Ordinal);
        try
        {
            for (int i = 0; i < times; i++)
            {
                Socket socket = Open(from, address, isUdp);
                flows.Add(socket);
                (string task, _) = await AskAsync(socket, new IPEndPoint(address, port));
                counts[task] = counts.GetValueOrDefault(task) + 1;
                if (!isUdp)
                {
                    socket.Dispose();
                }
            }
        }
        finally
        {
            flows.ForEach(static f => f.Dispose());
        }

        return counts;
    }

    private static Socket Open(NetworkNamespace from, IPAddress address, bool isUdp) =>
        from.Run(() =>
            isUdp
                ? new Socket(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp)
                : new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp)
        );

    private OverlayNetwork Network(Host host) =>
        new("back", 4097 + (uint)_number, [IPNetwork.Parse("10.0.1.0/24"), IPNetwork.Parse("fd00:1::/64")], Balancer(host))
        {
            Endpoints =
            [
                .. _tasks
                    .Where(t => t.Host == host.Number)
                    .Select(static t => new OverlayEndpoint(t.Name, t.NamespaceName, t.Addresses) { IsDefaultRoute = true }),
            ],
            Peers =
            [
                .. _tasks.Where(t => t.Host != host.Number).Select(t => new OverlayPeer(t.Addresses, Hosts[t.Host - 1].Address)),
                .. Hosts.Where(h => h != host).Select(static h => new OverlayPeer(Balancer(h), h.Address)),
            ],
            Services =
            [
                new OverlayService(
                    "web",
                    [VirtualAddress, VirtualAddressV6],
                    [
                        .. _tasks
                            .Where(static t => t.IsServing)
                            .Select(static t => new OverlayBackend(t.Name, t.Addresses) { Weight = t.Weight }),
                    ]
                ),
            ],
            Ports =
            [
                new PublishedPort(IpvsProtocol.Tcp, PublishedPort, "web", TaskServer.Port),
                new PublishedPort(IpvsProtocol.Udp, PublishedPort, "web", TaskServer.Port),
            ],
        };

    private static IPAddress AddressV6(int host) => IPAddress.Parse($"fd00:50::{host}");

    private static IPAddress[] Balancer(Host host) =>
        [new([10, 0, 1, (byte)(200 + host.Number)]), IPAddress.Parse($"fd00:1::{200 + host.Number}")];

    internal sealed record Host(int Number, IPAddress Address, NetworkNamespace Namespace, HostNetworking Networking)
    {
        public HostNetworking Networking { get; set; } = Networking;

        public IPAddress AddressV6 { get; } = AddressV6(Number);
    }
}
