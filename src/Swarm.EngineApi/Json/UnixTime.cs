// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Google.Protobuf.WellKnownTypes;
using Swarm.Core;
using Swarm.EngineApi.Http;

namespace Swarm.EngineApi.Json;

/// <summary>Converts between query timestamps (fractional Unix seconds) and the Unix nanoseconds used internally.</summary>
internal static class UnixTime
{
    private const int FractionDigits = 9;
    private const long NanosecondsPerSecond = 1_000_000_000;
    private const long NanosecondsPerTick = 100;

    /// <summary>Parses a timestamp.</summary>
    /// <param name="text">The query parameter value.</param>
    /// <param name="what">The prefix for the error message.</param>
    /// <returns>The time in Unix nanoseconds, or null if the string is empty.</returns>
    /// <exception cref="EngineApiException">The string is not a valid timestamp.</exception>
    public static long? Parse(string text, string what = "")
    {
        if (text.Length == 0)
        {
            return null;
        }

        string[] parts = text.Split('.', 2);
        long seconds = ParseNumber(parts[0], what);
        string fraction = parts.Length == 1 ? "0" : parts[1];
        long nanoseconds = ParseNumber(fraction, what);
        for (int digits = fraction.Length; digits < FractionDigits; digits++)
        {
            nanoseconds *= 10;
        }

        for (int digits = fraction.Length; digits > FractionDigits; digits--)
        {
            nanoseconds /= 10;
        }

        try
        {
            return checked((seconds * NanosecondsPerSecond) + nanoseconds);
        }
        catch (OverflowException)
        {
            return seconds < 0 ? long.MinValue : long.MaxValue;
        }
    }

    /// <summary>Parses the <c>until</c> filter: a duration such as 24h, a date or a Unix timestamp.</summary>
    /// <exception cref="EngineApiException">The string is not in a supported format.</exception>
    public static DateTimeOffset ParseUntil(string text, TimeProvider time)
    {
        if (GoDuration.TryParse(text, out TimeSpan age))
        {
            return time.GetUtcNow() - age;
        }

        if (
            text.Contains('-', StringComparison.Ordinal)
            && DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeLocal, out DateTimeOffset date)
        )
        {
            return date;
        }

        return ToTimestamp(Parse(text) ?? 0).ToDateTimeOffset();
    }

    /// <summary>Formats a timestamp for a Docker Engine query string.</summary>
    public static string Format(long time) =>
        string.Create(CultureInfo.InvariantCulture, $"{time / NanosecondsPerSecond}.{time % NanosecondsPerSecond:D9}");

    public static long GetNow(TimeProvider time) => (time.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks * NanosecondsPerTick;

    /// <summary>Converts a stored timestamp to Unix nanoseconds, or 0 if it is null.</summary>
    public static long FromTimestamp(Timestamp? time) => time is null ? 0 : (time.Seconds * NanosecondsPerSecond) + time.Nanos;

    /// <summary>Converts Unix nanoseconds to a control API timestamp.</summary>
    public static Timestamp ToTimestamp(long time)
    {
        Duration sinceEpoch = GoTime.FromNanoseconds(time);
        return new Timestamp { Seconds = sinceEpoch.Seconds, Nanos = Math.Max(sinceEpoch.Nanos, 0) };
    }

    // Docker returns status 500 for this error.
    private static long ParseNumber(string text, string what) =>
        long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number)
            ? number
            : throw EngineApiException.ServerError($"{what}strconv.ParseInt: parsing \"{text}\": invalid syntax");
}
