// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf.WellKnownTypes;

namespace Swarm.Core.Internal;

/// <summary>Converts between .NET times and the times in messages.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class Timestamps
{
    /// <summary>Converts the time in a message. Never throws, because a received message can contain an invalid time.</summary>
    /// <param name="timestamp">The value of a message field. Null if it is not set.</param>
    /// <returns>The time. Null if it is not set or invalid.</returns>
    public static DateTimeOffset? ToTime(this Timestamp? timestamp) =>
        timestamp is { Seconds: >= -62_135_596_800 and <= 253_402_300_799, Nanos: >= 0 and <= 999_999_999 }
            ? timestamp.ToDateTimeOffset()
            : null;

    /// <summary>Converts the duration in a message. Returns a default if the duration is not set or invalid.</summary>
    /// <param name="duration">The value of a message field. Null if it is not set.</param>
    /// <param name="otherwise">The default.</param>
    /// <returns>The duration.</returns>
    public static TimeSpan OrDefault(this Duration? duration, TimeSpan otherwise) =>
        duration is { Seconds: >= -315_576_000_000 and <= 315_576_000_000, Nanos: > -1_000_000_000 and < 1_000_000_000 }
        && (duration.Seconds == 0 || duration.Nanos == 0 || duration.Seconds < 0 == duration.Nanos < 0)
            ? duration.ToTimeSpan()
            : otherwise;
}
