// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.NetworkInformation;
using Google.Protobuf;
using Swarm.Agent.Networking.Wire;

namespace Swarm.Agent.Networking;

/// <summary>
/// The place of a container or balancer in an overlay network. Docker Engines send packets for its address to this host. Immutable.
/// </summary>
/// <param name="Address">The address in the network.</param>
/// <param name="PrefixLength">The prefix length of the network's range.</param>
/// <param name="Mac">The address of the network interface.</param>
/// <param name="Host">The address of the host for tunnels.</param>
internal sealed record OverlayPeerRecord(IPAddress Address, int PrefixLength, PhysicalAddress Mac, IPAddress Host)
{
    /// <summary>The name of the table.</summary>
    public const string Table = "overlay_peer_table";

    /// <summary>Creates the address of the network interface that Docker Engines use for an IPv4 address, if the user sets no other.</summary>
    /// <returns>For example 02:42:0a:00:01:05 for 10.0.1.5. For an IPv6 address, the last four bytes of the address are used.</returns>
    public static PhysicalAddress CreateMac(IPAddress address)
    {
        byte[] bytes = address.GetAddressBytes();
        return new PhysicalAddress([2, (byte)(bytes.Length == 4 ? 0x42 : 0x46), .. bytes[^4..]]);
    }

    /// <summary>Reads the value of an entry.</summary>
    /// <returns>The record. Null if the value is invalid.</returns>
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

    /// <summary>Creates the value of an entry.</summary>
    public ReadOnlyMemory<byte> ToValue() =>
        new PeerValue
        {
            Address = string.Create(CultureInfo.InvariantCulture, $"{Address}/{PrefixLength}"),
            Mac = string.Join(':', Mac.GetAddressBytes().Select(static b => b.ToString("x2", CultureInfo.InvariantCulture))),
            Host = Host.ToString(),
        }.ToByteArray();
}
