// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Net;

namespace Swarm.Networking.Dns;

/// <summary>
/// A zero-copy, allocation-free reader for a DNS message (RFC 1035 §4) with at most one question (RFC 9619). Use <see cref="DnsWriter"/> to
/// write messages.
/// </summary>
internal readonly ref struct DnsMessage
{
    /// <summary>The UDP message size, in bytes, that every receiver must accept (RFC 1035 §2.3.4).</summary>
    public const int MinUdpBytes = 512;

    internal const int HeaderBytes = 12;
    private const int OpCodeMask = 0x7800;
    private const int ResponseCodeMask = 0x000F;
    private readonly ReadOnlySpan<byte> _bytes;
    private readonly int _answers;

    private DnsMessage(ReadOnlySpan<byte> bytes, DnsQuestion question, int answers, int edns)
    {
        _bytes = bytes;
        Question = question;
        _answers = answers;
        Edns = edns;
    }

    /// <summary>Gets the message ID, which matches a response to its query.</summary>
    public ushort Id => At(0);

    internal DnsFlags Flags => (DnsFlags)(At(2) & ~(OpCodeMask | ResponseCodeMask));

    /// <summary>The response code, including the EDNS extended bits.</summary>
    internal DnsResponseCode ResponseCode => (DnsResponseCode)((HasEdns ? _bytes[Edns + 4] << 4 : 0) | (At(2) & ResponseCodeMask));

    /// <summary>Whether the message contains a question.</summary>
    internal bool HasQuestion => At(4) > 0;

    /// <summary>The question, or an empty value if there is none.</summary>
    internal DnsQuestion Question { get; }

    /// <summary>Gets the records in the answer section.</summary>
    public DnsRecords Answers => new(_bytes, _answers, At(6));

    /// <summary>Whether the sender supports EDNS (RFC 6891).</summary>
    internal bool HasEdns => Edns > 0;

    /// <summary>The EDNS version. Only version 0 is defined.</summary>
    internal byte EdnsVersion => HasEdns ? _bytes[Edns + 5] : (byte)0;

    /// <summary>The largest UDP message in bytes that the sender accepts: at least <see cref="MinUdpBytes"/> (RFC 6891 §6.2.3).</summary>
    internal int UdpBytes => HasEdns ? Math.Max(MinUdpBytes, (int)At(Edns + 2)) : MinUdpBytes;

    /// <summary>Whether the sender requests DNSSEC signatures (DO, RFC 3225).</summary>
    internal bool DnssecOk => HasEdns && (_bytes[Edns + 6] & 0x80) != 0;

    /// <summary>The offset of the EDNS record's type field, which precedes the UDP size, or 0 if there is no EDNS record.</summary>
    internal int Edns { get; }

    /// <summary>Parses and validates a complete message. Never throws, even on malformed input.</summary>
    /// <param name="bytes">The message. It is not copied, so it must not change while <paramref name="message"/> is in use.</param>
    /// <param name="message">The parsed message, if successful.</param>
    /// <returns>
    /// False if the message is truncated, has multiple questions or EDNS records, or contains a name that is too long or has invalid
    /// compression pointers. Trailing bytes are ignored.
    /// </returns>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out DnsMessage message)
    {
        message = default;
        int at = HeaderBytes;
        DnsQuestion question = default;
        if (bytes.Length < HeaderBytes)
        {
            return false;
        }

        ushort questions = BinaryPrimitives.ReadUInt16BigEndian(bytes[4..]);
        if (questions > 1 || (questions == 1 && !DnsQuestion.TryRead(bytes, ref at, out question)))
        {
            return false;
        }

        int answers = at;
        int additional = BinaryPrimitives.ReadUInt16BigEndian(bytes[10..]);
        int others = BinaryPrimitives.ReadUInt16BigEndian(bytes[6..]) + BinaryPrimitives.ReadUInt16BigEndian(bytes[8..]);
        int edns = 0;
        for (int i = 0; i < others + additional; i++)
        {
            if (!DnsRecord.TryRead(bytes, ref at, out DnsRecord record))
            {
                return false;
            }

            if (record.Type == DnsRecordType.Opt)
            {
                // A message may have only one EDNS record, which must have the root name and be in the additional section (RFC 6891
                // §6.1.1).
                if (i < others || edns > 0 || !record.Name.IsRoot)
                {
                    return false;
                }

                edns = record.Start;
            }
        }

        message = new DnsMessage(bytes[..at], question, answers, edns);
        return true;
    }

    // A default instance has no bytes, so its properties read as 0 or empty.
    private ushort At(int offset) => _bytes.IsEmpty ? (ushort)0 : BinaryPrimitives.ReadUInt16BigEndian(_bytes[offset..]);
}

/// <summary>The question section of a DNS message.</summary>
internal readonly ref struct DnsQuestion
{
    /// <summary>The Internet (IN) class. The other classes are historical (RFC 1035 §3.2.4).</summary>
    internal const ushort Internet = 1;

    /// <summary>Matches records of any class.</summary>
    internal const ushort AnyClass = 255;

    private DnsQuestion(DnsName name, DnsRecordType type, ushort classOfName, ReadOnlySpan<byte> bytes)
    {
        Name = name;
        Type = type;
        Class = classOfName;
        Bytes = bytes;
    }

    /// <summary>The requested name.</summary>
    public DnsName Name { get; }

    /// <summary>The requested record type.</summary>
    public DnsRecordType Type { get; }

    /// <summary>The requested record class, normally 1 (IN).</summary>
    public ushort Class { get; }

    /// <summary>The encoded question.</summary>
    internal ReadOnlySpan<byte> Bytes { get; }

    internal static bool TryRead(ReadOnlySpan<byte> message, scoped ref int offset, out DnsQuestion question)
    {
        int start = offset;
        if (!DnsName.TryRead(message, ref offset, out DnsName name) || message.Length - offset < 4)
        {
            question = default;
            return false;
        }

        ReadOnlySpan<byte> rest = message[offset..];
        offset += 4;
        question = new DnsQuestion(
            name,
            (DnsRecordType)BinaryPrimitives.ReadUInt16BigEndian(rest),
            BinaryPrimitives.ReadUInt16BigEndian(rest[2..]),
            message[start..offset]
        );
        return true;
    }
}
