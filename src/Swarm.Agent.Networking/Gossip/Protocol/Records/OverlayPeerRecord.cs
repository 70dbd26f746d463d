// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.NetworkInformation;
using Google.Protobuf;
using Swarm.Agent.Networking.Wire;

namespace Swarm.Agent.Networking;

/// <summary>
/// An immutable record that tells Docker which host receives packets for a container or load balancer on an overlay network.
/// </summary>
/// <param name="Address">The overlay IP address.</param>
/// <param name="PrefixLength">The subnet's prefix length.</param>
/// <param name="Mac">The MAC address.</param>
/// <param name="Host">The host's tunnel endpoint address.</param>
internal sealed record OverlayPeerRecord(IPAddress Address, int PrefixLength, PhysicalAddress Mac, IPAddress Host)
{
    /// <summary>The name of the table.</summary>
    public const string Table = "overlay_peer_table";

    /// <summary>Derives the MAC address that Docker assigns to an IPv4 address by default.</summary>
    /// <returns>The MAC address, such as 02:42:0a:00:01:05 for 10.0.1.5. For IPv6, the last four address bytes are used.</returns>
    public static PhysicalAddress CreateMac(IPAddress address)
    {
        byte[] bytes = address.GetAddressBytes();
        return new PhysicalAddress([2, (byte)(bytes.Length == 4 ? 0x42 : 0x46), .. bytes[^4..]]);
    }

    /// <summary>Parses a table entry's value.</summary>
    /// <returns>The record, or null if the value is invalid.</returns>
    public static OverlayPeerRecord? TryParse(ReadOnlyMemory<byte> value)
    {
        try
        {
            PeerValue peer = PeerValue.Parser.ParseFrom(value.Span);
            string[] parts = peer.Address.Split('/');
            return
                parts.Length == 2
                && IPAddress.TryParse(parts[0], out IPAddress? address)
                && IPAddress.TryParse(peer.Host, out IPAddress? host)
                && int.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out int length)
                && length <= 8 * address.GetAddressBytes().Length
                && PhysicalAddress.TryParse(peer.Mac, out PhysicalAddress? mac)
                && mac.GetAddressBytes().Length == 6
                ? new OverlayPeerRecord(address, length, mac, host)
                : null;
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
    }

    /// <summary>Serializes the record as a table entry value.</summary>
    public ReadOnlyMemory<byte> ToValue() =>
        new PeerValue
        {
            Address = string.Create(CultureInfo.InvariantCulture, $"{Address}/{PrefixLength}"),
            Mac = string.Join(':', Mac.GetAddressBytes().Select(static b => b.ToString("x2", CultureInfo.InvariantCulture))),
            Host = Host.ToString(),
        }.ToByteArray();
}
