// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>
/// Parses numbers and durations. Errors describe only the expected format; <see cref="Flag"/> adds the flag name and value.
/// </summary>
internal static class Parse
{
    /// <summary>Parses a non-negative integer.</summary>
    /// <exception cref="SwarmException">The text is not a number.</exception>
    public static ulong Number(string text)
    {
        bool ok = ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong number);
        Cli.Require(ok, "use a number such as 3");
        return number;
    }

    /// <summary>Parses a duration, which may be given in days.</summary>
    /// <param name="text">The text, for example <c>30d</c> or <c>12h</c>.</param>
    /// <returns>The duration.</returns>
    /// <exception cref="SwarmException">The text is not a duration.</exception>
    public static TimeSpan Validity(string text)
    {
        if (text.EndsWith('d') && ushort.TryParse(text.AsSpan(..^1), NumberStyles.None, CultureInfo.InvariantCulture, out ushort days))
        {
            return TimeSpan.FromDays(days);
        }

        Cli.Require(GoDuration.TryParse(text, out TimeSpan duration), "use a duration such as 30d or 12h");
        return duration;
    }

    /// <summary>Parses an integer within a range.</summary>
    /// <param name="min">The smallest valid number.</param>
    /// <param name="max">The largest valid number.</param>
    /// <exception cref="SwarmException">The text is not a number in this range.</exception>
    public static long Number(string text, long min, long max)
    {
        bool ok = long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number);
        string range = max == long.MaxValue ? "" : string.Create(CultureInfo.InvariantCulture, $" to {max}");
        Cli.Require(ok && number >= min && number <= max, string.Create(CultureInfo.InvariantCulture, $"use a number from {min}{range}"));
        return number;
    }
}
