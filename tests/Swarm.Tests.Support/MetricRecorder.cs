// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Globalization;

namespace Swarm.Tests;

/// <summary>
/// Records the measurements of one metric in this process. Other tests can cause measurements at the same time, so select them by a label
/// with a unique value, or by the factory of their meter. The fixed ids of nodes are not unique. Thread-safe.
/// </summary>
internal sealed class MetricRecorder : IDisposable
{
    private readonly MeterListener _listener = new();
    private readonly ConcurrentQueue<(double Value, Dictionary<string, string> Labels)> _measured = new();

    /// <summary>Starts to record.</summary>
    /// <param name="metric">The name of the metric.</param>
    /// <param name="factory">Only meters of this factory count. Null: all meters.</param>
    public MetricRecorder(string metric, IMeterFactory? factory = null)
    {
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Name == metric && (factory is null || instrument.Meter.Scope == factory))
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        _listener.SetMeasurementEventCallback<int>((_, value, labels, _) => Add(value, labels));
        _listener.SetMeasurementEventCallback<long>((_, value, labels, _) => Add(value, labels));
        _listener.SetMeasurementEventCallback<double>((_, value, labels, _) => Add(value, labels));
        _listener.Start();
    }

    /// <summary>Reads gauges now, and returns all measurements with the given labels since the start, oldest first.</summary>
    public IReadOnlyList<double> Read(params (string Name, string Value)[] labels)
    {
        _listener.RecordObservableInstruments();
        return [.. _measured.Where(m => labels.All(l => m.Labels.GetValueOrDefault(l.Name) == l.Value)).Select(static m => m.Value)];
    }

    public void Dispose() => _listener.Dispose();

    private void Add(double value, ReadOnlySpan<KeyValuePair<string, object?>> labels)
    {
        var copy = new Dictionary<string, string>();
        foreach ((string name, object? label) in labels)
        {
            copy[name] = Convert.ToString(label, CultureInfo.InvariantCulture) ?? "";
        }

        _measured.Enqueue((value, copy));
    }
}
