// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Internal;

namespace Swarm.Networking.Dns;

/// <summary>
/// An upstream server. Each query uses its own socket and therefore its own port. An attacker who wants to forge a response must guess this
/// port.
/// </summary>
internal sealed class DnsUpstream(IPEndPoint endPoint, DnsServerOptions options)
{
    private static readonly TimeSpan FailurePeriod = TimeSpan.FromSeconds(30);
    private long _failed;
    private volatile bool _hasFailed;

    /// <summary>The address of the server.</summary>
    public IPEndPoint EndPoint => endPoint;

    /// <summary>Whether this server failed in the last 30 s.</summary>
    public bool HasFailedRecently => _hasFailed && options.Time.GetElapsedTime(Volatile.Read(ref _failed)) < FailurePeriod;

    /// <summary>
    /// Sends a query over UDP, and again over TCP if necessary. Returns false if the server did not respond in time or is not reachable.
    /// </summary>
    /// <param name="exchange">Contains the query and receives the response.</param>
    /// <param name="retryTruncated">Whether to repeat the query over TCP if the response is truncated.</param>
    /// <param name="pending">Contains the query while it is in progress.</param>
    /// <param name="counters">Receives errors.</param>
    /// <param name="stop">Cancels the query.</param>
    public async ValueTask<bool> TryQueryAsync(
        DnsExchange exchange,
        bool retryTruncated,
        PendingDnsQueries pending,
        DnsCounters counters,
        CancellationToken stop
    )
    {
        using var timeout = new CancellationTokenSource(options.UpstreamTimeout, options.Time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, stop);
        try
        {
            await QueryUdpAsync(exchange, pending, end.Token);
            if (retryTruncated && (exchange.Response.Span[2] & ((int)DnsFlags.Truncated >> 8)) != 0)
            {
                await QueryTcpAsync(exchange, end.Token);
            }

            _hasFailed = false;
            return true;
        }
        catch (Exception e) when (e is SocketException or IOException or OperationCanceledException && !stop.IsCancellationRequested)
        {
            Volatile.Write(ref _failed, options.Time.GetTimestamp());
            _hasFailed = true;
            counters.Error(
                e is not OperationCanceledException
                    ? e
                    : new TimeoutException($"{endPoint} did not respond within {options.UpstreamTimeout.TotalSeconds} s.")
            );
            return false;
        }
    }

    /// <summary>
    /// Checks whether a message is the response to a query: it must have the same id and the same question (RFC 5452 §9.1). Servers that
    /// could not read the query can omit the question.
    /// </summary>
    internal static bool IsResponse(ReadOnlySpan<byte> query, ReadOnlySpan<byte> response)
    {
        if (response.Length < DnsMessage.HeaderBytes || !response[..2].SequenceEqual(query[..2]) || (response[2] & 0x80) == 0)
        {
            return false;
        }

        int queryOffset = DnsMessage.HeaderBytes,
            responseOffset = DnsMessage.HeaderBytes;
        return BinaryPrimitives.ReadUInt16BigEndian(response[4..]) switch
        {
            0 => (response[3] & 0xF) != 0,
            1 => DnsQuestion.TryRead(query, ref queryOffset, out DnsQuestion one)
                && DnsQuestion.TryRead(response, ref responseOffset, out DnsQuestion other)
                && one.Name.Matches(other.Name)
                && one.Type == other.Type
                && one.Class == other.Class,
            _ => false,
        };
    }

    private Socket CreateSocket(SocketType type, ProtocolType protocol) =>
        options.CreateSocket?.Invoke(type, protocol) ?? new Socket(endPoint.AddressFamily, type, protocol);

    private async ValueTask QueryUdpAsync(DnsExchange exchange, PendingDnsQueries pending, CancellationToken end)
    {
        using Socket socket = CreateSocket(SocketType.Dgram, ProtocolType.Udp);

        // A connected socket receives messages only from this server. It also fails immediately if nothing listens on the port.
        await socket.ConnectAsync(endPoint, end);
        options.Random(exchange.Query.Span[..2]);
        int port = ((IPEndPoint)socket.LocalEndPoint!).Port;
        ushort id = BinaryPrimitives.ReadUInt16BigEndian(exchange.Query.Span);
        pending.Add(port, id);
        try
        {
            await socket.SendAsync(exchange.Query, SocketFlags.None, end);
            do
            {
                exchange.ResponseLength = await socket.ReceiveAsync(exchange.ResponseBuffer, SocketFlags.None, end);
            } while (!IsResponse(exchange.Query.Span, exchange.Response.Span));
        }
        finally
        {
            pending.Remove(port, id);
        }
    }

    private async ValueTask QueryTcpAsync(DnsExchange exchange, CancellationToken end)
    {
        using Socket socket = CreateSocket(SocketType.Stream, ProtocolType.Tcp);
        socket.NoDelay = true;
        await socket.ConnectAsync(endPoint, end);
        await exchange.SendQueryAsync(socket, end);
        if (!await exchange.TryReceiveResponseAsync(socket, end) || !IsResponse(exchange.Query.Span, exchange.Response.Span))
        {
            throw new SocketException((int)SocketError.ConnectionReset);
        }
    }
}
