// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Internal;

namespace Swarm.Networking.Dns;

/// <summary>Options for <see cref="DnsServer"/>.</summary>
public sealed class DnsServerOptions
{
    /// <summary>
    /// Fills memory with random bytes. Is called from any thread. Use <c>RandomNumberGenerator.Fill</c>, or a seeded generator in tests.
    /// The server uses the bytes for the ids of forwarded queries, which nobody must be able to guess (RFC 5452 §9.2). They also select
    /// which address of a service comes first.
    /// </summary>
    public required Action<Span<byte>> Random { get; set; }

    /// <summary>
    /// The servers for names that are not in the zone, in the order in which they are tried. Default: none. They are contacted from the
    /// network namespace of this process.
    /// </summary>
    public IReadOnlyList<IPEndPoint> Upstreams { get; set; } = [];

    /// <summary>
    /// How long one upstream server can take: 10 ms to 60 s. Default: 2 s. Most programs wait 5 s for a response, so there is time for a
    /// second server. A server that failed is tried last for the next 30 s.
    /// </summary>
    public TimeSpan UpstreamTimeout { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>How often all upstream servers are tried if none of them responds: 1 to 10. Default: 2.</summary>
    public int UpstreamAttempts { get; set; } = 2;

    /// <summary>
    /// The maximum number of forwarded queries at the same time: 1 to 10,000. Default: 256. Each of them uses up to 72 KiB. Further queries
    /// get the response REFUSED.
    /// </summary>
    public int MaxForwardedQueries { get; set; } = 256;

    /// <summary>
    /// The response to queries for names that are not in the zone if there are no <see cref="Upstreams"/>. Default: SERVFAIL. With this
    /// default, some programs repeat the query for several seconds, for example programs that use musl. To prevent this, use
    /// <see cref="DnsResponseCode.NameError"/>.
    /// </summary>
    public DnsResponseCode ResponseWithoutUpstreams { get; set; } = DnsResponseCode.ServerFailure;

    /// <summary>
    /// The maximum size of a UDP response in bytes: 512 to 16,384. Default: 4,096. A response is never larger than the client accepts. The
    /// default is for clients in the same network namespace, where packets are not split into fragments. For other clients, set 1,232. This
    /// size fits into every IPv6 packet, so no fragment can get lost.
    /// </summary>
    public int MaxUdpBytes { get; set; } = 4096;

    /// <summary>
    /// The maximum number of TCP connections: 1 to 10,000. Default: 32. Each of them uses up to 72 KiB. Further connections wait.
    /// </summary>
    public int MaxConnections { get; set; } = 32;

    /// <summary>
    /// How long a TCP connection can take to send a complete query or to receive the response: 10 ms to 10 min. Default: 10 s (RFC 7766
    /// §6.2.3).
    /// </summary>
    public TimeSpan IdleTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>The clock. Default: the system clock.</summary>
    public TimeProvider Time { get; set; } = TimeProvider.System;

    /// <summary>Creates the sockets for queries to <see cref="Upstreams"/>. Null for sockets of this process.</summary>
    internal Func<SocketType, ProtocolType, Socket>? CreateSocket { get; set; }

    /// <summary>Checks the options.</summary>
    /// <exception cref="ArgumentException">An option is missing or out of its range. The message contains its name.</exception>
    internal void Validate()
    {
        Check(Random is not null, nameof(Random), "must be given");
        Check(Time is not null, nameof(Time), "must be given");
        Check(Upstreams is not null && Upstreams.All(static u => u is { Port: > 0 }), nameof(Upstreams), "must be addresses with ports");
        Check(UpstreamTimeout.TotalMilliseconds is >= 10 and <= 60_000, nameof(UpstreamTimeout), "must be from 10 ms to 60 s");
        Check(UpstreamAttempts is >= 1 and <= 10, nameof(UpstreamAttempts), "must be from 1 to 10");
        Check(MaxForwardedQueries is >= 1 and <= 10_000, nameof(MaxForwardedQueries), "must be from 1 to 10000");
        Check(
            ResponseWithoutUpstreams is DnsResponseCode.ServerFailure or DnsResponseCode.NameError or DnsResponseCode.Refused,
            nameof(ResponseWithoutUpstreams),
            "must be ServerFailure, NameError or Refused"
        );
        Check(MaxUdpBytes is >= DnsMessage.MinUdpBytes and <= 16 * 1024, nameof(MaxUdpBytes), "must be from 512 to 16384");
        Check(MaxConnections is >= 1 and <= 10_000, nameof(MaxConnections), "must be from 1 to 10000");
        Check(IdleTimeout.TotalMilliseconds is >= 10 and <= 600_000, nameof(IdleTimeout), "must be from 10 ms to 10 min");
    }

    /// <summary>Copies the options, to change them for one server.</summary>
    internal DnsServerOptions Copy() => (DnsServerOptions)MemberwiseClone();

    private static void Check(bool isFine, string name, string rule)
    {
        if (!isFine)
        {
            throw new ArgumentException($"{name} {rule}.", name);
        }
    }
}
