// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Specs;

namespace Swarm.Core;

/// <summary>The settings of a service that scales by itself. They are labels of the service. Immutable.</summary>
/// <param name="Min">The minimum number of replicas.</param>
/// <param name="Max">The maximum number of replicas, at least 1.</param>
/// <param name="Targets">What the service scales on. At least one.</param>
/// <param name="Window">The stabilisation window: the service keeps the highest number that it needed in this time.</param>
/// <param name="MetricsPage">The address of the page with the metrics. Empty if the host programs supply them.</param>
internal sealed record ScalingSettings(int Min, int Max, IReadOnlyList<ScalingTarget> Targets, TimeSpan Window, string MetricsPage)
{
    /// <summary>The label with the range, such as "2..20". A service scales by itself while it has this label.</summary>
    public const string ReplicasLabel = "swarm.scale.replicas";

    /// <summary>The label with the targets, such as "cpu=70%,connections=100,metric=queue:50". Default: "cpu=80%".</summary>
    public const string OnLabel = "swarm.scale.on";

    /// <summary>The label with the stabilisation window, such as "30s". Default: 5 minutes.</summary>
    public const string WindowLabel = "swarm.scale.window";

    /// <summary>The label with the address of a page in Prometheus's format.</summary>
    public const string PageLabel = "swarm.scale.metrics-page";

    private const int MaxReplicas = 1_000_000;
    private const int MaxTargets = 8;

    /// <summary>Gets whether the nodes must count the connections to the service.</summary>
    public bool CountsConnections => Min == 0 || Targets.Any(static t => t.Source == ScalingTarget.Connections);

    /// <summary>Gets the settings of a service.</summary>
    /// <returns>The settings. Null if the service does not scale, or if an older manager has accepted invalid labels.</returns>
    public static ScalingSettings? Find(ServiceSpec? spec)
    {
        try
        {
            return LabelValues.Find(spec?.Annotations, ReplicasLabel) is null ? null : Parse(spec!);
        }
        catch (SwarmException)
        {
            return null;
        }
    }

    /// <summary>Gets and validates the settings of a service.</summary>
    /// <returns>The settings. Null if the service does not scale.</returns>
    /// <exception cref="SwarmException">InvalidArgument: a label has an invalid value. The message says what to use.</exception>
    public static ScalingSettings? Parse(ServiceSpec spec)
    {
        IReadOnlyList<ScalingTarget> targets = ParseTargets(LabelValues.Find(spec.Annotations, OnLabel) ?? "cpu=80%");
        string time = LabelValues.Find(spec.Annotations, WindowLabel) ?? "5m";
        LabelValues.Require(
            GoDuration.TryParse(time, out TimeSpan window) && window >= TimeSpan.Zero && window <= TimeSpan.FromHours(1),
            $"the window for scaling is \"{time}\": use a duration from 0s to 1h, such as 5m");
        if (LabelValues.Find(spec.Annotations, ReplicasLabel) is not { } range)
        {
            return null;
        }

        (int min, int max) = ParseRange(range);
        LabelValues.Require(spec.Replicated is not null, "only a replicated service can scale by itself: remove the range of replicas");
        return new ScalingSettings(min, max, targets, window, LabelValues.Find(spec.Annotations, PageLabel) ?? "");
    }

    /// <summary>Parses a range such as "2..20".</summary>
    /// <exception cref="SwarmException">InvalidArgument: the text is not a valid range.</exception>
    public static (int Min, int Max) ParseRange(string text)
    {
        string[] parts = text.Split("..");
        int? min = LabelValues.ParseNumber(parts[0], MaxReplicas);
        int? max = parts.Length == 2 ? LabelValues.ParseNumber(parts[1], MaxReplicas) : null;
        LabelValues.Require(min is not null && max > 0, $"the range of replicas is \"{text}\": use MIN..MAX with a maximum of at least 1, such as 2..20");
        LabelValues.Require(min <= max, $"the minimum of {min} replicas is above the maximum of {max}: write the smaller number first");
        return (min.GetValueOrDefault(), max.GetValueOrDefault());
    }

    private static ScalingTarget[] ParseTargets(string text)
    {
        ScalingTarget[] targets = [.. text.Split(',', StringSplitOptions.TrimEntries).Select(ScalingTarget.Parse)];
        LabelValues.Require(targets.Length <= MaxTargets, $"the service scales on {targets.Length} targets: use at most {MaxTargets}");
        LabelValues.Require(
            targets.DistinctBy(static t => t.Source).Count() == targets.Length, $"the targets \"{text}\" name a source twice: keep one of them");
        return targets;
    }
}

/// <summary>The value that each task of a service should have on average.</summary>
/// <param name="Source">"cpu", "memory", "connections", or "metric=" and a name.</param>
/// <param name="Value">The target: percent, bytes, connections, or the unit of the metric. Greater than 0.</param>
/// <param name="IsPercent">Whether the value is a share of the reservation, else of the limit, else of one core.</param>
internal sealed record ScalingTarget(string Source, double Value, bool IsPercent)
{
    public const string Cpu = "cpu";
    public const string Memory = "memory";
    public const string Connections = "connections";
    public const string MetricPrefix = "metric=";

    /// <summary>Gets the name of the metric. Null for the other sources.</summary>
    public string? Metric => Source.StartsWith(MetricPrefix, StringComparison.Ordinal) ? Source[MetricPrefix.Length..] : null;

    /// <summary>Parses a target such as "cpu=70%".</summary>
    /// <exception cref="SwarmException">InvalidArgument: the text is not a valid target.</exception>
    public static ScalingTarget Parse(string text)
    {
        // The names of Prometheus's metrics can contain colons.
        bool isMetric = text.StartsWith(MetricPrefix, StringComparison.Ordinal);
        int end = isMetric ? text.LastIndexOf(':') : text.IndexOf('=', StringComparison.Ordinal);
        (string source, string number) = end < 0 ? ("", "") : (text[..end], text[(end + 1)..]);
        bool isPercent = number.EndsWith('%');
        double? value = (source, isPercent) switch
        {
            (Cpu or Memory, true) => ParseNumber(number[..^1]),
            (Memory, false) => ParseBytes(number),
            (Connections, false) => ParseNumber(number),
            (_, false) when isMetric && end > 0 && IsName(source[MetricPrefix.Length..]) => ParseNumber(number),
            _ => null,
        };
        LabelValues.Require(
            value is not null, $"cannot scale on \"{text}\": use cpu=70%, memory=80%, memory=512m, connections=100 or metric=NAME:50");
        LabelValues.Require(value > 0, $"the target of \"{text}\" is 0: use the value above 0 that each task should have");
        return new ScalingTarget(source, value.GetValueOrDefault(), isPercent);
    }

    private static bool IsName(string name) =>
        name.Length is > 0 and <= 200 && name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '_' or ':' or '.' or '-');

    private static double? ParseNumber(string text) =>
        double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out double value) && double.IsFinite(value) ? value : null;

    private static double? ParseBytes(string text)
    {
        try
        {
            return SpecText.ParseBytes(text);
        }
        catch (SwarmException)
        {
            return null;
        }
    }
}
