// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>An immutable absolute or relative time, used by <c>--since</c> and the <c>until</c> filter.</summary>
/// <param name="Time">The absolute time, or null if the value is relative.</param>
/// <param name="Age">How far back from the current time. Ignored if <paramref name="Time"/> is set.</param>
internal sealed record LogStart(DateTimeOffset? Time, TimeSpan Age)
{
    private const string FormatHint = "use a duration such as 10m, or a timestamp such as 2026-01-31T12:00:00Z";

    /// <summary>Parses a value in the formats that <c>docker service logs</c> accepts.</summary>
    /// <param name="text">
    /// A duration, RFC 3339 timestamp, date or Unix time in seconds. Times without a time zone are treated as local.
    /// </param>
    /// <exception cref="Swarm.Core.SwarmException">The format is invalid.</exception>
    public static LogStart Parse(string text)
    {
        if (GoDuration.TryParse(text, out TimeSpan age) && age > TimeSpan.Zero)
        {
            return new LogStart(null, age);
        }

        if (uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out uint seconds) && text.Length >= 9)
        {
            return new LogStart(DateTimeOffset.FromUnixTimeSeconds(seconds), TimeSpan.Zero);
        }

        DateTimeOffset time = default;
        bool isTime =
            text.Length >= 10
            && text[4] == '-'
            && DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeLocal, out time);
        Cli.Require(isTime, FormatHint);
        return new LogStart(time, TimeSpan.Zero);
    }

    /// <summary>Resolves the value to an absolute time. For <c>--since</c>, lines before this time are omitted.</summary>
    public DateTimeOffset Get(DateTimeOffset now) => Time ?? now - Age;
}
