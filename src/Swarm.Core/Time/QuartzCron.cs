// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Cronos;

namespace Swarm.Core;

/// <summary>Translates a Quartz.NET 3 expression for Cronos, and applies Quartz's years and daylight saving rules. Immutable.</summary>
internal sealed class QuartzCron
{
    private const int ShortestMonth = 28;

    private static readonly Field Second = new("second", 0, 59);
    private static readonly Field Minute = new("minute", 0, 59);
    private static readonly Field Hour = new("hour", 0, 23);
    private static readonly Field Day = new("day", 1, 31);
    private static readonly Field Month = new("month", 1, 12, "JAN FEB MAR APR MAY JUN JUL AUG SEP OCT NOV DEC".Split(' '));
    private static readonly Field Weekday = new("weekday", 1, 7, "SUN MON TUE WED THU FRI SAT".Split(' '));
    private static readonly Field Year = new("year", 1970, 2199);
    private static readonly Field DayOffset = new("offset after L", 0, 30);
    private static readonly Field Week = new("week after #", 1, 5);

    private readonly CronExpression _wallClock;

    // Null matches every year.
    private readonly SortedSet<int>? _years;

    /// <exception cref="FormatException">The expression is invalid, or Quartz gives it no reliable meaning.</exception>
    public QuartzCron(string[] fields)
    {
        Require(fields.Length is 6 or 7, "use second, minute, hour, day, month, weekday and an optional year, such as \"0 30 3 * * ?\"");
        Require((fields[3] == "?") != (fields[5] == "?"), "use ? for either the day or the weekday");
        string time = $"{Translate(fields[0], Second)} {Translate(fields[1], Minute)} {Translate(fields[2], Hour)}";
        string date = $"{TranslateDay(fields[3])} {Translate(fields[4], Month)} {TranslateWeekday(fields[5])}";
        _wallClock = CronExpression.Parse($"{time} {date}", CronFormat.IncludeSeconds);
        _years = fields.Length == 7 && fields[6] != "*" ? Expand(fields[6], Year) : null;
    }

    public DateTimeOffset? GetNext(DateTimeOffset after, TimeZoneInfo zone)
    {
        DateTime start = TimeZoneInfo.ConvertTime(DateTimeOffset.FromUnixTimeSeconds(after.ToUnixTimeSeconds() + 1), zone).DateTime;
        while (FindWallClockTime(start) is { } local)
        {
            // A repeated time fires on its first pass only. A skipped time keeps the standard offset, so 02:30 fires at 03:30.
            TimeSpan offset = zone.IsAmbiguousTime(local) ? zone.GetAmbiguousTimeOffsets(local).Max() : zone.GetUtcOffset(local);
            var next = new DateTimeOffset(local, offset);
            if (next > after)
            {
                return next.ToUniversalTime();
            }

            start = local.AddSeconds(1);
        }

        return null;
    }

    private static string Translate(string text, Field field) => string.Join(',', Expand(text, field));

    private static string TranslateDay(string text)
    {
        const string ShortMonths = "W needs a day that exists in every month. Use LW for the last weekday";
        switch (text)
        {
            case "?" or "L" or "LW":
                return text;
            case ['L', '-', .., 'W']:
                Require(Read(text[2..^1], DayOffset) < ShortestMonth, ShortMonths);
                return text;
            case ['L', '-', ..]:
                return $"L-{Read(text[2..], DayOffset)}";
            case [.., 'W']:
                Require(Read(text[..^1], Day) <= ShortestMonth, ShortMonths);
                return text;
            default:
                return Translate(text, Day);
        }
    }

    // Quartz counts from Sunday = 1, and Cronos from Sunday = 0.
    private static string TranslateWeekday(string text) =>
        text switch
        {
            "?" => text,
            "L" => "SAT",
            [.., 'L'] => $"{Read(text[..^1], Weekday) - 1}L",
            [.., '#', _] => $"{Read(text[..^2], Weekday) - 1}#{Read(text[^1..], Week)}",
            _ => string.Join(',', Expand(text, Weekday).Select(static day => day - 1)),
        };

    private static SortedSet<int> Expand(string list, Field field)
    {
        SortedSet<int> values = [];
        int size = field.Max - field.Min + 1;
        foreach (string item in list.Split(','))
        {
            // Quartz ignores the step in JAN/2, and counts MON/2 in weeks from whenever it is asked.
            bool isMixed = item.Any(char.IsAsciiLetter) && item.Any(char.IsAsciiDigit);
            Require(!isMixed, $"the {field.Name} \"{item}\" mixes letters with a number or step. List the values instead");
            string[] parts = item.Split('/', 2);
            bool hasStep = parts.Length == 2;
            int step = hasStep ? Read(parts[1], new Field($"{field.Name} step", 1, field.Max)) : 1;
            string[] range = parts[0].Split('-', 2);
            bool isWildcard = parts[0] == "*" || (hasStep && parts[0].Length == 0);
            int first = isWildcard ? field.Min : Read(range[0], field);
            int last = isWildcard || (hasStep && range.Length == 1) ? field.Max : Read(range[^1], field);
            Require(first <= last || field != Year, "put the earlier year first");

            // A range such as FRI-MON wraps around.
            for (int distance = 0; distance <= (last - first + size) % size; distance += step)
            {
                values.Add(field.Min + ((first - field.Min + distance) % size));
            }
        }

        return values;
    }

    private static int Read(string text, Field field)
    {
        if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int value))
        {
            value = field.Min + Array.IndexOf(field.Names ?? [], text);
        }

        string names = field.Names is null ? "" : " or a three-letter name";
        return value >= field.Min && value <= field.Max
            ? value
            : throw new FormatException($"the {field.Name} \"{text}\" must be a number from {field.Min} to {field.Max}{names}");
    }

    private static void Require(bool condition, string message)
    {
        if (!condition)
        {
            throw new FormatException(message);
        }
    }

    private DateTime? FindWallClockTime(DateTime start)
    {
        while (_wallClock.GetNextOccurrence(DateTime.SpecifyKind(start, DateTimeKind.Utc), inclusive: true) is { } next)
        {
            if (_years is null || _years.Contains(next.Year))
            {
                return DateTime.SpecifyKind(next, DateTimeKind.Unspecified);
            }

            if (next.Year > _years.Max)
            {
                break;
            }

            start = new DateTime(_years.First(year => year > next.Year), 1, 1, 0, 0, 0, DateTimeKind.Utc);
        }

        return null;
    }

    private sealed record Field(string Name, int Min, int Max, string[]? Names = null);
}
