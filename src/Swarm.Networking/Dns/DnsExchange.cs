// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace Swarm.Networking.Dns;

/// <summary>
/// Holds a forwarded or TCP query and its response in pooled buffers. The first two bytes of each buffer are reserved for the TCP length
/// prefix.
/// </summary>
internal sealed class DnsExchange(bool isStream) : IDisposable
{
    private const int LengthBytes = 2;

    // One byte short of the 65,535-byte maximum, so that the response and its length prefix fit in a 64 KiB pooled array instead of 128
    // KiB.
    private const int MaxResponseBytes = 64 * 1024 - LengthBytes;
    private readonly byte[] _query = ArrayPool<byte>.Shared.Rent(LengthBytes + DnsResponseWriter.MaxQueryBytes);
    private readonly byte[] _response = ArrayPool<byte>.Shared.Rent(LengthBytes + MaxResponseBytes);
    private int _queryLength;

    /// <summary>Whether the query arrived over TCP.</summary>
    public bool IsStream => isStream;

    public Memory<byte> Query => _query.AsMemory(LengthBytes, _queryLength);

    public Memory<byte> ResponseBuffer => _response.AsMemory(LengthBytes, MaxResponseBytes);

    /// <summary>The length of the response in bytes.</summary>
    public int ResponseLength { get; set; }

    public ReadOnlyMemory<byte> Response => _response.AsMemory(LengthBytes, ResponseLength);

    /// <summary>Copies in a query received over UDP.</summary>
    public void SetQuery(ReadOnlySpan<byte> query)
    {
        query.CopyTo(_query.AsSpan(LengthBytes));
        _queryLength = query.Length;
    }

    /// <summary>Writes a response without records.</summary>
    public void WriteResponse(DnsResponseCode code, DnsFlags flags = DnsFlags.None) =>
        ResponseLength = DnsResponseWriter.TryCreate(Query.Span, ResponseBuffer.Span, isStream, out DnsResponseWriter responseWriter)
            ? responseWriter.Write(code, flags)
            : 0;

    /// <summary>Reads a query from a connection. Returns false if the connection was closed or if the query is too long.</summary>
    public async ValueTask<bool> TryReceiveQueryAsync(Socket connection, CancellationToken cancellationToken)
    {
        _queryLength = await ReceiveAsync(connection, _query.AsMemory(0, LengthBytes + DnsResponseWriter.MaxQueryBytes), cancellationToken);
        return _queryLength > 0;
    }

    /// <summary>Reads a response from a connection. Returns false if the connection closed first or the response is too long.</summary>
    public async ValueTask<bool> TryReceiveResponseAsync(Socket connection, CancellationToken cancellationToken)
    {
        ResponseLength = await ReceiveAsync(connection, _response.AsMemory(0, LengthBytes + MaxResponseBytes), cancellationToken);
        return ResponseLength > 0;
    }

    /// <summary>Sends the query over a connection.</summary>
    public ValueTask SendQueryAsync(Socket connection, CancellationToken cancellationToken) =>
        SendAsync(connection, _query, _queryLength, cancellationToken);

    /// <summary>Sends the response over a connection.</summary>
    public ValueTask SendResponseAsync(Socket connection, CancellationToken cancellationToken) =>
        SendAsync(connection, _response, ResponseLength, cancellationToken);

    public void Dispose()
    {
        ArrayPool<byte>.Shared.Return(_query);
        ArrayPool<byte>.Shared.Return(_response);
    }

    // The length and the message are sent together, because some clients expect both in the first read (RFC 7766 §8).
    private static async ValueTask SendAsync(Socket connection, byte[] message, int length, CancellationToken cancellationToken)
    {
        BinaryPrimitives.WriteUInt16BigEndian(message, (ushort)length);
        ReadOnlyMemory<byte> rest = message.AsMemory(0, LengthBytes + length);
        while (!rest.IsEmpty)
        {
            rest = rest[await connection.SendAsync(rest, SocketFlags.None, cancellationToken)..];
        }
    }

    // Reads only the bytes of this message, because the next message can follow immediately.
    private static async ValueTask<int> ReceiveAsync(Socket connection, Memory<byte> buffer, CancellationToken cancellationToken)
    {
        int desired = LengthBytes;
        for (int got = 0; got < desired; )
        {
            int more = await connection.ReceiveAsync(buffer[got..desired], SocketFlags.None, cancellationToken);
            if (more == 0)
            {
                return 0;
            }

            got += more;
            if (got == LengthBytes)
            {
                desired += BinaryPrimitives.ReadUInt16BigEndian(buffer.Span);
                if (desired > buffer.Length)
                {
                    return 0;
                }
            }
        }

        return desired - LengthBytes;
    }
}
