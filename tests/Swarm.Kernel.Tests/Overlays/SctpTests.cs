// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Numerics;
using Swarm.Networking;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Overlays;
using Swarm.Tests.Overlays;

namespace Swarm.Kernel.Tests.Overlays;

/// <summary>
/// Tests SCTP. .NET has no SCTP sockets, so the test builds the first packet of each association by hand (RFC 9260, 3.3.2).
/// </summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables")]
public sealed class SctpTests : IAsyncDisposable
{
    private const byte Sctp = 132;
    private const int Associations = 10;
    private const int Ethernet = 14;
    private const int HeaderBytes = 20;
    private const int PacketBytes = 32;

    // <linux/if_ether.h>: ETH_P_IP in network byte order. Selects only incoming packets.
    private static readonly ProtocolType s_arriving = (ProtocolType)IPAddress.HostToNetworkOrder((short)0x800);
    private readonly OverlayHosts _hosts = new(2);

    public ValueTask DisposeAsync() => _hosts.DisposeAsync();

    [Fact]
    public void Associations_AreSpreadOverTheTasks_OfTheServiceAndOfAPublishedPort()
    {
        HostTask client = _hosts.Start(1, "client");
        client.IsServing = false;
        HostTask[] tasks = [_hosts.Start(1), _hosts.Start(2)];
        _hosts.Change = static n =>
            n with
            {
                Ports = [new PublishedPort(IpvsProtocol.Sctp, OverlayHosts.PublishedPort, "web", TaskServer.Port)],
            };
        _hosts.Apply();
        Socket[] servers = [.. tasks.Select(static t => Listen(t.Namespace))];
        try
        {
            Send(client.Namespace, new IPEndPoint(OverlayHosts.VirtualAddress, TaskServer.Port));
            Assert.All(servers, static s => Count(s, Associations / 2));

            Send(_hosts.Hosts[1].Namespace, new IPEndPoint(_hosts.Hosts[0].Address, OverlayHosts.PublishedPort));
            Assert.All(servers, static s => Count(s, Associations / 2));
        }
        finally
        {
            Array.ForEach(servers, static s => s.Dispose());
        }
    }

    private static Socket Listen(NetworkNamespace ns) =>
        ns.Run(static () =>
            new Socket(AddressFamily.Packet, SocketType.Raw, s_arriving) { ReceiveTimeout = (int)TestLimits.Hang.TotalMilliseconds }
        );

    // Checks that a task receives exactly its share of the packets, on the correct port.
    private static void Count(Socket server, int desired)
    {
        byte[] frame = new byte[2000];
        for (int i = 0; i < desired; i++)
        {
            do
            {
                server.Receive(frame);
            } while (frame[Ethernet + 9] != Sctp);

            Assert.Equal(TaskServer.Port, BinaryPrimitives.ReadUInt16BigEndian(frame.AsSpan(Ethernet + HeaderBytes + 2)));
        }

        while (server.Available > 0)
        {
            server.Receive(frame);
            Assert.NotEqual(Sctp, frame[Ethernet + 9]);
        }
    }

    private static void Send(NetworkNamespace from, IPEndPoint to)
    {
        using Socket socket = from.Run(static () => new Socket(AddressFamily.InterNetwork, SocketType.Raw, ProtocolType.Raw));
        for (int i = 0; i < Associations; i++)
        {
            // With this protocol, the packet must include the IP header. The kernel fills in the length, source and checksum.
            byte[] header = [0x45, 0, 0, 0, 0, 0, 0, 0, 64, Sctp, 0, 0, 0, 0, 0, 0, .. to.Address.GetAddressBytes()];
            socket.SendTo([.. header, .. FirstPacket((ushort)(50000 + i), (ushort)to.Port)], new IPEndPoint(to.Address, 0));
        }
    }

    private static byte[] FirstPacket(ushort source, ushort destination)
    {
        byte[] packet = new byte[PacketBytes];
        BinaryPrimitives.WriteUInt16BigEndian(packet, source);
        BinaryPrimitives.WriteUInt16BigEndian(packet.AsSpan(2), destination);

        // INIT: length, tag, window, one stream in each direction, first sequence number.
        packet[12] = 1;
        BinaryPrimitives.WriteUInt16BigEndian(packet.AsSpan(14), 20);
        BinaryPrimitives.WriteUInt32BigEndian(packet.AsSpan(16), source);
        BinaryPrimitives.WriteUInt32BigEndian(packet.AsSpan(20), 65536);
        BinaryPrimitives.WriteUInt16BigEndian(packet.AsSpan(24), 1);
        BinaryPrimitives.WriteUInt16BigEndian(packet.AsSpan(26), 1);
        BinaryPrimitives.WriteUInt32BigEndian(packet.AsSpan(28), 1);

        // CRC-32C, little-endian.
        uint sum = uint.MaxValue;
        foreach (byte b in packet)
        {
            sum = BitOperations.Crc32C(sum, b);
        }

        BinaryPrimitives.WriteUInt32LittleEndian(packet.AsSpan(8), ~sum);
        return packet;
    }
}
