// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;

namespace Swarm.Architecture.Tests;

/// <summary>Reads the tables of docs/reference/metrics.md.</summary>
internal static partial class ObservabilityDocument
{
    private static readonly string Text = File.ReadAllText(Path.Combine(RepositoryRoot.Path, "docs", "reference", "metrics.md"));

    private static readonly string Alerts = File.ReadAllText(Path.Combine(RepositoryRoot.Path, "docs", "prometheus-alerts.yml"));

    /// <summary>Gets the metrics with their labels.</summary>
    public static IReadOnlyList<(PublishedMetric Metric, string[] Labels)> Metrics { get; } = [.. ReadMetrics()];

    /// <summary>Gets the activities with their sources.</summary>
    public static IReadOnlyList<(string Name, string Source)> Activities { get; } =
    [.. ActivityRow().Matches(Text).Select(static m => (m.Groups[1].Value, m.Groups[2].Value))];

    /// <summary>Gets the Prometheus metric names that the alerts use.</summary>
    public static IReadOnlyList<string> AlertMetrics { get; } =
    [.. PrometheusMetric().Matches(Alerts).Select(static m => m.Value).Distinct()];

    private static IEnumerable<(PublishedMetric, string[])> ReadMetrics()
    {
        string meter = "";
        string[] common = [];
        foreach (string line in Text.Split('\n'))
        {
            if (MeterHeading().Match(line) is { Success: true } heading)
            {
                meter = heading.Groups[1].Value;
                common = [];
            }
            else if (line.StartsWith("All these metrics have the label", StringComparison.Ordinal))
            {
                common = Quoted(line.Split(". ")[0]);
            }
            else if (MetricRow().Match(line) is { Success: true } row)
            {
                string[] cells = [.. row.Groups.Values.Skip(1).Select(static g => g.Value.Trim())];
                yield return (new PublishedMetric(meter, cells[0], cells[1], cells[2], cells[4]), [.. common, .. Quoted(cells[3])]);
            }
        }
    }

    private static string[] Quoted(string text) => [.. QuotedName().Matches(text).Select(static m => m.Groups[1].Value)];

    [GeneratedRegex("^### Meter `([^`]+)`")]
    private static partial Regex MeterHeading();

    // Name, type, unit, labels, meaning.
    [GeneratedRegex(@"^\| `((?:swarm|messaging)\.[a-z._]+)` \| ([a-z -]+) \| `([^`]+)` \|([^|]*)\| ([^|]+) \|$")]
    private static partial Regex MetricRow();

    [GeneratedRegex(@"^\| `([a-z.]+)` \| `(Swarm\.[A-Za-z.]+)` \|", RegexOptions.Multiline)]
    private static partial Regex ActivityRow();

    [GeneratedRegex("`([^`]+)`")]
    private static partial Regex QuotedName();

    // Label names have the same prefix, so exclude them.
    [GeneratedRegex(@"(?<!on \(|labels\.)\bswarm(_[a-z]+)+\b")]
    private static partial Regex PrometheusMetric();
}
