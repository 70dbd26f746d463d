// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
using Swarm.Core;

namespace Swarm.Runtime.Docker;

/// <summary>Metrics shared by all Docker executors in this process. See docs/reference/metrics.md.</summary>
internal static class DockerMeter
{
    private static readonly InstrumentAdvice<double> Durations = new()
    {
        HistogramBucketBoundaries = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 600],
    };

    private static readonly Meter Meter = new(SwarmTelemetry.Docker);

    private static readonly Histogram<double> PullDuration = Meter.CreateHistogram(
        "swarm.docker.pull.duration",
        "s",
        "Duration of a Docker Engine image pull",
        null,
        Durations
    );

    /// <summary>Records a pull.</summary>
    /// <param name="duration">How long the pull took.</param>
    /// <param name="succeeded">False if the registry or the engine reported an error.</param>
    public static void RecordPull(TimeSpan duration, bool succeeded) =>
        PullDuration.Record(duration.TotalSeconds, new KeyValuePair<string, object?>("outcome", succeeded ? "succeeded" : "failed"));
}
