// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using System.Text;
using Google.Protobuf.WellKnownTypes;

namespace Swarm.Core;

/// <summary>
/// Parses and formats durations in Go's syntax, such as <c>300ms</c>, <c>1.5h</c> or <c>2160h0m0s</c>, with a precision of 100 ns.
/// Thread-safe.
/// </summary>
public static class GoDuration
{
    private static readonly (string Name, decimal Ticks)[] _units =
    [
        ("ns", 0.01m),
        ("us", 10m),
        ("µs", 10m),
        ("μs", 10m),
        ("ms", TimeSpan.TicksPerMillisecond),
        ("s", TimeSpan.TicksPerSecond),
        ("m", TimeSpan.TicksPerMinute),
        ("h", TimeSpan.TicksPerHour),
    ];

    /// <summary>Parses a duration.</summary>
    /// <param name="text">An optional sign followed by numbers with units, such as "1h30m" or "-1.5s". "0" needs no unit.</param>
    /// <returns>The duration.</returns>
    /// <exception cref="SwarmException">InvalidArgument: the value is not a valid duration.</exception>
    public static TimeSpan Parse(string text)
    {
        TextRules.Duration.Require(TryParse(text, out TimeSpan duration));
        return duration;
    }

    /// <summary>Tries to parse a duration.</summary>
    /// <param name="text">An optional sign followed by numbers with units, such as "1h30m" or "-1.5s". "0" needs no unit.</param>
    /// <returns>True if the value is a valid duration.</returns>
    public static bool TryParse(string text, out TimeSpan duration)
    {
        duration = TimeSpan.Zero;
        ReadOnlySpan<char> rest = text.AsSpan();
        bool negative = rest.StartsWith("-");
        rest = negative || rest.StartsWith("+") ? rest[1..] : rest;
        if (rest is "0")
        {
            return true;
        }

        decimal ticks = 0;
        if (rest.IsEmpty)
        {
            return false;
        }

        while (!rest.IsEmpty)
        {
            if (!TryTakePart(ref rest, out decimal part) || ticks + part > long.MaxValue)
            {
                return false;
            }

            ticks += part;
        }

        duration = TimeSpan.FromTicks((long)(negative ? -ticks : ticks));
        return true;
    }

    /// <summary>Formats a duration for a message, without trailing units that are zero.</summary>
    /// <returns>A string such as <c>1h</c> or <c>1h30m</c>.</returns>
    public static string Describe(TimeSpan duration)
    {
        string text = Format(duration);
        text = text.EndsWith("m0s", StringComparison.Ordinal) ? text[..^2] : text;
        return text.EndsWith("h0m", StringComparison.Ordinal) ? text[..^2] : text;
    }

    /// <summary>Formats a duration with its largest unit and all smaller units down to seconds.</summary>
    /// <returns>A string such as <c>2160h0m0s</c>.</returns>
    public static string Format(TimeSpan duration)
    {
        if (duration == TimeSpan.Zero)
        {
            return "0s";
        }

        decimal ticks = Math.Abs((decimal)duration.Ticks);
        string sign = duration < TimeSpan.Zero ? "-" : "";
        if (ticks < TimeSpan.TicksPerSecond)
        {
            (string unit, decimal size) = ticks switch
            {
                < 10 => ("ns", 0.01m),
                < TimeSpan.TicksPerMillisecond => ("µs", 10m),
                _ => ("ms", TimeSpan.TicksPerMillisecond),
            };
            return sign + Number(ticks / size) + unit;
        }

        var result = new StringBuilder(sign);
        decimal hours = Math.Floor(ticks / TimeSpan.TicksPerHour);
        decimal minutes = Math.Floor(ticks % TimeSpan.TicksPerHour / TimeSpan.TicksPerMinute);
        decimal seconds = ticks % TimeSpan.TicksPerMinute / TimeSpan.TicksPerSecond;
        if (hours > 0)
        {
            result.Append(Number(hours)).Append('h');
        }

        if (hours > 0 || minutes > 0)
        {
            result.Append(Number(minutes)).Append('m');
        }

        return result.Append(Number(seconds)).Append('s').ToString();
    }

    /// <summary>Converts a duration to its protobuf form, preserving null.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static Duration? ToMessage(TimeSpan? time) => time is { } value ? Duration.FromTimeSpan(value) : null;

    private static string Number(decimal value) => value.ToString("0.#########", CultureInfo.InvariantCulture);

    private static bool TryTakePart(ref ReadOnlySpan<char> rest, out decimal ticks)
    {
        ticks = 0;
        int end = rest.IndexOfAnyExcept("0123456789.");
        if (end <= 0 || !decimal.TryParse(rest[..end], NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out decimal number))
        {
            return false;
        }

        rest = rest[end..];
        int next = rest.IndexOfAny("0123456789.");
        ReadOnlySpan<char> unit = next < 0 ? rest : rest[..next];
        foreach ((string name, decimal size) in _units)
        {
            if (unit.SequenceEqual(name) && number <= long.MaxValue / size)
            {
                ticks = number * size;
                rest = rest[unit.Length..];
                return true;
            }
        }

        return false;
    }
}
