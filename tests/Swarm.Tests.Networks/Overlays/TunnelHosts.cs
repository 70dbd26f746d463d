// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Swarm.Networking;
using Swarm.Networking.Firewall;
using Swarm.Networking.Internal;
using Swarm.Networking.Ipsec;
using Swarm.Networking.Links;

namespace Swarm.Tests.Overlays;

/// <summary>Creates two hosts as network namespaces, connected by a veth pair and an initially unencrypted VXLAN network.</summary>
internal sealed class TunnelHosts : IDisposable
{
    public const uint Network = 4097;
    private readonly NetworkNamespace[] _hosts = [NetworkNamespace.Create(), NetworkNamespace.Create()];
    private readonly bool _isV6;

    public TunnelHosts(bool isV6 = false)
    {
        _isV6 = isV6;
        Ipsec = [.. _hosts.Select(static host => host.Run(static () => new IpsecClient()))];
        LinkClient[] links = [.. _hosts.Select(static host => host.Run(static () => new LinkClient()))];
        PhysicalAddress[] hardware = [PhysicalAddress.Parse("02-42-0A-00-01-01"), PhysicalAddress.Parse("02-42-0A-00-01-02")];
        var tunnel = new VxlanLink(Network) { FirstSourcePort = VxlanEncryption.FirstSourcePort, EndOfSourcePorts = ushort.MaxValue };
        links[0].Apply(b => b.AddLink("eth0", new VethLink("eth0") { PeerNamespace = _hosts[1] }));
        for (int host = 0; host < 2; host++)
        {
            int eth0 = links[host].FindLink("eth0")!.Index;
            links[host]
                .Apply(b =>
                    b.SetLink(eth0, new LinkSettings { IsUp = true })
                        .AddAddress(new LinkAddress(eth0, Host(host), isV6 ? 64 : 24))
                        .AddLink(
                            "vx0",
                            tunnel with
                            {
                                LocalAddress = Host(host),
                            },
                            new LinkSettings
                            {
                                Address = hardware[host],
                                Mtu = Mtu,
                                IsUp = true,
                            }
                        )
                );
            int vx0 = links[host].FindLink("vx0")!.Index;
            links[host]
                .Apply(b =>
                    b.AddAddress(new LinkAddress(vx0, Inner(host), 24))
                        .SetNeighbor(new Neighbor(vx0, Inner(1 - host), hardware[1 - host]))
                        .SetFdbEntry(new FdbEntry(vx0, hardware[1 - host], Host(1 - host)))
                );
        }

        Array.ForEach(links, static client => client.Dispose());
    }

    public IpsecClient[] Ipsec { get; }

    /// <summary>The encrypted network's MTU, assuming an underlay MTU of 1500 bytes.</summary>
    public int Mtu => (_isV6 ? 1430 : 1450) - VxlanEncryption.Overhead;

    public NetworkNamespace Namespace(int host) => _hosts[host];

    public static IPAddress Inner(int host) => new([10, 0, 1, (byte)(host + 1)]);

    public IPAddress Host(int host) => IPAddress.Parse(_isV6 ? $"fd50::{host + 1}" : $"192.168.50.{host + 1}");

    public VxlanEncryption Encryption(int host, params VxlanKey[] keys) => new(Host(host), [Host(1 - host)], keys);

    public void Encrypt(int host, params VxlanKey[] keys) => Encryption(host, keys).Apply(Ipsec[host]);

    /// <summary>Adds the firewall rule that drops unencrypted inbound packets.</summary>
    public void Filter(int host) =>
        new IptablesClient(_hosts[host], "TEST-", IptablesBackend.Legacy, _isV6).Apply([
            Encryption(host).CreateFirewallChain("TEST-", [Network + 1, Network]),
        ]);

    public Socket Udp(int host) =>
        _hosts[host]
            .Run(() =>
            {
                var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp)
                {
                    ReceiveTimeout = TestLimits.HangSeconds * 1000,
                };
                socket.Bind(new IPEndPoint(Inner(host), 5000));
                socket.Connect(new IPEndPoint(Inner(1 - host), 5000));
                return socket;
            });

    public IPStatus Ping(int host) =>
        _hosts[host]
            .Run(() =>
            {
                using var ping = new Ping();
                return ping.Send(Inner(1 - host), 20_000).Status;
            });

    /// <summary>Starts capturing packets on the link between the hosts.</summary>
    public PacketRecorder Listen() => _hosts[1].Run(() => new PacketRecorder(Host(0), Host(1)));

    public void Dispose()
    {
        Array.ForEach(Ipsec, static client => client.Dispose());
        Array.ForEach(_hosts, static host => host.Dispose());
    }
}
