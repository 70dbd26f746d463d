// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Swarm.Api.Objects;
using Swarm.Networking;
using Swarm.Networking.Dns;
using Swarm.Networking.Internal;
using Swarm.Networking.Links;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Networking.Tests.Checks;

/// <summary>
/// Two tasks in separate, directly linked network namespaces. The first has a DNS server that resolves the second as <c>web.front</c>.
/// </summary>
internal sealed class TwoTasks : ITaskNetworks, IAsyncDisposable
{
    public const string OtherAddress = "10.66.0.2";
    private static readonly IPEndPoint DnsAddress = new(IPAddress.Parse("127.0.0.11"), 53);
    private readonly string _name = $"check{Environment.ProcessId}-{Interlocked.Increment(ref s_made)}";
    private readonly string _resolvConf = Path.GetTempFileName();
    private readonly NetworkNamespace _own;
    private readonly NetworkNamespace _other = NetworkNamespace.Create();
    private readonly Socket _server;
    private readonly DnsServer _dns;
    private static int s_made;

    /// <summary>Creates the tasks.</summary>
    /// <param name="otherMtu">The largest packet in bytes that the second task accepts.</param>
    public TwoTasks(int otherMtu = 1500)
    {
        _own = NetworkNamespace.Create(_name);
        using LinkClient here = _own.Run(static () => new LinkClient());
        using LinkClient there = _other.Run(static () => new LinkClient());
        here.Apply(b => b.AddLink("eth0", new VethLink("eth0") { PeerNamespace = _other }));
        Start(here, "10.66.0.1", 1500);
        Start(there, OtherAddress, otherMtu);
        _server = _other.Run(static () =>
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(IPAddress.Any, 0));
            socket.Listen();
            return socket;
        });
        (Socket udp, Socket tcp) = _own.Run(static () => DnsServer.Listen(DnsAddress));
        var web = new DnsService("web", [new DnsTask("web.1", [IPAddress.Parse(OtherAddress)])]);
        _dns = new DnsServer(
            udp,
            tcp,
            new DnsZone([new DnsNetwork("front", [web])]),
            new DnsServerOptions { Random = RandomNumberGenerator.Fill }
        );
        File.WriteAllText(_resolvConf, $"nameserver {DnsAddress.Address}\noptions ndots:0\n");
    }

    /// <summary>Gets the TCP port on which the second task listens.</summary>
    public int Port => ((IPEndPoint)_server.LocalEndPoint!).Port;

    public Task<TaskNamespace?> CreateNamespaceAsync(ClusterTask task, CancellationToken cancellationToken = default) =>
        Task.FromResult<TaskNamespace?>(new TaskNamespace($"/run/netns/{_name}", _resolvConf));

    public Task<IReadOnlyList<ContainerNetwork>> GetContainerNetworksAsync(
        ClusterTask task,
        CancellationToken cancellationToken = default
    ) => Task.FromResult<IReadOnlyList<ContainerNetwork>>([]);

    public Task DrainAsync(ClusterTask task, CancellationToken cancellationToken = default) => Task.CompletedTask;

    public Task ReleaseAsync(string taskId, CancellationToken cancellationToken = default) => Task.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await _dns.DisposeAsync();
        _server.Dispose();
        _other.Dispose();
        _own.Dispose();
        NetworkNamespace.Delete(_name);
        File.Delete(_resolvConf);
    }

    private static void Start(LinkClient links, string address, int mtu)
    {
        int eth0 = links.FindLink("eth0")!.Index;
        links.Apply(b =>
            b.SetLink(1, new LinkSettings { IsUp = true })
                .SetLink(eth0, new LinkSettings { IsUp = true, Mtu = mtu })
                .AddAddress(new LinkAddress(eth0, IPAddress.Parse(address), 24))
        );
    }
}
