// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>The value that each task of a service should have on average.</summary>
/// <param name="Source">"cpu", "memory", "connections", or "metric=" and a name.</param>
/// <param name="Value">The target: percent, bytes, connections, or the unit of the metric. Greater than 0.</param>
/// <param name="IsPercent">Whether the value is a share of the reservation, else of the limit, else of one core.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ScalingTarget(string Source, double Value, bool IsPercent)
{
    /// <summary>The name of the target for CPU time.</summary>
    public const string Cpu = "cpu";

    /// <summary>The name of the target for memory.</summary>
    public const string Memory = "memory";

    /// <summary>The name of the target for open connections.</summary>
    public const string Connections = "connections";

    /// <summary>The start of a target that names a metric.</summary>
    public const string MetricPrefix = "metric=";

    /// <summary>Gets the name of the metric. Null for the other sources.</summary>
    public string? Metric => Source.StartsWith(MetricPrefix, StringComparison.Ordinal) ? Source[MetricPrefix.Length..] : null;

    /// <summary>Parses a target such as "cpu=70%".</summary>
    /// <exception cref="SwarmException">InvalidArgument: the text is not a valid target.</exception>
    internal static ScalingTarget Parse(string text)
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
            (_, false) when isMetric && end > 0 && IsMetric(source[MetricPrefix.Length..]) => ParseNumber(number),
            _ => null,
        };
        LabelValues.Require(
            value is not null,
            $"cannot scale on \"{text}\": use cpu=70%, memory=80%, memory=512m, connections=100 or metric=NAME:50"
        );
        LabelValues.Require(value > 0, $"the target of \"{text}\" is 0: use the value above 0 that each task should have");
        return new ScalingTarget(source, value.GetValueOrDefault(), isPercent);
    }

    // A name, or a name with labels: jobs{queue="mail",host="a"}
    private static bool IsMetric(string text) =>
        text.Split('{') is [var name, [.. var labels, '}']]
            ? IsName(name)
                && labels.Length <= 500
                && labels.Split(',').All(static l => l.Split('"') is [[.. var key, '='], [_, ..], ""] && IsName(key))
            : IsName(text);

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
            return SpecText.ParseBytes(text);
        }
        catch (SwarmException)
        {
            return null;
        }
    }
}
