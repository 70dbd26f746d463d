// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Reflection;
using Swarm.Core;
using Cron = Hangfire.Cron;
using NextTime = System.Func<System.DateTimeOffset, System.DateTimeOffset?>;

namespace Swarm.Jobs.Tests;

/// <summary>Compares the cron dialects with the real Hangfire and Quartz.NET: we either agree with them or reject the expression.</summary>
public sealed class CronDialectTests
{
    private static readonly string[] Months = "JAN FEB MAR APR MAY JUN JUL AUG SEP OCT NOV DEC".Split(' ');
    private static readonly string[] Weekdays = "SUN MON TUE WED THU FRI SAT".Split(' ');

    // Santiago changes its clocks at midnight, and Lord Howe by half an hour.
    private static readonly string[] Zones = ["UTC", "America/Chicago", "Europe/Berlin", "America/Santiago", "Australia/Lord_Howe"];
    private static readonly Dictionary<string, List<DateTimeOffset>> Starts = Zones.ToDictionary(static zone => zone, FindStarts);

    [Theory]
    [InlineData(CronDialect.Hangfire, CronDialect.Hangfire, 1_000, 100)]
    [InlineData(CronDialect.Quartz, CronDialect.Quartz, 600, 85)]
    [InlineData(null, CronDialect.Hangfire, 200, 50)]
    [InlineData(null, CronDialect.Quartz, 60, 40)]
    public void GeneratedExpressions_MatchTheLibrary_OrAreRejected(CronDialect? selected, CronDialect library, int count, int minPercent)
    {
        var random = new Random(1);
        List<string> mismatches = [];
        int accepted = 0;
        for (int i = 0; i < count; i++)
        {
            string cron = Generate(random, library);
            string zone = Zones[i % Zones.Length];
            CronSchedule rule;
            try
            {
                rule = Parse(cron, selected, zone);
            }
            catch (ArgumentException)
            {
                continue;
            }

            accepted++;
            mismatches.AddRange(Compare(rule, library).Take(1));
        }

        Assert.True(mismatches.Count == 0, string.Join('\n', mismatches));
        Assert.InRange(accepted * 100 / count, minPercent, 100);
    }

    [Fact]
    public void HangfireHelpers_MatchTheLibrary_WithAndWithoutADialect()
    {
        string[] expressions =
        [
            .. typeof(Cron)
                .GetMethods(BindingFlags.Public | BindingFlags.Static)
                .Where(static helper => helper.Name != "GetDescription")
                .Select(static helper => (string)helper.Invoke(null, [.. helper.GetParameters().Select(CreateArgument)])!),
        ];

        Assert.Contains(Cron.Never(), expressions);
        AssertAllMatch(expressions, CronDialect.Hangfire, CronDialect.Hangfire);
        AssertAllMatch(expressions, null, CronDialect.Hangfire);

        static object CreateArgument(ParameterInfo parameter) => parameter.ParameterType.IsEnum ? DayOfWeek.Sunday : 2;
    }

    [Fact]
    public void OrdinaryQuartzExpressions_MatchTheLibrary()
    {
        string[] times = ["0 30 2", "0 0/5 *", "/20 0 22-2"];
        string[] days = ["* * ?", "1/1 * ? *", "L * ?", "L-2 * ?", "LW * ?", "1W * ?", "15W * ?", "31 2 ?", "1 1 ? 2099", "* * ? 2005"];
        string[] weekdays = ["? * 1", "? * 2-6", "? * mon-fri", "? * MON,4", "? * */2", "? * L", "? * 6L 2027-2029", "? * 6#3"];

        AssertAllMatch(
            times.SelectMany(time => days.Concat(weekdays).Select(date => $"{time} {date}")),
            CronDialect.Quartz,
            CronDialect.Quartz
        );
    }

    [Theory]
    [InlineData("0 9 1-7 * MON", "UTC", null, "UseCronDialect")]
    [InlineData("0 0 9 ? * MON,4", "UTC", null, "UseCronDialect")]
    [InlineData("0 0 9 ? * MON/2", "UTC", null, "UseCronDialect")]
    [InlineData("0 0 9 30W * ?", "UTC", null, "UseCronDialect")]
    [InlineData("0 0 9 * * 2", "UTC", null, "UseCronDialect")]
    [InlineData("0 30 2 * * ?", "Europe/Berlin", null, "UseCronDialect")]
    [InlineData("0 0/5 * * * ?", "Europe/Berlin", null, "UseCronDialect")]
    [InlineData("0 0 9 ? * MON/2", "UTC", CronDialect.Quartz, "List the values")]
    [InlineData("0 0 9 30W * ?", "UTC", CronDialect.Quartz, "Use LW")]
    [InlineData("0 0 9 ? * 0", "UTC", CronDialect.Quartz, "from 1 to 7")]
    [InlineData("*/90 * * * *", "UTC", null, "Minutes")]
    [InlineData("0 9 * * *", "UTC", CronDialect.Quartz, "use second, minute")]
    [InlineData("0 15 0/1 1/1 * ? *", "UTC", CronDialect.Hangfire, "which is the year")]
    [InlineData("0 0 12 ? * 2", "UTC", CronDialect.Unix, "use a name, such as MON")]
    public void AmbiguousOrUnsupportedExpression_SaysWhatToDo(string cron, string zone, CronDialect? dialect, string expected) =>
        Assert.Contains(expected, Assert.Throws<ArgumentException>(() => Parse(cron, dialect, zone)).Message, StringComparison.Ordinal);

