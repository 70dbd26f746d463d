// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Text;
using Swarm.Networking.Internal;
using Swarm.Networking.Links;

namespace Swarm.Networking.Tests.Overlays;

/// <summary>A host with two other machines, each on its own link. The machines use the host as their router.</summary>
internal sealed class RouterHost : IDisposable
{
    private const int Port = 7000;
    private readonly NetworkNamespace _left = NetworkNamespace.Create();
    private readonly NetworkNamespace _right = NetworkNamespace.Create();

    public RouterHost()
    {
        Connect("left", 1, _left);
        Connect("right", 2, _right);
    }

    public NetworkNamespace Host { get; } = NetworkNamespace.Create();

    public bool IsForwarding
    {
        get => Host.Run(static () => File.ReadAllText("/proc/sys/net/ipv4/ip_forward").Trim()) == "1";
        set => Host.Run(() => File.WriteAllText("/proc/sys/net/ipv4/ip_forward", value ? "1" : "0"));
    }

    public void Dispose()
    {
        _left.Dispose();
        _right.Dispose();
        Host.Dispose();
    }

    /// <summary>
    /// Sends a packet from the left machine to the right machine, and then packets from the host. Checks whether the first packet arrived.
    /// </summary>
    public async Task<bool> ForwardsAsync()
    {
        var to = new IPEndPoint(IPAddress.Parse("10.77.2.2"), Port);
        using UdpClient receiver = _right.Run(() => new UdpClient(to));
        using UdpClient left = _left.Run(static () => new UdpClient(AddressFamily.InterNetwork));
        using UdpClient host = Host.Run(static () => new UdpClient(AddressFamily.InterNetwork));
        using var limit = new CancellationTokenSource(TestLimits.Hang);
        bool isForwarded = false;

        // The kernel can reorder packets from different links, so send several pairs.
        for (int i = 0; i < 5 && !isForwarded; i++)
        {
            await left.SendAsync(Encoding.ASCII.GetBytes("forwarded"), to, limit.Token);
            await host.SendAsync(Encoding.ASCII.GetBytes("own"), to, limit.Token);
            string received;
            do
            {
                received = Encoding.ASCII.GetString((await receiver.ReceiveAsync(limit.Token)).Buffer);
                isForwarded |= received == "forwarded";
            } while (received != "own");
        }

        return isForwarded;
    }

    private void Connect(string name, byte number, NetworkNamespace machine)
    {
        using LinkClient here = Host.Run(static () => new LinkClient());
        using LinkClient there = machine.Run(static () => new LinkClient());
        var up = new LinkSettings { IsUp = true };
        here.Apply(b => b.AddLink(name, new VethLink("net0") { PeerNamespace = machine }));
        int link = here.FindLink(name)!.Index;
        int net0 = there.FindLink("net0")!.Index;
        var router = new IPAddress([10, 77, number, 1]);
        here.Apply(b => b.SetLink(1, up).SetLink(link, up).AddAddress(new LinkAddress(link, router, 24)));
        there.Apply(b => b.SetLink(1, up).SetLink(net0, up).AddAddress(new LinkAddress(net0, new IPAddress([10, 77, number, 2]), 24)));
        there.Apply(b => b.AddRoute(new Route(IPNetwork.Parse("0.0.0.0/0"), router, net0)));
    }
}
