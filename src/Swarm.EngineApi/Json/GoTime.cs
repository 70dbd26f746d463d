// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Google.Protobuf.WellKnownTypes;

namespace Swarm.EngineApi.Json;

/// <summary>Converts timestamps and durations to and from Engine API formats.</summary>
internal static class GoTime
{
    private const long NanosecondsPerSecond = 1_000_000_000;

    /// <summary>Formats a timestamp with trailing zeros trimmed, as in <c>2026-01-31T12:30:00.5Z</c>.</summary>
    /// <param name="time">The timestamp, or null for Go's zero time (January 1 of year 1).</param>
    public static string Format(Timestamp? time)
    {
        if (time is null)
        {
            return "0001-01-01T00:00:00Z";
        }

        string seconds = DateTimeOffset.FromUnixTimeSeconds(time.Seconds).ToString("yyyy-MM-dd'T'HH:mm:ss", CultureInfo.InvariantCulture);
        string fraction = time.Nanos == 0 ? "" : "." + time.Nanos.ToString("D9", CultureInfo.InvariantCulture).TrimEnd('0');
        return $"{seconds}{fraction}Z";
    }

    /// <summary>Formats a stored object's timestamp. As in Docker, a missing value is shown as the Unix epoch.</summary>
    /// <param name="time">The time, or null.</param>
    public static string FormatStored(Timestamp? time) => Format(time ?? new Timestamp());

    /// <summary>Converts a duration into nanoseconds.</summary>
    public static long ToNanoseconds(Duration duration) => (duration.Seconds * NanosecondsPerSecond) + duration.Nanos;

    /// <summary>Converts nanoseconds into a duration.</summary>
    public static Duration FromNanoseconds(long nanoseconds) =>
        new() { Seconds = nanoseconds / NanosecondsPerSecond, Nanos = (int)(nanoseconds % NanosecondsPerSecond) };
}
