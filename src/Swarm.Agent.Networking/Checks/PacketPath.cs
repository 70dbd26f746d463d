// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Swarm.Networking.Internal;

namespace Swarm.Agent.Networking;

/// <summary>The result of a path MTU probe. Sizes are in bytes and include IP headers.</summary>
/// <param name="LinkMtu">The MTU of the local link, or 0 if there is no route to the address.</param>
/// <param name="LargestPacket">The size of the largest packet that got a reply, or 0 if none did.</param>
internal readonly record struct PacketPath(int LinkMtu, int LargestPacket)
{
    private const int HopLimit = 64;
    private const int ResponseMilliseconds = 1000;

    // On a busy machine, a single packet can be late or lost.
    private const int MaxAttempts = 2;

    // The binary search stops once it is within this many bytes.
    private const int Precision = 8;
    private const int SmallPacket = 128;
    private const int HeaderBytes = 28;
    private const int HeaderBytesV6 = 48;

    /// <summary>
    /// Measures the path MTU with ICMP echo requests, using binary search if only smaller packets get through. Blocks for up to 20 s and
    /// must be called in the sender's namespace.
    /// </summary>
    /// <returns>The link MTU and the largest working packet size.</returns>
    public static PacketPath Measure(IPAddress address)
    {
        int mtu = GetLinkMtu(address);
        if (mtu == 0 || !IsDelivered(address, SmallPacket))
        {
            return new PacketPath(mtu, 0);
        }

        if (IsDelivered(address, mtu))
        {
            return new PacketPath(mtu, mtu);
        }

        int arrived = SmallPacket;
        for (int lost = mtu; lost - arrived > Precision; )
        {
            int size = (arrived + lost) / 2;
            if (IsDelivered(address, size))
            {
                arrived = size;
            }
            else
            {
                lost = size;
            }
        }

        return new PacketPath(mtu, arrived);
    }

    private static int GetLinkMtu(IPAddress address)
    {
        using var links = new LinkClient();
        int link = links
            .GetRoutes()
            .Where(r => r.Destination.Contains(address))
            .OrderByDescending(static r => r.Destination.PrefixLength)
            .Select(static r => r.Link)
            .FirstOrDefault();
        return links.GetLinks().FirstOrDefault(l => l.Index == link)?.Mtu ?? 0;
    }

    private static bool IsDelivered(IPAddress address, int size)
    {
        bool isV6 = address.AddressFamily == AddressFamily.InterNetworkV6;
        byte[] data = new byte[size - (isV6 ? HeaderBytesV6 : HeaderBytes)];
        var options = new PingOptions(HopLimit, dontFragment: true);
        using var ping = new Ping();
        for (int i = 0; i < MaxAttempts; i++)
        {
            try
            {
                if (ping.Send(address, ResponseMilliseconds, data, options).Status == IPStatus.Success)
                {
                    return true;
                }
            }
            catch (PingException)
            {
                // The kernel rejected the packet, perhaps because it has no entry for the address yet. A retry may succeed.
            }
        }

        return false;
    }
}