    // quartznet#2475
    [Fact]
    public void Quartz_DuringTheRepeatedHour_NeverReturnsThePast() =>
        Assert.Equal(
            new DateTimeOffset(2026, 10, 25, 2, 0, 0, TimeSpan.Zero),
            Parse("0 * * * * ?", CronDialect.Quartz, "Europe/Berlin").GetNext(new DateTimeOffset(2026, 10, 25, 1, 10, 0, TimeSpan.Zero))
        );

    private static CronSchedule Parse(string cron, CronDialect? selected, string zone)
    {
        var stored = (CronDialect)new ScheduleParser(selected).Parse("test", cron, new() { TimeZone = zone }).Dialect;
        Assert.True(CronSchedule.TryParse(cron, stored, zone, default, out CronSchedule? rule, out _));
        return rule;
    }

    private static void AssertAllMatch(IEnumerable<string> expressions, CronDialect? selected, CronDialect library)
    {
        IEnumerable<CronSchedule> rules = expressions.SelectMany(cron => Zones.Select(zone => Parse(cron, selected, zone)));
        string[] mismatches = [.. rules.SelectMany(rule => Compare(rule, library).Take(1))];
        Assert.True(mismatches.Length == 0, string.Join('\n', mismatches));
    }

    private static IEnumerable<string> Compare(CronSchedule rule, CronDialect library)
    {
        NextTime reference = CreateReference(rule, library);
        foreach (DateTimeOffset start in Starts[rule.TimeZoneName])
        {
            DateTimeOffset? actual = start;
            for (int i = 0; i < 5 && actual is { } after; i++)
            {
                DateTimeOffset? expected = reference(after);
                actual = rule.GetNext(after);

                // Quartz goes back in time during a repeated hour, and gives up after a century.
                bool isQuartzLimit = library == CronDialect.Quartz && (expected <= after || (expected is null && actual?.Year > 2120));
                if (actual <= after || (actual != expected && !isQuartzLimit))
                {
                    yield return $"'{rule.Expression}' in {rule.TimeZoneName} after {after:u}: expected {expected:u}, got {actual:u}";
                }
            }
        }
    }

    private static NextTime CreateReference(CronSchedule rule, CronDialect library)
    {
        if (library == CronDialect.Quartz)
        {
            return new Quartz.CronExpression(rule.Expression) { TimeZone = rule.TimeZone }.GetTimeAfter;
        }

        // Hangfire's parser and its embedded copy of Cronos are internal.
        Type entity = typeof(Cron).Assembly.GetType("Hangfire.RecurringJobEntity", throwOnError: true)!;
        object parsed = entity.GetMethod("ParseCronExpression")!.Invoke(null, [rule.Expression])!;
        Func<DateTime, TimeZoneInfo, bool, DateTime?> next = parsed
            .GetType()
            .GetMethod("GetNextOccurrence", [typeof(DateTime), typeof(TimeZoneInfo), typeof(bool)])!
            .CreateDelegate<Func<DateTime, TimeZoneInfo, bool, DateTime?>>(parsed);
        return after => next(after.UtcDateTime, rule.TimeZone, false) is { } time ? new DateTimeOffset(time) : null;
    }

    // The end of a year, a leap day, and the time just before each clock change.
    private static List<DateTimeOffset> FindStarts(string name)
    {
        TimeZoneInfo zone = Parse("@daily", CronDialect.Unix, name).TimeZone;
        var newYear = new DateTimeOffset(2028, 1, 1, 0, 0, 0, TimeSpan.Zero);
        List<DateTimeOffset> starts = [newYear.AddSeconds(-3), newYear.AddDays(58)];
        for (DateTimeOffset time = newYear; time.Year == newYear.Year; time = time.AddMinutes(30))
        {
            if (zone.GetUtcOffset(time) != zone.GetUtcOffset(time.AddMinutes(-30)))
            {
                starts.Add(time.AddSeconds(-3));
                starts.Add(time.AddMinutes(-70));
            }
        }

        return starts;
    }

    private static string Generate(Random random, CronDialect library)
    {
        bool isQuartz = library == CronDialect.Quartz;
        int sunday = isQuartz ? 1 : 0;
        string second = Pick("0", Field(0, 59));
        string time = $"{Field(0, 59)} {Pick(Number(0, 3), Field(0, 23))}";
        string day = Pick("*", Field(1, 31), Pick("L", "LW", $"L-{Number(1, 30)}", $"L-{Number(1, 30)}W", $"{Number(1, 31)}W"));
        string month = Pick("*", "*", Field(1, 12), Names(Months));
        string single = Pick(Number(sunday, 7), Pick(Weekdays));
        string weekday = Pick("*", Field(sunday, 7), Names(Weekdays), Pick($"{single}L", $"{single}#{Number(1, 5)}"));
        if (!isQuartz)
        {
            return $"{Pick("", "", second)} {time} {Pick("*", day)} {month} {weekday}".Trim();
        }

        string year = Pick("", "", "*", Pick(Number(2026, 2032), "2027-2030", "2028,2031", "2026/3", "*/2"));
        return $"{second} {time} {Pick($"{day} {month} ?", $"? {month} {weekday}")} {year}".Trim();

        string Pick(params string[] choices) => choices[random.Next(choices.Length)];

        string Number(int min, int max) => random.Next(min, max + 1).ToString(CultureInfo.InvariantCulture);

        string Item(int min, int max) => Number(min, max) + Pick("", $"-{Number(min, max)}") + Pick("", $"/{Number(1, max)}");

        string Field(int min, int max) => Pick("*", $"*/{Number(1, max)}", Item(min, max), $"{Item(min, max)},{Item(min, max)}");

        string Names(string[] names) => Pick(names) + Pick("", $"-{Pick(names)}", $",{Pick(names)}", $",{Number(1, 7)}", "/2");
    }
}
