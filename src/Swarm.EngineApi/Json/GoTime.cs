// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Google.Protobuf.WellKnownTypes;

namespace Swarm.EngineApi.Json;

/// <summary>Converts times and durations into the forms of the Engine API.</summary>
internal static class GoTime
{
    private const long NanosecondsPerSecond = 1_000_000_000;

    /// <summary>Formats a time as in <c>2026-01-31T12:30:00.5Z</c>, with all digits that are not zeros at the end.</summary>
    /// <param name="time">The time. Null becomes Go's zero value, the start of the year 1.</param>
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

    /// <summary>Formats the time of a stored object. Docker shows a missing time as the start of the year 1970.</summary>
    /// <param name="time">The time, or null.</param>
    public static string FormatStored(Timestamp? time) => Format(time ?? new Timestamp());

    /// <summary>Converts a duration into nanoseconds.</summary>
    public static long ToNanoseconds(Duration duration) => (duration.Seconds * NanosecondsPerSecond) + duration.Nanos;

    /// <summary>Converts nanoseconds into a duration.</summary>
    public static Duration FromNanoseconds(long nanoseconds) =>
        new() { Seconds = nanoseconds / NanosecondsPerSecond, Nanos = (int)(nanoseconds % NanosecondsPerSecond) };
}
