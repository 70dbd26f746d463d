// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Net;

namespace Swarm.Networking.Dns;

/// <summary>A zero-copy view of a resource record in a DNS message.</summary>
internal readonly ref struct DnsRecord
{
    private const int FixedBytes = 10;
    private readonly ReadOnlySpan<byte> _message;
    private readonly int _data;
    private readonly int _length;

    private DnsRecord(DnsName name, ReadOnlySpan<byte> message, int fixedPart, int length)
    {
        Name = name;
        _message = message;
        _data = fixedPart + FixedBytes;
        _length = length;
    }

    /// <summary>The record's owner name.</summary>
    internal DnsName Name { get; }

    internal DnsRecordType Type => (DnsRecordType)BinaryPrimitives.ReadUInt16BigEndian(Fixed);

    /// <summary>The record class (1 for IN). For <see cref="DnsRecordType.Opt"/>, the sender's maximum UDP payload size in bytes.</summary>
    internal ushort Class => BinaryPrimitives.ReadUInt16BigEndian(Fixed[2..]);

    /// <summary>How long the record may be cached, in seconds.</summary>
    internal uint TimeToLive => BinaryPrimitives.ReadUInt32BigEndian(Fixed[4..]);

    /// <summary>The record data (RDATA). Names in it may contain compression pointers into the rest of the message.</summary>
    internal ReadOnlySpan<byte> Data => _message.Slice(_data, _length);

    /// <summary>The offset of the type field in the message. The class, TTL, length and data follow it.</summary>
    internal int Start => _data - FixedBytes;

    private ReadOnlySpan<byte> Fixed => _message.Slice(Start, FixedBytes);

    /// <summary>Gets the address of an A or AAAA record.</summary>
    /// <param name="address">The address, or null if the method returns false.</param>
    /// <returns>True if this is an A or AAAA record with a valid length; otherwise, false.</returns>
    public bool TryGetAddress([NotNullWhen(true)] out IPAddress? address)
    {
        address = (Type, _length) is (DnsRecordType.A, 4) or (DnsRecordType.Aaaa, 16) ? new IPAddress(Data) : null;
        return address is not null;
    }

    /// <summary>Gets the target name of a PTR, CNAME or NS record.</summary>
    /// <param name="name">The target name, if the method returns true.</param>
    /// <returns>False if the record is of a different type or its name is malformed.</returns>
    internal bool TryGetName(out DnsName name)
    {
        name = default;
        int end = _data;
        return Type is DnsRecordType.DomainPointer or DnsRecordType.Cname or DnsRecordType.NS
            && DnsName.TryRead(_message[..(_data + _length)], ref end, out name)
            && end == _data + _length;
    }

    internal static bool TryRead(ReadOnlySpan<byte> message, scoped ref int offset, out DnsRecord record)
    {
        record = default;
        if (!DnsName.TryRead(message, ref offset, out DnsName name) || message.Length - offset < FixedBytes)
        {
            return false;
        }

        int length = BinaryPrimitives.ReadUInt16BigEndian(message[(offset + 8)..]);
        if (message.Length - offset - FixedBytes < length)
        {
            return false;
        }

        record = new DnsRecord(name, message, offset, length);
        offset += FixedBytes + length;
        return true;
    }
}
