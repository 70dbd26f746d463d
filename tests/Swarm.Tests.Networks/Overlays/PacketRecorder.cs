// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;

namespace Swarm.Tests.Overlays;

/// <summary>Records the packets between two hosts.</summary>
internal sealed class PacketRecorder(IPAddress one, IPAddress other) : IDisposable
{
    public const int Udp = 17;
    public const int Fragment = 44;
    public const int Esp = 50;
    private const int Ethernet = 14;

    // <linux/if_ether.h>: ETH_P_ALL in network byte order.
    private readonly Socket _socket = new(AddressFamily.Packet, SocketType.Raw, (ProtocolType)IPAddress.HostToNetworkOrder((short)3));

    /// <summary>Reads the packets captured since the last call.</summary>
    /// <returns>Each packet's IP protocol number, or <see cref="Fragment"/> for a fragment.</returns>
    public List<int> Read()
    {
        var protocols = new List<int>();
        byte[] frame = new byte[64 * 1024];
        while (_socket.Poll(0, SelectMode.SelectRead))
        {
            ReadOnlySpan<byte> packet = frame.AsSpan(0, _socket.Receive(frame))[Ethernet..];
            bool isV6 = packet[0] >> 4 == 6;

            // Ignore inner packets, which the socket also sees as they enter and leave the tunnel.
            var destination = new IPAddress(isV6 ? packet[24..40] : packet[16..20]);
            if (destination.Equals(one) || destination.Equals(other))
            {
                bool isFragment = !isV6 && ((packet[6] & 0x3f) | packet[7]) != 0;
                protocols.Add(isFragment ? Fragment : packet[isV6 ? 6 : 9]);
            }
        }

        return protocols;
    }

    public void Dispose() => _socket.Dispose();
}
