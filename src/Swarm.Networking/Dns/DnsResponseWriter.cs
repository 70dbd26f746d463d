// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Net;

namespace Swarm.Networking.Dns;

/// <summary>Validates a query's format and writes its response. Name lookup is left to the caller.</summary>
internal readonly ref struct DnsResponseWriter
{
    // BADVERS, from RFC 6891 §9.
    private const DnsResponseCode BadVersion = (DnsResponseCode)16;

    /// <summary>The maximum query size in bytes, advertised through EDNS. In practice, queries are under 300 bytes.</summary>
    public const int MaxQueryBytes = 4096;

    private const int OpCodes = 0x7800;
    private readonly Span<byte> _response;
    private readonly bool _isStream;
    private readonly ushort _id;
    private readonly DnsFlags _flags;

    private DnsResponseWriter(ReadOnlySpan<byte> query, Span<byte> response, bool isStream)
    {
        _id = BinaryPrimitives.ReadUInt16BigEndian(query);
        ushort flags = BinaryPrimitives.ReadUInt16BigEndian(query[2..]);
        _flags = DnsFlags.Response | DnsFlags.RecursionAvailable | (DnsFlags)(flags & (OpCodes | (int)DnsFlags.RecursionDesired));
        _isStream = isStream;

        // Other opcodes may use a different message format, so don't try to parse them.
        if ((flags & OpCodes) != 0)
        {
            ErrorCode = DnsResponseCode.NotImplemented;
        }
        else if (!DnsMessage.TryRead(query, out DnsMessage message) || !message.HasQuestion)
        {
            ErrorCode = DnsResponseCode.FormatError;
        }
        else
        {
            Query = message;
            ErrorCode = message.EdnsVersion > 0 ? BadVersion : DnsResponseCode.NoError;
        }

        _response = isStream ? response : response[..Math.Min(response.Length, Query.UdpBytes)];
    }

    /// <summary>The parsed query, or an empty message if it could not be parsed.</summary>
    public DnsMessage Query { get; }

    /// <summary>The validation error, or <see cref="DnsResponseCode.NoError"/>. Does not reflect whether the name exists.</summary>
    public DnsResponseCode ErrorCode { get; }

    /// <summary>The maximum length of the response in bytes.</summary>
    public int MaxLength => _response.Length;

    /// <summary>Creates a writer for responding to a message. Returns false if the message is not a query.</summary>
    public static bool TryCreate(ReadOnlySpan<byte> query, Span<byte> response, bool isStream, out DnsResponseWriter responseWriter)
    {
        bool isQuestion = query.Length >= DnsMessage.HeaderBytes && (query[2] & 0x80) == 0;
        responseWriter = isQuestion ? new DnsResponseWriter(query, response, isStream) : default;
        return isQuestion;
    }

    /// <summary>
    /// Writes an empty response. The SOA record is omitted to prevent negative caching (RFC 2308 §5), since a missing name may appear a
    /// moment later.
    /// </summary>
    public int Write(DnsResponseCode code, DnsFlags flags = DnsFlags.None)
    {
        var writer = new DnsWriter(_response, _id, _flags | flags, code);
        return End(ref writer, !Query.HasQuestion || writer.TryAddQuestion(Query.Question), code);
    }

    /// <summary>Writes a response listing a name's addresses. The response is empty if none match the requested type.</summary>
    public int Write(DnsAddresses addresses, uint timeToLive, ulong rotation)
    {
        DnsRecordType type = Query.Question.Type;
        var writer = new DnsWriter(_response, _id, _flags | DnsFlags.Authoritative);
        bool isComplete = writer.TryAddQuestion(Query.Question);
        if (Query.HasEdns)
        {
            writer.ReserveEdns();
        }

        if (type is DnsRecordType.A or DnsRecordType.Any)
        {
            isComplete &= TryAdd(ref writer, DnsRecordType.A, timeToLive, addresses.IPv4, 4, rotation);
        }

        if (type is DnsRecordType.Aaaa or DnsRecordType.Any)
        {
            isComplete &= TryAdd(ref writer, DnsRecordType.Aaaa, timeToLive, addresses.IPv6, 16, rotation);
        }

        if (type is DnsRecordType.DomainPointer or DnsRecordType.Any && addresses.Target.Length > 0)
        {
            isComplete &= writer.TryAddAnswer(DnsRecordType.DomainPointer, timeToLive, addresses.Target);
        }

        return End(ref writer, isComplete, DnsResponseCode.NoError);
    }

    private static bool TryAdd(
        ref DnsWriter writer,
        DnsRecordType type,
        uint timeToLive,
        ReadOnlySpan<byte> addresses,
        int size,
        ulong rotation
    )
    {
        int first = addresses.IsEmpty ? 0 : (int)(rotation % (uint)(addresses.Length / size)) * size;
        for (int i = first; i < addresses.Length; i += size)
        {
            if (!writer.TryAddAnswer(type, timeToLive, addresses.Slice(i, size)))
            {
                return false;
            }
        }

        for (int i = 0; i < first; i += size)
        {
            if (!writer.TryAddAnswer(type, timeToLive, addresses.Slice(i, size)))
            {
                return false;
            }
        }

        return true;
    }

    private int End(ref DnsWriter writer, bool isComplete, DnsResponseCode code)
    {
        // The truncation flag tells the client to retry over TCP. TCP has no such fallback, so there we return as many addresses as fit.
        if (!isComplete && !_isStream)
        {
            writer.AddFlags(DnsFlags.Truncated);
        }

        if (Query.HasEdns)
        {
            writer.TryAddEdns(MaxQueryBytes, Query.DnssecOk, code);
        }

        return writer.Length;
    }
}

/// <summary>The result of <see cref="DnsZone.WriteResponse"/>.</summary>
internal enum DnsResult
{
    /// <summary>The message is not a query and was dropped. Replying could trap two servers in an endless loop.</summary>
    Ignored = 0,

    /// <summary>The response was written.</summary>
    Answered,

    /// <summary>The name does not belong to this zone. Forward the query to another server.</summary>
    NotInZone,
}
