// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Net;

namespace Swarm.Networking.Dns;

/// <summary>Forwards a query to each upstream server in turn until one answers.</summary>
internal sealed class DnsForwarder
{
    private const int UpstreamAttempts = 2;

    // The largest payload that fits in the minimum IPv6 MTU (1,280 bytes). Larger messages may be fragmented, and one lost fragment makes
    // the query time out.
    private const int UdpBytes = 1232;
    private readonly DnsServerOptions _options;
    private readonly DnsCounters _counters;
    private readonly CancellationToken _stop;
    private readonly PendingDnsQueries _pending = new();
    private volatile DnsUpstream[] _upstreams = [];
    private int _inProgress;

    public DnsForwarder(DnsServerOptions options, DnsCounters counters, CancellationToken stop)
    {
        _options = options;
        _counters = counters;
        _stop = stop;
        Upstreams = options.Upstreams;
    }

    /// <summary>The upstream servers. Changes don't affect queries already in flight.</summary>
    public IReadOnlyList<IPEndPoint> Upstreams
    {
        get => [.. _upstreams.Select(static u => u.EndPoint)];
        set
        {
            // A server that stays in the list keeps its state.
            DnsUpstream[] known = _upstreams;
            _upstreams = [.. value.Select(e => Array.Find(known, k => k.EndPoint.Equals(e)) ?? new DnsUpstream(e, _options))];
        }
    }

    /// <summary>
    /// Forwards a query and always writes a response, even if every upstream server fails. Throws only if this server is stopping.
    /// </summary>
    /// <param name="exchange">Contains the query and receives the response.</param>
    /// <param name="port">The client's source port.</param>
    public async ValueTask ForwardAsync(DnsExchange exchange, int port)
    {
        ushort id = BinaryPrimitives.ReadUInt16BigEndian(exchange.Query.Span);
        DnsUpstream[] upstreams = _upstreams;
        if (upstreams.Length == 0)
        {
            _counters.Answered();
            exchange.WriteResponse(_options.NoUpstreamResponseCode);
            return;
        }

        try
        {
            if (Interlocked.Increment(ref _inProgress) > _options.MaxForwardedQueries || _pending.Contains(port, id))
            {
                _counters.Refused();
                exchange.WriteResponse(DnsResponseCode.Refused);
                return;
            }

            _counters.Forwarded();
            int maxLength = LimitUdpBytes(exchange);
            bool hasResponse = await TryQueryUpstreamsAsync(upstreams, exchange, retryTruncated: maxLength > UdpBytes);
            BinaryPrimitives.WriteUInt16BigEndian(exchange.Query.Span, id);
            if (!hasResponse)
            {
                _counters.Failed();
                exchange.WriteResponse(DnsResponseCode.ServerFailure);
            }
            else if (exchange.ResponseLength > maxLength)
            {
                exchange.WriteResponse(DnsResponseCode.NoError, DnsFlags.Truncated);
            }

            BinaryPrimitives.WriteUInt16BigEndian(exchange.ResponseBuffer.Span, id);
        }
        finally
        {
            Interlocked.Decrement(ref _inProgress);
        }
    }

    private async ValueTask<bool> TryQueryUpstreamsAsync(DnsUpstream[] upstreams, DnsExchange exchange, bool retryTruncated)
    {
        DnsUpstream[] inOrder = [.. upstreams.OrderBy(static u => u.HasFailedRecently)];
        bool hasResponse = false;
        for (int round = 0; round < UpstreamAttempts && !hasResponse; round++)
        {
            foreach (DnsUpstream upstream in inOrder)
            {
                if (await upstream.TryQueryAsync(exchange, retryTruncated, _pending, _counters, _stop))
                {
                    // On SERVFAIL or REFUSED, try the next server, but skip further rounds because they would get the same answers.
                    hasResponse = true;
                    if (
                        (DnsResponseCode)(exchange.Response.Span[3] & 0xF) is not (DnsResponseCode.ServerFailure or DnsResponseCode.Refused)
                    )
                    {
                        return true;
                    }
                }
            }
        }

        return false;
    }

    // Caps the query's advertised UDP payload size to avoid fragmentation. Returns the largest response size the client accepts.
    private int LimitUdpBytes(DnsExchange exchange)
    {
        Span<byte> query = exchange.Query.Span;
        DnsMessage.TryRead(query, out DnsMessage message);
        int maxLength = exchange.IsStream ? exchange.ResponseBuffer.Length : Math.Min(message.UdpBytes, _options.MaxUdpBytes);
        if (message.HasEdns)
        {
            BinaryPrimitives.WriteUInt16BigEndian(query[(message.Edns + 2)..], (ushort)Math.Min(message.UdpBytes, UdpBytes));
        }

        return maxLength;
    }
}

/// <summary>Tracks in-flight forwarded queries, so that one that loops back to this server isn't forwarded again.</summary>
internal sealed class PendingDnsQueries
{
    private readonly Lock _gate = new();
    private readonly HashSet<(int Port, ushort Id)> _all = [];

    public void Add(int port, ushort id)
    {
        lock (_gate)
        {
            _all.Add((port, id));
        }
    }

    public void Remove(int port, ushort id)
    {
        lock (_gate)
        {
            _all.Remove((port, id));
        }
    }

    public bool Contains(int port, ushort id)
    {
        lock (_gate)
        {
            return _all.Contains((port, id));
        }
    }
}
