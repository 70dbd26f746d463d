// SPDX-License-Identifier: Apache-2.0
#pragma warning disable RS0030 // This I/O adapter provides threads the application cannot starve.
using System.ComponentModel;
using System.Diagnostics.Metrics;

namespace Swarm.Core.Internal;

/// <summary>
/// Provides the dedicated threads that Raft, the store and leases depend on. They never run application code, which might block.
/// Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class DedicatedThread
{
    private static readonly BlockingWorkQueue Listeners = new("swarm-metrics", maxThreads: 1, capacity: 100_000);

    [ThreadStatic]
    private static bool _isCurrent;

    /// <summary>Gets whether the caller is running on one of the dedicated threads.</summary>
    public static bool IsCurrent => _isCurrent;

    /// <summary>Starts a dedicated background thread.</summary>
    public static void Start(string name, Action run) => ThreadStarter.System.Start(name, () =>
        {
            _isCurrent = true;
            run();

            // Reset the flag in case ThreadStarter fell back to the thread pool.
            _isCurrent = false;
        });

    /// <summary>
    /// Records a measurement on another thread because metric listeners may block. The measurement is dropped if the queue is full.
    /// </summary>
    public static void PostMeasurement(Action record) => Listeners.TryPost(record);

    /// <summary>Increments a counter without running its listeners on a dedicated thread.</summary>
    public static void Measure(this Counter<long> counter, long value, params ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        if (_isCurrent && counter.Enabled)
        {
            PostMeasurement(counter.Add, value, [.. tags]);
        }
        else
        {
            counter.Add(value, tags);
        }
    }

    /// <summary>Records a histogram value without running its listeners on a dedicated thread.</summary>
    public static void Measure(this Histogram<double> histogram, double value, params ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        if (_isCurrent && histogram.Enabled)
        {
            PostMeasurement(histogram.Record, value, [.. tags]);
        }
        else
        {
            histogram.Record(value, tags);
        }
    }

    private static void PostMeasurement<T>(
        Action<T, KeyValuePair<string, object?>[]> record,
        T value,
        KeyValuePair<string, object?>[] tags
    ) => PostMeasurement(() => record(value, tags));
}
