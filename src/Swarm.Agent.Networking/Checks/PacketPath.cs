// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Swarm.Networking.Internal;

namespace Swarm.Agent.Networking;

/// <summary>The sizes of packets that reach an address and return, in bytes with all IP headers.</summary>
/// <param name="LinkMtu">The largest packet that the local link accepts. 0 if there is no route to the address.</param>
/// <param name="LargestPacket">The size of the largest packet that arrived. 0 if no packet arrived.</param>
internal readonly record struct PacketPath(int LinkMtu, int LargestPacket)
{
    private const int HopLimit = 64;
    private const int ResponseMilliseconds = 1000;

    // On a busy machine, a single packet can be late or lost.
    private const int Tries = 2;

    // The search ends when it is this exact.
    private const int Precision = 8;
    private const int SmallPacket = 128;
    private const int HeaderBytes = 28;
    private const int HeaderBytesV6 = 48;

    /// <summary>
    /// Measures the path to an address with echo requests. If small packets arrive and large packets do not, the method searches for the
    /// limit. This takes up to 20 s. Call it in the namespace of the sender.
    /// </summary>
    /// <returns>The sizes.</returns>
    public static PacketPath Measure(IPAddress address)
    {
        int mtu = GetLinkMtu(address);
        if (mtu == 0 || !Arrives(address, SmallPacket))
        {
            return new PacketPath(mtu, 0);
        }

        if (Arrives(address, mtu))
        {
            return new PacketPath(mtu, mtu);
        }

        int arrived = SmallPacket;
        for (int lost = mtu; lost - arrived > Precision; )
        {
            int size = (arrived + lost) / 2;
            if (Arrives(address, size))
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

    private static bool Arrives(IPAddress address, int size)
    {
        bool isV6 = address.AddressFamily == AddressFamily.InterNetworkV6;
        byte[] data = new byte[size - (isV6 ? HeaderBytesV6 : HeaderBytes)];
        var options = new PingOptions(HopLimit, dontFragment: true);
        using var ping = new Ping();
        for (int i = 0; i < Tries; i++)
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
                // The kernel rejected the packet, for example because it has no entry for the address. A late entry helps the next try.
            }
        }

        return false;
    }
}
