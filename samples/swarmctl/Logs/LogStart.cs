// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The value of <c>--since</c>, and of the filter <c>until</c>: a time, or an age. Immutable.</summary>
/// <param name="Time">The time. Null for an age.</param>
/// <param name="Age">The time before now. Ignored if <paramref name="Time"/> is set.</param>
internal sealed record LogStart(DateTimeOffset? Time, TimeSpan Age)
{
    private const string Form = "use a duration such as 10m, or a time such as 2026-01-31T12:00:00Z";

    /// <summary>Parses the value, with the forms that <c>docker service logs</c> accepts.</summary>
    /// <param name="text">A duration, a time in RFC 3339, a date, or seconds since 1970. A time without a time zone is local.</param>
    /// <exception cref="Swarm.Core.SwarmException">The text has another form.</exception>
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
        Cli.Require(isTime, Form);
        return new LogStart(time, TimeSpan.Zero);
    }

    /// <summary>Gets the time. For <c>--since</c>, this is the time of the oldest line to print.</summary>
    public DateTimeOffset Get(DateTimeOffset now) => Time ?? now - Age;
}
