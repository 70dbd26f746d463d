// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>An autoscaling target: the desired average value per task.</summary>
/// <param name="Source">"cpu", "memory", "connections" or "metric=NAME".</param>
/// <param name="Value">A positive value, in percent, bytes, connections or the metric's unit.</param>
/// <param name="IsPercent">Whether the value is a percentage of the reservation, falling back to the limit and then to one core.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ScalingTarget(string Source, double Value, bool IsPercent)
{
    /// <summary>The source name for CPU usage.</summary>
    public const string Cpu = "cpu";

    /// <summary>The source name for memory usage.</summary>
    public const string Memory = "memory";

    /// <summary>The source name for open connections.</summary>
    public const string Connections = "connections";

    /// <summary>The source prefix for a custom metric.</summary>
    public const string MetricPrefix = "metric=";

    /// <summary>Gets the metric name, or null for other sources.</summary>
    public string? Metric => Source.StartsWith(MetricPrefix, StringComparison.Ordinal) ? Source[MetricPrefix.Length..] : null;

    /// <summary>Parses a target such as "cpu=70%".</summary>
    /// <exception cref="SwarmException">InvalidArgument: the target is invalid.</exception>
    internal static ScalingTarget Parse(string text)
    {
        // Prometheus metric names can contain colons, so split at the last one.
        bool isMetric = text.StartsWith(MetricPrefix, StringComparison.Ordinal);
        int end = isMetric ? text.LastIndexOf(':') : text.IndexOf('=', StringComparison.Ordinal);
        (string source, string number) = end < 0 ? ("", "") : (text[..end], text[(end + 1)..]);
        bool isPercent = number.EndsWith('%');
        double? value = (source, isPercent) switch
        {
            (Cpu or Memory, true) => ParseNumber(number[..^1]),
            (Memory, false) => ParseBytes(number),
            (Connections, false) => ParseNumber(number),
            (_, false) when isMetric && end > 0 && IsMetric(source[MetricPrefix.Length..]) => ParseNumber(number),
            _ => null,
        };
        SwarmException.Require(
            value is not null,
            $"cannot scale on \"{text}\": use cpu=70%, memory=80%, memory=512m, connections=100 or metric=NAME:50"
        );
        SwarmException.Require(value > 0, $"the target of \"{text}\" is 0: use a per-task target greater than 0");
        return new ScalingTarget(source, value.GetValueOrDefault(), isPercent);
    }

    // A name, or a name with labels: jobs{queue="mail",host="a"}
    private static bool IsMetric(string text)
    {
        string[] parts = text.Split('{');
        if (parts.Length != 2 || !parts[1].EndsWith('}'))
        {
            return IsName(text);
        }

        string labels = parts[1][..^1];
        return IsName(parts[0]) && labels.Length <= 500 && labels.Split(',').All(IsMetricLabel);
    }

    // Matches key="value".
    private static bool IsMetricLabel(string text) =>
        text.Split('"') is [var key, var value, ""] && key.EndsWith('=') && IsName(key[..^1]) && value.Length > 0;

    private static bool IsName(string name) =>
        name.Length is > 0 and <= 200 && name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '_' or ':' or '.' or '-');

    private static double? ParseNumber(string text) =>
        double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out double value) && double.IsFinite(value)
            ? value
            : null;

    private static double? ParseBytes(string text)
    {
        try
        {
            return SpecParser.ParseBytes(text);
        }
        catch (SwarmException)
        {
            return null;
        }
    }
}
