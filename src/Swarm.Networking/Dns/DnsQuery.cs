// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.ComponentModel;
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Dns;

namespace Swarm.Networking.Internal;

/// <summary>Encodes address queries and decodes their responses, for a client that has its own sockets.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class DnsQuery
{
    /// <summary>The largest UDP response that a query accepts.</summary>
    public const int MaxResponseBytes = 1232;

    /// <summary>Determines whether a string is a valid DNS name.</summary>
    public static bool IsValidName(string name) => DnsName.IsValid(name);

    /// <summary>Encodes a query for a name's IPv4 or IPv6 addresses.</summary>
    /// <exception cref="ArgumentException">The name is not valid.</exception>
    public static byte[] Create(string name, AddressFamily family, ushort id)
    {
        byte[] query = new byte[DnsMessage.MinUdpBytes];
        var writer = new DnsWriter(query, id, DnsFlags.RecursionDesired);
        writer.TryAddQuestion(DnsName.Create(name), family == AddressFamily.InterNetworkV6 ? DnsRecordType.Aaaa : DnsRecordType.A);
        writer.TryAddEdns(MaxResponseBytes);
        return query[..writer.Length];
    }

    /// <summary>Reads the addresses in a response. Returns false if it is malformed or answers another query.</summary>
    public static bool TryReadAddresses(ReadOnlySpan<byte> query, ReadOnlySpan<byte> response, out List<IPAddress> addresses)
    {
        addresses = [];
        if (!DnsMessage.TryRead(response, out DnsMessage message) || message.Id != BinaryPrimitives.ReadUInt16BigEndian(query))
        {
            return false;
        }

        foreach (DnsRecord record in message.Answers)
        {
            if (record.TryGetAddress(out IPAddress? address))
            {
                addresses.Add(address);
            }
        }

        return true;
    }
}
