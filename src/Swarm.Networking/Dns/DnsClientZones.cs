// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;

namespace Swarm.Networking.Dns;

/// <summary>Looks up a client's zone by address without allocating. Immutable and thread-safe.</summary>
internal sealed class DnsClientZones
{
    // The offsets of the address in struct sockaddr_in and struct sockaddr_in6.
    private const int OffsetV4 = 4;
    private const int OffsetV6 = 8;
    private readonly Dictionary<UInt128, DnsZone> _zones = [];

    public DnsClientZones(IReadOnlyDictionary<IPAddress, DnsZone> zones)
    {
        Zones = zones;
        foreach ((IPAddress address, DnsZone zone) in zones)
        {
            _zones[KeyOf(address.GetAddressBytes())] = zone;
        }
    }

    public static DnsClientZones None { get; } = new(ImmutableDictionary<IPAddress, DnsZone>.Empty);

    public IReadOnlyDictionary<IPAddress, DnsZone> Zones { get; }

    /// <summary>Returns the zone for a UDP sender, or null if it has no dedicated zone.</summary>
    public DnsZone? Find(SocketAddress client) =>
        _zones.Count == 0
            ? null
            : Find(
                client.Family == AddressFamily.InterNetworkV6
                    ? client.Buffer.Span.Slice(OffsetV6, 16)
                    : client.Buffer.Span.Slice(OffsetV4, 4)
            );

    /// <summary>Returns the zone for a TCP client, or null if it has no dedicated zone.</summary>
    public DnsZone? Find(IPAddress? client) => _zones.Count == 0 || client is null ? null : Find(client.GetAddressBytes());

    private DnsZone? Find(ReadOnlySpan<byte> address) => _zones.GetValueOrDefault(KeyOf(address));

    // Key IPv4 addresses by their IPv4-mapped IPv6 form, which is what dual-stack sockets report (RFC 4291 §2.5.5.2).
    private static UInt128 KeyOf(ReadOnlySpan<byte> address) =>
        address.Length == 4
            ? new UInt128(0, 0xffff_0000_0000UL | BinaryPrimitives.ReadUInt32BigEndian(address))
            : BinaryPrimitives.ReadUInt128BigEndian(address);
}
