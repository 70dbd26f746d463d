// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking;
using Swarm.Networking.Internal;
using Swarm.Networking.Links;

namespace Swarm.EndToEnd.Tests;

/// <summary>Hosts as network namespaces on one switch, with no route out. Host N has the address 192.168.77.N.</summary>
internal sealed class HostNetwork : IDisposable
{
    public const string ClientAddress = "192.168.77.254";

    private readonly List<NetworkNamespace> _hosts = [];

    /// <summary>Gets the clients' namespace.</summary>
    public NetworkNamespace Switch { get; } = NetworkNamespace.Create();

    public NetworkNamespace this[int host] => _hosts[host - 1];

    public static string GetSecondAddress(int host) => $"192.168.78.{host}";

    public void AddHosts(int count)
    {
        var up = new LinkSettings { IsUp = true };
        using LinkClient cables = Switch.Run(static () => new LinkClient());
        cables.Apply(static b => b.AddLink("switch", new BridgeLink(), new LinkSettings { IsUp = true }));
        int bridge = cables.FindLink("switch")!.Index;
        cables.Apply(b => b.SetLink(1, up).AddAddress(new LinkAddress(bridge, IPAddress.Parse(ClientAddress), 24)));
        for (int host = 1; host <= count; host++)
        {
            NetworkNamespace ns = NetworkNamespace.Create();
            _hosts.Add(ns);
            string name = $"host{host}";
            cables.Apply(b => b.AddLink(name, new VethLink("eth0") { PeerNamespace = ns }));
            cables.Apply(b => b.SetLink(cables.FindLink(name)!.Index, new LinkSettings { Master = bridge, IsUp = true }));
            using LinkClient links = ns.Run(static () => new LinkClient());
            int eth0 = links.FindLink("eth0")!.Index;
            var address = new LinkAddress(eth0, new IPAddress([192, 168, 77, (byte)host]), 24);
            var tunnel = new LinkAddress(eth0, IPAddress.Parse(GetSecondAddress(host)), 24);
            links.Apply(b => b.SetLink(1, up).SetLink(eth0, up).AddAddress(address).AddAddress(tunnel));
        }
    }

    /// <summary>Creates a handler that connects from the clients' namespace.</summary>
    public SocketsHttpHandler CreateHandler(TimeSpan connectionLifetime) =>
        new SocketsHttpHandler
        {
            PooledConnectionLifetime = connectionLifetime,
            ConnectCallback = async (context, cancellationToken) =>
            {
                Socket socket = Switch.Run(static () => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
                try
                {
                    await socket.ConnectAsync(IPAddress.Parse(context.DnsEndPoint.Host), context.DnsEndPoint.Port, cancellationToken);
                    return new NetworkStream(socket, ownsSocket: true);
                }
                catch
                {
                    socket.Dispose();
                    throw;
                }
            },
        };

    public void Dispose()
    {
        _hosts.ForEach(static host => host.Dispose());
        Switch.Dispose();
    }
}
