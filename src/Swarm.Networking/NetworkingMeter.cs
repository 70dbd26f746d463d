// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
using Swarm.Networking.Overlays;

namespace Swarm.Networking;

/// <summary>Process-wide networking and DNS metrics. See docs/reference/metrics.md.</summary>
internal static class NetworkingMeter
{
    private static readonly InstrumentAdvice<double> Durations = new()
    {
        HistogramBucketBoundaries = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
    };

    private static readonly Meter Meter = new("Swarm.Networking");

    private static readonly Histogram<double> ReconcileDuration = Meter.CreateHistogram(
        "swarm.networking.reconcile.duration",
        "s",
        "Time taken to reconcile the kernel configuration with the desired state",
        null,
        Durations
    );

    private static readonly Counter<long> Changes = Meter.CreateCounter<long>(
        "swarm.networking.changes",
        "{change}",
        "Kernel configuration changes"
    );

    private static readonly Counter<long> Failures = Meter.CreateCounter<long>(
        "swarm.networking.failures",
        "{failure}",
        "Changes that the kernel rejected and that will be retried"
    );

    private static readonly Counter<long> Queries = Meter.CreateCounter<long>(
        "swarm.networking.dns.queries",
        "{query}",
        "DNS queries from tasks"
    );

    private static readonly Counter<long> UnresolvedQueries = Meter.CreateCounter<long>(
        "swarm.networking.dns.unresolved",
        "{query}",
        "Forwarded DNS queries that no upstream server could resolve"
    );

    /// <summary>Records the duration and outcome of a reconciliation.</summary>
    public static void RecordReconcile(TimeSpan duration, NetworkingReport report)
    {
        ReconcileDuration.Record(duration.TotalSeconds);
        Changes.Add(report.Changes.Count);
        Failures.Add(report.Failures.Count);
    }

    /// <summary>Counts a DNS query.</summary>
    /// <param name="result">The result: answered, forwarded or refused.</param>
    public static void CountQuery(string result) => Queries.Add(1, new KeyValuePair<string, object?>("result", result));

    /// <summary>Counts a forwarded DNS query that no upstream server could resolve.</summary>
    public static void CountUnresolvedQuery() => UnresolvedQueries.Add(1);
}
