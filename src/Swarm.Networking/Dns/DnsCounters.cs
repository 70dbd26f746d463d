// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Dns;

/// <summary>Query and error counters for a DNS server. Thread-safe.</summary>
internal sealed partial class DnsCounters
{
    private long _answered;
    private long _forwarded;
    private long _failed;
    private long _refused;
    private long _ignored;
    private long _errors;
    private volatile Exception? _lastError;

    public Exception? LastError => _lastError;

    public DnsStatistics Read() =>
        new(
            Interlocked.Read(ref _answered),
            Interlocked.Read(ref _forwarded),
            Interlocked.Read(ref _failed),
            Interlocked.Read(ref _refused),
            Interlocked.Read(ref _ignored),
            Interlocked.Read(ref _errors)
        );

    public void Answered()
    {
        Interlocked.Increment(ref _answered);
        CountQuery("answered");
    }

    public void Forwarded()
    {
        Interlocked.Increment(ref _forwarded);
        CountQuery("forwarded");
    }

    public void Failed()
    {
        Interlocked.Increment(ref _failed);
        CountUnresolvedQuery();
    }

    public void Refused()
    {
        Interlocked.Increment(ref _refused);
        CountQuery("refused");
    }

    public void Ignored() => Interlocked.Increment(ref _ignored);

    public void Error(Exception error)
    {
        _lastError = error;
        Interlocked.Increment(ref _errors);
    }

    static partial void CountQuery(string result);

    static partial void CountUnresolvedQuery();
}

/// <summary>Cumulative statistics for a DNS server.</summary>
/// <param name="Answered">The number of queries answered locally.</param>
/// <param name="Forwarded">The number of queries that were forwarded to upstream servers.</param>
/// <param name="Failed">The number of forwarded queries that no upstream server could resolve.</param>
/// <param name="Refused">The number of queries answered with REFUSED because of the concurrency limit or a forwarding loop.</param>
/// <param name="Ignored">The number of messages that were not queries.</param>
/// <param name="Errors">The number of socket errors. <see cref="DnsServer.LastError"/> returns the last one.</param>
internal readonly record struct DnsStatistics(long Answered, long Forwarded, long Failed, long Refused, long Ignored, long Errors);
