// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace Swarm.Networking.Dns;

/// <summary>
/// An upstream DNS server. Each query uses a new socket, so an attacker has to guess the source port to spoof a response.
/// </summary>
internal sealed class DnsUpstream(IPEndPoint endPoint, DnsServerOptions options)
{
    private static readonly TimeSpan FailurePeriod = TimeSpan.FromSeconds(30);
    private long _failed;
    private volatile bool _hasFailed;

    /// <summary>The server's address and port.</summary>
    public IPEndPoint EndPoint => endPoint;

    /// <summary>Whether this server failed in the last 30 s.</summary>
    public bool HasFailedRecently => _hasFailed && options.Time.GetElapsedTime(Volatile.Read(ref _failed)) < FailurePeriod;

    /// <summary>
    /// Sends a query over UDP, falling back to TCP if necessary. Returns false if the server times out or is unreachable.
    /// </summary>
    /// <param name="exchange">Contains the query and receives the response.</param>
    /// <param name="retryTruncated">Whether to retry over TCP if the response is truncated.</param>
    /// <param name="pending">Tracks the query while it is in flight.</param>
    /// <param name="counters">The counters in which to record errors.</param>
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
    /// Checks that a response matches the query's ID and question (RFC 5452 §9.1). A server that could not parse the query may omit the
    /// question.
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

        // Connecting filters out datagrams from other senders, and makes the query fail fast if nothing is listening on the port.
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
