// SPDX-License-Identifier: Apache-2.0
#pragma warning disable RS0030 // This is the I/O adapter for threads that the application cannot occupy.
using System.ComponentModel;
using System.Diagnostics.Metrics;

namespace Swarm.Core.Internal;

/// <summary>
/// The threads on which Raft, the store and leases depend. They never run code of the application, because that code can block. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class VitalThread
{
    private static readonly BlockingWorkQueue Listeners = new("swarm-metrics", maxThreads: 1, capacity: 100_000);

    [ThreadStatic]
    private static bool _isCurrent;

    /// <summary>Gets whether the calling thread is vital.</summary>
    public static bool IsCurrent => _isCurrent;

    /// <summary>Starts a vital thread. It does not keep the process alive.</summary>
    public static void Start(string name, Action run) => ThreadStarter.System.Start(name, () =>
        {
            _isCurrent = true;
            run();

            // The thread can be one of the pool.
            _isCurrent = false;
        });

    /// <summary>Records a measurement on another thread, because its listeners can block. If too many wait, it is dropped.</summary>
    public static void PostMeasurement(Action record) => Listeners.TryPost(record);

    /// <summary>Adds to a counter. A vital thread does not run its listeners.</summary>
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

    /// <summary>Records a value of a histogram. A vital thread does not run its listeners.</summary>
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
