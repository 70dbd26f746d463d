// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using Cronos;
using Swarm.Core.Internal;
using TimeZoneConverter;

namespace Swarm.Core;

/// <summary>A cron schedule in a specific time zone, with policies for overlapping and late runs. Immutable.</summary>
public sealed class CronSchedule
{
    /// <summary>The default deadline: 5 minutes.</summary>
    internal static readonly TimeSpan DefaultDeadline = TimeSpan.FromMinutes(5);

    private const int MaxExpressionLength = 500;

    private const string EverySecond = "@every_second";
    private const string Every = "@every ";

    // Cronos searches until the year 9999. Starting here covers every calendar layout, and gives up quickly.
    private static readonly DateTime LastDecades = new(9960, 1, 1, 0, 0, 0, DateTimeKind.Utc);

    // The schedule is the union of these expressions.
    private readonly CronExpression[] _times;

    private CronSchedule(string expression, CronExpression[] times, TimeZoneInfo zone, string timeZoneName)
    {
        Expression = expression;
        _times = times;
        TimeZone = zone;
        TimeZoneName = timeZoneName;
    }

    /// <summary>Gets the cron expression.</summary>
    public string Expression { get; }

    /// <summary>Gets the time zone in which the expression is evaluated.</summary>
    public TimeZoneInfo TimeZone { get; }

    /// <summary>Gets the time zone name as the user specified it, which may differ from this machine's ID for the zone.</summary>
    public string TimeZoneName { get; }

    /// <summary>Gets what happens when the previous run is still in progress. The default is <see cref="CronOverlap.Skip"/>.</summary>
    public CronOverlap Overlap { get; private init; } = CronOverlap.Skip;

    /// <summary>Gets how late a run may start. The default is 5 minutes.</summary>
    public TimeSpan Deadline { get; private init; } = DefaultDeadline;

    private (DateTimeOffset Start, TimeSpan Length)? Interval { get; init; }

    private QuartzCron? Quartz { get; init; }

