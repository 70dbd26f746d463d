// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Globalization;

namespace Swarm.Tests;

/// <summary>
/// Records one metric's measurements process-wide. Concurrent tests may emit the same metric, so filter by meter factory or by a unique
/// label value (deterministic node IDs are not unique across tests). This type is thread-safe.
/// </summary>
internal sealed class MetricRecorder : IDisposable
{
    private readonly MeterListener _listener = new();
    private readonly ConcurrentQueue<(double Value, Dictionary<string, string> Labels)> _measured = new();

    /// <summary>Starts recording.</summary>
    /// <param name="metric">The name of the metric.</param>
    /// <param name="factory">The factory whose meters to record, or null for all meters.</param>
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

    /// <summary>Polls observable instruments and returns all recorded measurements with the given labels, oldest first.</summary>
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
