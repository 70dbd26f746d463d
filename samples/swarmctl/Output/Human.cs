// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Google.Protobuf.WellKnownTypes;

namespace Swarm.Samples.Swarmctl;

/// <summary>Formats times and sizes in human-readable form.</summary>
internal static class Human
{
    private static readonly string[] _sizes = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];

    /// <summary>Formats a relative time, such as "30 seconds ago" or "About an hour ago".</summary>
    /// <param name="when">The time of the event, or null if unknown.</param>
    /// <returns>The formatted time, or an empty string if it is unknown.</returns>
    public static string Ago(Timestamp? when, DateTimeOffset now) =>
        when is null ? "" : FormatDuration(now - when.ToDateTimeOffset()) + " ago";

    /// <summary>Formats an approximate duration using a single unit.</summary>
    /// <param name="span">The duration.</param>
    /// <returns>The formatted duration, such as "5 minutes".</returns>
    public static string FormatDuration(TimeSpan span)
    {
        long seconds = (long)span.TotalSeconds;
        long minutes = (long)span.TotalMinutes;
        long hours = (long)Math.Round(span.TotalHours, MidpointRounding.AwayFromZero);
        return (seconds, minutes, hours) switch
        {
            (< 1, _, _) => "Less than a second",
            (< 60, _, _) => Count(seconds, "second"),
            (_, 1, _) => "About a minute",
            (_, < 60, _) => Count(minutes, "minute"),
            (_, _, 1) => "About an hour",
            (_, _, < 48) => Count(hours, "hour"),
            (_, _, < 24 * 7 * 2) => Count(hours / 24, "day"),
            (_, _, < 24 * 30 * 2) => Count(hours / 24 / 7, "week"),
            (_, _, < 24 * 365 * 2) => Count(hours / 24 / 30, "month"),
            _ => Count(hours / 24 / 365, "year"),
        };
    }

    /// <summary>Formats a size in binary units, such as "24 GiB" or "1.5 MiB".</summary>
    /// <param name="bytes">The number of bytes.</param>
    /// <returns>The formatted size.</returns>
    public static string Bytes(long bytes)
    {
        double value = bytes;
        int unit = 0;
        while (value >= 1024 && unit < _sizes.Length - 1)
        {
            value /= 1024;
            unit++;
        }

        value = Math.Floor((value * 10) + 0.5) / 10;
        string format = unit > 0 && value < 10 ? "0.0" : "0";
        return value.ToString(format, CultureInfo.InvariantCulture) + " " + _sizes[unit];
    }

    /// <summary>Formats a number of CPUs.</summary>
    /// <param name="nanoCpus">The amount, in billionths of a CPU.</param>
    /// <returns>The CPU count, such as "2" or "0.5".</returns>
    public static string Cpus(long nanoCpus) => (nanoCpus / 1_000_000_000m).ToString("0.#########", CultureInfo.InvariantCulture);

    /// <summary>Formats an RFC 3339 timestamp, trimming trailing zeros from the fractional seconds.</summary>
    /// <param name="when">The time, or null if unknown.</param>
    /// <returns>The formatted time, or an empty string if it is unknown.</returns>
    public static string FormatTime(Timestamp? when)
    {
        if (when is null)
        {
            return "";
        }

        string seconds = DateTimeOffset.FromUnixTimeSeconds(when.Seconds).ToString("yyyy-MM-dd'T'HH:mm:ss", CultureInfo.InvariantCulture);
        string nanos = when.Nanos.ToString("000000000", CultureInfo.InvariantCulture).TrimEnd('0');
        return nanos.Length == 0 ? seconds + "Z" : $"{seconds}.{nanos}Z";
    }

    /// <summary>Formats a number with a noun, such as "1 node" or "3 nodes".</summary>
    public static string Count(long number, string one, string? many = null) =>
        $"{number.ToString(CultureInfo.InvariantCulture)} {(number == 1 ? one : many ?? one + "s")}";
}