    /// <summary>Tries to create a schedule with the default overlap policy and deadline.</summary>
    /// <param name="expression">
    /// A five-field cron expression (minute, hour, day of month, month, day of week), or a macro such as <c>@daily</c>.
    /// </param>
    /// <param name="timeZoneName">The name of the time zone, such as <c>Europe/Vienna</c> or <c>UTC</c>.</param>
    /// <param name="error">The error message if the expression or time zone is invalid.</param>
    /// <param name="zone">An optional time zone to use instead of looking up the name.</param>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool TryCreate(
        string expression,
        string timeZoneName,
        [NotNullWhen(true)] out CronSchedule? rule,
        [NotNullWhen(false)] out string? error,
        TimeZoneInfo? zone = null
    )
    {
        ArgumentNullException.ThrowIfNull(expression);
        rule = null;

        // Seconds are not supported here because a task takes about a second to start, and a sixth field is usually a mistake.
        bool hasSixFields = SplitFields(expression).Length == 6;
        CronExpression[]? times = ToTimes(expression, CronDialect.Unix, out string detail);
        if (hasSixFields || expression.Contains(EverySecond, StringComparison.OrdinalIgnoreCase) || times is null)
        {
            string problem = hasSixFields ? "has six fields, but a cron expression has five" : $"is not a valid cron expression{detail}";
            error = $"\"{expression}\" {problem}: use minute, hour, day, month and weekday, such as \"30 3 * * *\", or @daily";
            return false;
        }

        if (times.Length == 0)
        {
            error = $"the cron expression \"{expression}\" never matches a date: change its day or month";
            return false;
        }

        return TryCreate(expression, times, timeZoneName, zone, out rule, out error);
    }

    /// <summary>Parses a cron expression or an interval such as <c>@every 90s</c>. An expression that never fires is valid.</summary>
    /// <param name="expression">The cron expression or the interval.</param>
    /// <param name="dialect">How to interpret a cron expression. Every dialect supports a leading seconds field.</param>
    /// <param name="timeZoneName">An IANA or Windows time zone, or <c>Local</c> for this machine's.</param>
    /// <param name="start">The time from which intervals are measured.</param>
    /// <param name="rule">The parsed schedule, with the default overlap policy and deadline.</param>
    /// <param name="error">The error message if the expression or time zone is invalid.</param>
    /// <param name="zone">An optional time zone to use instead of looking up the name.</param>
    /// <returns>Whether the expression and the time zone are valid. If so, <see cref="GetNext"/> previews the occurrences.</returns>
    /// <exception cref="ArgumentNullException">The expression or the time zone name is null.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The dialect is undefined.</exception>
    public static bool TryParse(
        string expression,
        CronDialect dialect,
        string timeZoneName,
        DateTimeOffset start,
        [NotNullWhen(true)] out CronSchedule? rule,
        [NotNullWhen(false)] out string? error,
        TimeZoneInfo? zone = null
    )
    {
        ArgumentNullException.ThrowIfNull(expression);
        ArgumentNullException.ThrowIfNull(timeZoneName);
        if (!Enum.IsDefined(dialect))
        {
            throw new ArgumentOutOfRangeException(nameof(dialect));
        }

        // .NET reports this ID when it cannot name the local zone, as with a mounted /etc/localtime.
        zone ??= timeZoneName == "Local" ? TimeZoneInfo.Local : null;
        rule = null;
        if (expression.StartsWith(Every, StringComparison.OrdinalIgnoreCase))
        {
            return TryCreateInterval(expression, timeZoneName, start, zone, out rule, out error);
        }

        if (dialect == CronDialect.Quartz)
        {
            return TryCreateQuartz(expression, timeZoneName, zone, out rule, out error);
        }

        if (SplitFields(expression).Length == 7)
        {
            error = $"\"{expression}\" has seven fields: remove the last one, which is the year, or use the Quartz dialect";
            return false;
        }

        if (dialect == CronDialect.Unix && SplitFields(expression) is [_, _, _, "?", _, var weekday] && char.IsAsciiDigit(weekday[0]))
        {
            error =
                $"\"{expression}\" has a number for the weekday, but Quartz and cron number weekdays differently: use a name, such as MON";
            return false;
        }

        if (ToTimes(expression, dialect, out string detail) is not { } times)
        {
            error =
                $"\"{expression}\" is not a valid cron expression{detail}: use minute, hour, day, month and weekday, such as "
                + "\"30 3 * * *\". An optional sixth field for seconds comes first. For an interval, use \"@every 90s\"";
            return false;
        }

        return TryCreate(expression, times, timeZoneName, zone, out rule, out error);
    }

    /// <summary>
    /// Formats a schedule as, for example, "30 3 * * * (Europe/Vienna)". The leader stores this string to detect schedule changes.
    /// </summary>
    internal static string Format(string expression, string timeZoneName) => $"{expression} ({timeZoneName})";

    /// <summary>Gets the next occurrence.</summary>
    /// <param name="after">The time to search from, exclusive.</param>
    /// <returns>The next occurrence in UTC, or null if there is none.</returns>
    public DateTimeOffset? GetNext(DateTimeOffset after)
    {
        if (Quartz is not null)
        {
            return Quartz.GetNext(after, TimeZone);
        }

        if (Interval is not var (start, length))
        {
            return _times.Min(times => times.GetNextOccurrence(after, TimeZone)?.ToUniversalTime());
        }

        // Keep the remainder non-negative in case the clock was set back to before the start.
        long sinceLast = (((after - start).Ticks % length.Ticks) + length.Ticks) % length.Ticks;
        return after.ToUniversalTime().AddTicks(length.Ticks - sinceLast);
    }

    // Only managers compute occurrences, so a client accepts any known IANA zone even if it has no local data for it.
    internal static TimeZoneInfo? FindSubstitute(string timeZoneName) =>
        FindZone(timeZoneName) is null && TZConvert.KnownIanaTimeZoneNames.Contains(timeZoneName) ? TimeZoneInfo.Utc : null;

    /// <summary>Returns a copy with a different <see cref="Overlap"/> and <see cref="Deadline"/>.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The policy is undefined, or the deadline is not between 0 and 36,500 days.</exception>
    public CronSchedule With(CronOverlap overlap, TimeSpan deadline)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(deadline, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(deadline, TimeSpan.FromDays(36_500));
        return new(Expression, _times, TimeZone, TimeZoneName)
        {
            Overlap = Enum.IsDefined(overlap) ? overlap : throw new ArgumentOutOfRangeException(nameof(overlap)),
            Deadline = deadline,
            Interval = Interval,
            Quartz = Quartz,
        };
    }

    private static bool TryCreate(
        string expression,
        CronExpression[] times,
        string timeZoneName,
        TimeZoneInfo? zone,
        [NotNullWhen(true)] out CronSchedule? rule,
        [NotNullWhen(false)] out string? error
    )
    {
        rule = null;
        zone ??= FindZone(timeZoneName);
        if (zone is null)
        {
            string advice = OperatingSystem.IsLinux() ? ", and install the tzdata package" : "";
            error = $"the time zone \"{timeZoneName}\" is unknown on this machine: use a name such as Europe/Vienna{advice}";
            return false;
        }

        rule = new CronSchedule(expression, times, zone, timeZoneName);
        error = null;
        return true;
    }

    private static bool TryCreateQuartz(
        string expression,
        string timeZoneName,
        TimeZoneInfo? zone,
        [NotNullWhen(true)] out CronSchedule? rule,
        [NotNullWhen(false)] out string? error
    )
    {
        rule = null;
        if (!TryCreate(expression, [], timeZoneName, zone, out CronSchedule? empty, out error))
        {
            return false;
        }

        try
        {
            var quartz = new QuartzCron(SplitFields(expression.ToUpperInvariant()));
            rule = new CronSchedule(expression, [], empty.TimeZone, timeZoneName) { Quartz = quartz };
            return true;
        }
        catch (FormatException e)
        {
            error = $"\"{expression}\" is not a supported Quartz cron expression: {e.Message}";
            return false;
        }
    }

    private static bool TryCreateInterval(
        string expression,
        string timeZoneName,
        DateTimeOffset start,
        TimeZoneInfo? zone,
        [NotNullWhen(true)] out CronSchedule? rule,
        [NotNullWhen(false)] out string? error
    )
    {
        rule = null;
        if (
            !GoDuration.TryParse(expression[Every.Length..].Trim(), out TimeSpan length)
            || length <= TimeSpan.Zero
            || length > TimeSpan.FromDays(366)
            || length.Ticks % TimeSpan.TicksPerSecond != 0
        )
        {
            error =
                $"\"{expression}\" is not a valid interval: use whole seconds up to 366 days, such as \"@every 90s\", \"@every 1h30m\" or "
                + "\"@every 48h\"";
            return false;
        }

        if (!TryCreate(expression, [], timeZoneName, zone, out CronSchedule? empty, out error))
        {
            return false;
        }

        DateTimeOffset wholeSecond = DateTimeOffset.FromUnixTimeSeconds(start.ToUnixTimeSeconds());
        rule = new CronSchedule(expression, [], empty.TimeZone, timeZoneName) { Interval = (wholeSecond, length) };
        return true;
    }

    private static string[] SplitFields(string expression) => expression.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);

    // Returns null if the expression is invalid, and an empty array if it never fires.
    private static CronExpression[]? ToTimes(string expression, CronDialect dialect, out string detail)
    {
        detail = "";

        // The parser recurses once per list item, so an overly long expression could overflow the stack.
        if (string.IsNullOrWhiteSpace(expression) || expression.Length > MaxExpressionLength)
        {
            return null;
        }

        try
        {
            // Cronos requires both day fields to match, whereas crontab(5) accepts either, so split the expression in two.
            string[] fields = SplitFields(expression);
            string[] parts =
                dialect == CronDialect.Unix
                && fields is [.. var time, var day, var month, var weekday]
                && day[0] is not ('*' or '?')
                && weekday[0] is not ('*' or '?')
                    ? [$"{string.Join(' ', time)} {day} {month} *", $"{string.Join(' ', time)} * {month} {weekday}"]
                    : [expression];
            CronFormat format = fields.Length == 6 ? CronFormat.IncludeSeconds : CronFormat.Standard;
            CronExpression[] parsed = Array.ConvertAll(parts, part => CronExpression.Parse(part, format));
            return Array.FindAll(parsed, static times => times.GetNextOccurrence(LastDecades) is not null);
        }
        catch (CronFormatException e) when (SplitFields(expression).Length is 5 or 6)
        {
            // The message names the field and its range.
            detail = $" ({e.Message.TrimEnd('.')})";
            return null;
        }
        catch (Exception)
        {
            // The parser throws different exception types depending on the error.
            return null;
        }
    }

    // Any manager can become the leader, so both IANA and Windows names must work everywhere. .NET converts between them only with ICU,
    // which is unavailable in minimal images and in invariant globalization mode.
    private static TimeZoneInfo? FindZone(string name)
    {
        if (name == "UTC")
        {
            return TimeZoneInfo.Utc;
        }

        if (TimeZoneInfo.TryFindSystemTimeZoneById(name, out TimeZoneInfo? zone))
        {
            return zone;
        }

        bool isKnown = TZConvert.TryIanaToWindows(name, out string? other) || TZConvert.TryWindowsToIana(name, out other);
        return isKnown && TimeZoneInfo.TryFindSystemTimeZoneById(other!, out zone) ? zone : null;
    }
}
