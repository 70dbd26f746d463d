// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;

namespace Swarm.Networking.Dns;

/// <summary>Options for <see cref="DnsServer"/>.</summary>
public sealed class DnsServerOptions
{
    /// <summary>
    /// Gets or sets a thread-safe callback that fills a buffer with random bytes. Use <c>RandomNumberGenerator.Fill</c>, or a seeded
    /// generator in tests. The bytes are used for forwarded query IDs, which must be unpredictable (RFC 5452 §9.2), and to rotate a
    /// service's addresses.
    /// </summary>
    public required Action<Span<byte>> Random { get; set; }

    /// <summary>
    /// Gets or sets the servers to try, in order, for names outside the zone. They are contacted from this process's network namespace. The
    /// default is empty.
    /// </summary>
    public IReadOnlyList<IPEndPoint> Upstreams { get; set; } = [];

    /// <summary>
    /// Gets or sets the timeout for each upstream server, from 10 ms to 60 s. The default is 2 s, which leaves time to try a second server
    /// within the 5 s most clients wait. A failed server is tried last for the next 30 s.
    /// </summary>
    internal TimeSpan UpstreamTimeout { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Gets or sets the maximum number of concurrent forwarded queries, from 1 to 10,000. The default is 256. Each uses up to 72 KiB.
    /// Excess queries are answered with REFUSED.
    /// </summary>
    internal int MaxForwardedQueries { get; set; } = 256;

    /// <summary>
    /// Gets or sets the response code for names outside the zone when there are no <see cref="Upstreams"/>. The default is SERVFAIL, which
    /// some resolvers, such as musl's, retry for several seconds. Use <see cref="DnsResponseCode.NxDomain"/> to avoid that delay.
    /// </summary>
    internal DnsResponseCode NoUpstreamResponseCode { get; set; } = DnsResponseCode.ServerFailure;

    /// <summary>
    /// Gets or sets the maximum UDP response size, from 512 to 16,384 bytes. The client's limit also applies. The default of 4,096 suits
    /// clients in the same network namespace, where packets are not fragmented. For other clients, use 1,232, which avoids fragmentation on
    /// any IPv6 link.
    /// </summary>
    internal int MaxUdpBytes { get; set; } = 4096;

    /// <summary>
    /// Gets or sets the maximum number of TCP connections, from 1 to 10,000. The default is 32. Each uses up to 72 KiB. Excess connections
    /// are queued.
    /// </summary>
    internal int MaxConnections { get; set; } = 32;

    /// <summary>
    /// Gets or sets how long a TCP client has to send a complete query or read the response, from 10 ms to 10 min. The default is 10 s (RFC
    /// 7766 §6.2.3).
    /// </summary>
    internal TimeSpan IdleTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>Gets or sets the time provider. The default is the system clock.</summary>
    public TimeProvider Time { get; set; } = TimeProvider.System;

    /// <summary>The socket factory for queries to <see cref="Upstreams"/>, or null to create ordinary sockets.</summary>
    internal Func<SocketType, ProtocolType, Socket>? CreateSocket { get; set; }

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">An option is missing or out of range.</exception>
    internal void Validate()
    {
        Check(Random is not null, nameof(Random), "must be set");
        Check(Time is not null, nameof(Time), "must be set");
        Check(Upstreams is not null && Upstreams.All(static u => u is { Port: > 0 }), nameof(Upstreams), "must be addresses with ports");
        Check(UpstreamTimeout.TotalMilliseconds is >= 10 and <= 60_000, nameof(UpstreamTimeout), "must be from 10 ms to 60 s");
        Check(MaxForwardedQueries is >= 1 and <= 10_000, nameof(MaxForwardedQueries), "must be from 1 to 10000");
        Check(
            NoUpstreamResponseCode is DnsResponseCode.ServerFailure or DnsResponseCode.NxDomain or DnsResponseCode.Refused,
            nameof(NoUpstreamResponseCode),
            "must be ServerFailure, NxDomain or Refused"
        );
        Check(MaxUdpBytes is >= DnsMessage.MinUdpBytes and <= 16 * 1024, nameof(MaxUdpBytes), "must be from 512 to 16384");
        Check(MaxConnections is >= 1 and <= 10_000, nameof(MaxConnections), "must be from 1 to 10000");
        Check(IdleTimeout.TotalMilliseconds is >= 10 and <= 600_000, nameof(IdleTimeout), "must be from 10 ms to 10 min");
    }

    /// <summary>Creates a copy that can be customized for a single server.</summary>
    internal DnsServerOptions Copy() => (DnsServerOptions)MemberwiseClone();

    private static void Check(bool isFine, string name, string rule)
    {
        if (!isFine)
        {
            throw new ArgumentException($"{name} {rule}.", name);
        }
    }
}
