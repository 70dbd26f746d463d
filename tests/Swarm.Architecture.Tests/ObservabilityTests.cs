// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Swarm.Core;
using Swarm.Testing;

namespace Swarm.Architecture.Tests;

/// <summary>Compares docs/reference/metrics.md with the metrics and activities in the code.</summary>
public sealed partial class ObservabilityTests
{
    // Metric → the labels of its measurements.
    private readonly ConcurrentDictionary<PublishedMetric, ConcurrentDictionary<string, bool>> _metrics = new();

    [Fact]
    public async Task Document_ListsAllMetricsWithTheirLabels()
    {
        using MeterListener listener = Listen();
        CreateStaticFields(typeof(Meter));
        await RunClusterAsync(listener);

        using var gateway = new Swarm.Gateway.Serving.RequestRecorder(
            hasAccessLog: false,
            TimeProvider.System,
            NullLoggerFactory.Instance,
            meters: null
        );

        Assert.Equal(Sort(_metrics.Keys), Sort(ObservabilityDocument.Metrics.Select(static m => m.Metric)));
        Assert.Equal(SwarmTelemetry.Meters.Order(), _metrics.Keys.Select(static m => m.Meter).Distinct().Order());
        Assert.All(ObservabilityDocument.Metrics.Where(m => !_metrics[m.Metric].IsEmpty), m =>
            Assert.Equal(m.Labels.Order(), _metrics[m.Metric].Keys.Order())
        );
    }

    [Fact]
    public void Document_ListsAllActivities()
    {
        var sources = new ConcurrentBag<string>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source =>
            {
                sources.Add(source.Name);
                return false;
            },
        };
        ActivitySource.AddActivityListener(listener);
        CreateStaticFields(typeof(ActivitySource));
        string code = string.Concat(RepositoryRoot.Files("src", "*.cs").Select(File.ReadAllText));
        IEnumerable<string> started = StartedActivity().Matches(code).Select(static m => m.Groups[1].Value);

        string[] expected = [.. SwarmTelemetry.ActivitySources.Order()];
        Assert.Equal(expected, sources.Where(static s => s.StartsWith("Swarm.", StringComparison.Ordinal)).Distinct().Order());
        Assert.Equal(expected, ObservabilityDocument.Activities.Select(static a => a.Source).Distinct().Order());
        Assert.Empty(started.Except(ObservabilityDocument.Activities.Select(static a => a.Name)));
        Assert.All(ObservabilityDocument.Activities, a => Assert.Contains($"\"{a.Name}\"", code, StringComparison.Ordinal));
    }

    [Fact]
    public void Alerts_UseExistingMetrics()
    {
        var types = ObservabilityDocument.Metrics.ToDictionary(static m => m.Metric.PrometheusName, static m => m.Metric.Type);
        bool Exists(string name) => types.ContainsKey(name) || types.GetValueOrDefault(HistogramPart().Replace(name, "")) == "histogram";

        Assert.NotEmpty(ObservabilityDocument.AlertMetrics);
        Assert.All(ObservabilityDocument.AlertMetrics, name => Assert.True(Exists(name), $"unknown metric {name}"));
    }

    private static async Task RunClusterAsync(MeterListener listener)
    {
        var options = new TestClusterOptions { Workers = 1, Time = new FakeTimeProvider() };
        await using TestCluster cluster = await TestCluster.StartAsync(options);
        await cluster.Client.Services.CreateAsync(TestWorkload.Service("runs", replicas: 2), TestContext.Current.CancellationToken);
        await cluster.ConvergeAsync();
        Api.ServiceSpec waits = TestWorkload.Service("waits", replicas: 1);
        waits.Task.Placement = new Api.Placement { Constraints = { "node.id==none" } };
        await cluster.Client.Services.CreateAsync(waits, TestContext.Current.CancellationToken);
        listener.RecordObservableInstruments();
    }

    // Most metrics and activity sources are static, so they do not exist until their type has been initialized.
    private static void CreateStaticFields(Type field)
    {
        const BindingFlags any = BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;
        IEnumerable<Type> types = EventIdTests.Packages.SelectMany(static p => Assembly.Load(p.Data).GetTypes());
        foreach (Type type in types.Where(t => !t.ContainsGenericParameters && Array.Exists(t.GetFields(any), f => f.FieldType == field)))
        {
            RuntimeHelpers.RunClassConstructor(type.TypeHandle);
        }
    }

    private static IEnumerable<PublishedMetric> Sort(IEnumerable<PublishedMetric> metrics) =>
        metrics.OrderBy(static m => m.Name, StringComparer.Ordinal);

    private MeterListener Listen()
    {
        var listener = new MeterListener
        {
            InstrumentPublished = (instrument, l) =>
            {
                if (instrument.Meter.Name.StartsWith("Swarm.", StringComparison.Ordinal))
                {
                    l.EnableMeasurementEvents(instrument, _metrics.GetOrAdd(PublishedMetric.From(instrument), static _ => new()));
                }
            },
        };
        listener.SetMeasurementEventCallback<int>(static (_, _, labels, state) => Add(labels, state));
        listener.SetMeasurementEventCallback<long>(static (_, _, labels, state) => Add(labels, state));
        listener.SetMeasurementEventCallback<double>(static (_, _, labels, state) => Add(labels, state));
        listener.Start();
        return listener;
    }

    private static void Add(ReadOnlySpan<KeyValuePair<string, object?>> labels, object? state)
    {
        foreach ((string name, _) in labels)
        {
            ((ConcurrentDictionary<string, bool>)state!)[name] = true;
        }
    }

    [GeneratedRegex("""StartActivity\("([^"]+)"\)""")]
    private static partial Regex StartedActivity();

    [GeneratedRegex("_(bucket|sum|count)$")]
    private static partial Regex HistogramPart();
}
