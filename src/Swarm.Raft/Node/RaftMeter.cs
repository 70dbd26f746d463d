// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;

namespace Swarm.Raft;

/// <summary>
/// Metrics for all members in this process (see docs/reference/metrics.md). Gauges are evaluated only on collection. Thread-safe.
/// </summary>
internal static class RaftMeter
{
    // Buckets from 0.1 ms to 10 s. The default boundaries assume milliseconds rather than seconds.
    private static readonly InstrumentAdvice<double> Durations = new()
    {
        HistogramBucketBoundaries = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
    };

    private static readonly Meter Meter = new("Swarm.Raft");

    // Use weak references, because a member that crashes in a simulation is never removed.
    private static readonly ConditionalWeakTable<RaftNode, object> Running = [];

    public static ObservableGauge<long> Term { get; } =
        Meter.CreateObservableGauge("swarm.raft.term", static () => Read(static n => (long)n.Term), "{term}", "Current term of the member");

    public static ObservableGauge<long> Leading { get; } =
        Meter.CreateObservableGauge(
            "swarm.raft.leading",
            static () => Read(static n => n.LeadingTerm > 0 ? 1 : 0),
            "{member}",
            "1 if the member is the leader, otherwise 0"
        );

    public static ObservableGauge<long> Applied { get; } =
        Meter.CreateObservableGauge(
            "swarm.raft.applied",
            static () => Read(static n => (long)n.AppliedIndex),
            "{entry}",
            "Index of the last applied entry"
        );

    public static ObservableGauge<long> Waiting { get; } =
        Meter.CreateObservableGauge(
            "swarm.raft.requests.waiting",
            static () => Read(static n => n.Inbox.PendingCount),
            "{request}",
            "Proposals and reads in progress"
        );

    public static ObservableGauge<long> DiskSize { get; } =
        Meter.CreateObservableGauge(
            "swarm.raft.disk.size",
            static () => Read(static n => n.BytesOnDisk),
            "By",
            "Size of the log and snapshots as of the last write"
        );

    public static Counter<long> Elections { get; } =
        Meter.CreateCounter<long>("swarm.raft.elections", "{election}", "Successful elections observed by the member");

    public static Histogram<double> CommitDuration { get; } =
        Meter.CreateHistogram(
            "swarm.raft.commit.duration",
            "s",
            "Time from a proposal until the leader has applied its entry",
            null,
            Durations
        );

    public static Histogram<double> WriteDuration { get; } =
        Meter.CreateHistogram("swarm.raft.write.duration", "s", "Duration of a log write, including the flush to disk", null, Durations);

    public static Histogram<double> SnapshotDuration { get; } =
        Meter.CreateHistogram("swarm.raft.snapshot.duration", "s", "Time to write a snapshot of the member's state", null, Durations);

    /// <summary>Starts reporting a member's gauges.</summary>
    public static void Add(RaftNode node) => Running.AddOrUpdate(node, node.Labels);

    /// <summary>Stops reporting a member's gauges.</summary>
    public static void Remove(RaftNode node) => Running.Remove(node);

    private static IEnumerable<Measurement<long>> Read(Func<RaftNode, long?> value)
    {
        foreach ((RaftNode node, _) in Running)
        {
            if (value(node) is { } measured)
            {
                yield return new Measurement<long>(measured, node.Labels);
            }
        }
    }
}
