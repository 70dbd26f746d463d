// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Swarm.Networking;
using Swarm.Networking.Internal;
using Swarm.Networking.Links;
using Swarm.Networking.Overlays;

namespace Load.NetworkingLoad;

/// <summary>
/// Measures the throughput of a single TCP connection between two hosts: directly, over an overlay network, and through a virtual IP on
/// that network.
/// </summary>
internal static class Throughput
{
    private const int Port = 5001;
    private static readonly TimeSpan s_time = TimeSpan.FromSeconds(1);

    public static async Task MeasureAsync(int rounds)
    {
        NetworkNamespace[] hosts = [NetworkNamespace.Create(), NetworkNamespace.Create()];
        string[] tasks = [$"load-{Environment.ProcessId}-1", $"load-{Environment.ProcessId}-2"];
        NetworkNamespace[] namespaces = [.. tasks.Select(NetworkNamespace.Create)];
        HostNetworking[] networking = [.. hosts.Select(static h => h.Run(static () => new HostNetworking()))];
        try
        {
            using (LinkClient links = hosts[0].Run(static () => new LinkClient()))
            {
                links.Apply(b => b.AddLink("eth0", new VethLink("eth0") { PeerNamespace = hosts[1] }));
            }

            for (int h = 0; h < 2; h++)
            {
                using LinkClient links = hosts[h].Run(static () => new LinkClient());
                int eth0 = links.FindLink("eth0")!.Index;
                var up = new LinkSettings { IsUp = true };
                links.Apply(b => b.SetLink(1, up).SetLink(eth0, up).AddAddress(new LinkAddress(eth0, Host(h), 24)));
                NetworkingReport report = networking[h].Apply(Wanted(h, tasks));
                if (!report.IsComplete)
                {
                    throw new IOException(report.Failures[0].Message);
                }
            }

            var direct = new List<double>();
            var overlay = new List<double>();
            var service = new List<double>();
            for (int round = 0; round < rounds; round++)
            {
                direct.Add(await SendAsync(hosts[0], hosts[1], Host(1)));
                overlay.Add(await SendAsync(namespaces[0], namespaces[1], Task(1)));
                service.Add(await SendAsync(namespaces[0], namespaces[1], Virtual));
            }

            Console.WriteLine(
                $"one TCP connection between hosts, {networking[0].Balancer}: direct {direct.Median():F2} GB/s, "
                    + $"overlay {overlay.Median() / direct.Median():P0} of it, virtual address {service.Median() / overlay.Median():P0} of the overlay"
            );
        }
        finally
        {
            for (int h = 0; h < 2; h++)
            {
                networking[h].Clear(Wanted(h, tasks));
                await networking[h].DisposeAsync();
                NetworkNamespace.Delete(tasks[h]);
            }
        }
    }

    private static IPAddress Virtual => IPAddress.Parse("10.0.1.2");

    private static IPAddress Host(int host) => new([192, 168, 50, (byte)(host + 1)]);

    private static IPAddress Task(int host) => new([10, 0, 1, (byte)(host + 11)]);

    private static IPAddress Balancer(int host) => new([10, 0, 1, (byte)(host + 201)]);

    private static HostNetworks Wanted(int h, string[] tasks) =>
        new(
            Host(h),
            [
                new OverlayNetwork("net", 4097, [IPNetwork.Parse("10.0.1.0/24")], [Balancer(h)])
                {
                    Endpoints = [new OverlayEndpoint("task", tasks[h], [Task(h)])],
                    Peers = [new OverlayPeer([Task(1 - h)], Host(1 - h)), new OverlayPeer([Balancer(1 - h)], Host(1 - h))],
                    Services = [new OverlayService("sink", [Virtual], [new OverlayBackend("sink.1", [Task(1)])])],
                },
            ]
        )
        {
            Owner = $"load{h}",
        };

    private static async Task<double> SendAsync(NetworkNamespace from, NetworkNamespace to, IPAddress address)
    {
        using Socket listener = to.Run(static () => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
        listener.Bind(new IPEndPoint(IPAddress.Any, Port));
        listener.Listen();
        using Socket sender = from.Run(static () => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
        Task<Socket> accepting = listener.AcceptAsync();
        await sender.ConnectAsync(address, Port);
        using Socket receiver = await accepting;
        Task<long> receiving = System.Threading.Tasks.Task.Run(() => Receive(receiver));
        byte[] data = new byte[256 * 1024];
        long start = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(start) < s_time)
        {
            sender.Send(data);
        }

        sender.Shutdown(SocketShutdown.Send);
        long bytes = await receiving;
        return bytes / Stopwatch.GetElapsedTime(start).TotalSeconds / 1e9;
    }

    private static long Receive(Socket receiver)
    {
        byte[] data = new byte[256 * 1024];
        long bytes = 0;
        for (int got; (got = receiver.Receive(data)) > 0; )
        {
            bytes += got;
        }

        return bytes;
    }
}
