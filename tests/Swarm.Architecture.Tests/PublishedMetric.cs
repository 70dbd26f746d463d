// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;

namespace Swarm.Architecture.Tests;

/// <summary>A metric in the code, or its row in docs/reference/metrics.md.</summary>
internal sealed record PublishedMetric(string Meter, string Name, string Type, string Unit, string Meaning)
{
    public static PublishedMetric From(Instrument instrument) =>
        new(instrument.Meter.Name, instrument.Name, TypeOf(instrument), instrument.Unit ?? "", instrument.Description ?? "");

    /// <summary>Gets the metric's Prometheus name.</summary>
    public string PrometheusName =>
        Name.Replace('.', '_')
        + Unit switch
        {
            "s" => "_seconds",
            "By" => "_bytes",
            _ => "",
        }
        + (Type == "counter" ? "_total" : "");

    private static string TypeOf(Instrument instrument) =>
        instrument.GetType().Name.Split('`')[0] switch
        {
            nameof(Counter<int>) or nameof(ObservableCounter<int>) => "counter",
            nameof(UpDownCounter<int>) or nameof(ObservableUpDownCounter<int>) => "up-down counter",
            nameof(Histogram<int>) => "histogram",
            _ => "gauge",
        };
}
