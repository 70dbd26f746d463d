// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using Cronos;
using TimeZoneConverter;

namespace Swarm.Core;

/// <summary>The planned times of a cron expression in a time zone, and the rules for runs that overlap or are late. Immutable.</summary>
public sealed class CronRule
{
    /// <summary>The default deadline: 5 minutes.</summary>
    internal static readonly TimeSpan DefaultDeadline = TimeSpan.FromMinutes(5);

    private const int MaxExpressionLength = 500;

    private const string EverySecond = "@every_second";

    // A time is planned if one of the expressions has it.
    private readonly CronExpression[] _times;

    private CronRule(string expression, CronExpression[] times, TimeZoneInfo zone, string timeZoneName)
    {
        Expression = expression;
        _times = times;
        TimeZone = zone;
        TimeZoneName = timeZoneName;
    }

    /// <summary>Gets the cron expression.</summary>
    public string Expression { get; }

    /// <summary>Gets the time zone of the expression.</summary>
    public TimeZoneInfo TimeZone { get; }

    /// <summary>Gets the name of the time zone that the user wrote. This machine can have another id for the same zone.</summary>
    public string TimeZoneName { get; }

    /// <summary>Gets what happens if the previous run has not ended. Default: <see cref="CronOverlap.Skip"/>.</summary>
    public CronOverlap Overlap { get; private init; } = CronOverlap.Skip;

    /// <summary>Gets how much too late a run can start. Default: 5 minutes.</summary>
    public TimeSpan Deadline { get; private init; } = DefaultDeadline;

    /// <summary>Creates a rule with the default overlap and deadline.</summary>
    /// <param name="expression">The minute, hour, day of the month, month and day of the week, or a macro such as <c>@daily</c>.</param>
    /// <param name="timeZoneName">The name of the time zone, such as <c>Europe/Vienna</c> or <c>UTC</c>.</param>
    /// <param name="rule">The rule.</param>
    /// <param name="error">Why the expression or the time zone is not valid.</param>
    /// <param name="zone">The time zone to use instead of the one with this name.</param>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool TryCreate(
        string expression,
        string timeZoneName,
        [NotNullWhen(true)] out CronRule? rule,
        [NotNullWhen(false)] out string? error,
        TimeZoneInfo? zone = null
    )
    {
        ArgumentNullException.ThrowIfNull(expression);
        rule = null;
        if (TryParse(expression) is not { } times)
        {
            string problem =
                SplitFields(expression).Length == 6 ? "has six fields, but a cron expression has five" : "is not a cron expression";
            error = $"\"{expression}\" {problem}: use minute, hour, day, month and weekday, such as \"30 3 * * *\", or @daily";
            return false;
        }

        zone ??= FindZone(timeZoneName);
        if (zone is null)
        {
            string advice = OperatingSystem.IsLinux() ? ", and install the package tzdata" : "";
            error = $"the time zone \"{timeZoneName}\" is unknown on this machine: use a name such as Europe/Vienna{advice}";
            return false;
        }

        if (Array.TrueForAll(times, static t => t.GetNextOccurrence(DateTimeOffset.UnixEpoch, TimeZoneInfo.Utc) is null))
        {
            error = $"the cron expression \"{expression}\" has no matching day: change its day or its month";
            return false;
        }

        rule = new CronRule(expression, times, zone, timeZoneName);
        error = null;
        return true;
    }

    /// <summary>Formats an expression and a time zone: "30 3 * * * (Europe/Vienna)". The leader stores this form to notice a new rule.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string Format(string expression, string timeZoneName) => $"{expression} ({timeZoneName})";

    /// <summary>Gets the next planned time.</summary>
    /// <param name="after">The result is later than this time.</param>
    /// <returns>The time in UTC. Null if there is none.</returns>
    public DateTimeOffset? GetNext(DateTimeOffset after) =>
        _times.Min(times => times.GetNextOccurrence(after, TimeZone)?.ToUniversalTime());

    // Only the managers calculate times. So a client accepts each existing zone, even if its own machine has no rules for it.
    internal static TimeZoneInfo? FindSubstitute(string timeZoneName) =>
        FindZone(timeZoneName) is null && TZConvert.KnownIanaTimeZoneNames.Contains(timeZoneName) ? TimeZoneInfo.Utc : null;

    internal CronRule With(CronOverlap overlap, TimeSpan deadline) =>
        new(Expression, _times, TimeZone, TimeZoneName) { Overlap = overlap, Deadline = deadline };

    private static string[] SplitFields(string expression) => expression.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);

    private static CronExpression[]? TryParse(string expression)
    {
        // The parser calls itself for each value of a list. Without the limit, a long expression could end the program.
        if (string.IsNullOrWhiteSpace(expression) || expression.Length > MaxExpressionLength)
        {
            return null;
        }

        // The start of a task takes about as long as a second. Somebody who writes a sixth field usually means another schedule.
        if (expression.Contains(EverySecond, StringComparison.OrdinalIgnoreCase))
        {
            return null;
        }

        try
        {
            // The library needs both the day and the weekday. In a crontab, one of them is enough: see crontab(5).
            string[] parts = SplitFields(expression)
                is [var minute, var hour, [not ('*' or '?'), ..] day, var month, [not ('*' or '?'), ..] weekday]
                ? [$"{minute} {hour} {day} {month} *", $"{minute} {hour} * {month} {weekday}"]
                : [expression];
            return Array.ConvertAll(parts, static part => CronExpression.Parse(part, CronFormat.Standard));
        }
        catch (Exception)
        {
            // The parser has an own exception for each kind of error.
            return null;
        }
    }

    // Windows has its own names. .NET translates them only with ICU, which small images and applications with invariant globalization lack.
    // Both kinds of names must work on each manager, because each can become the leader.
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
