// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>Validates an application's schedules, and picks the dialect to store with each one. Immutable.</summary>
/// <param name="Dialect">The application's dialect, or null to accept only unambiguous expressions.</param>
/// <param name="TimeZone">The time zone of schedules that do not specify one.</param>
internal sealed record ScheduleParser(CronDialect? Dialect, string TimeZone = "UTC")
{
    // The calendar repeats every 28 years. A fixed window keeps the verdict independent of the clock.
    private static readonly DateTimeOffset CycleStart = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly DateTimeOffset CycleEnd = CycleStart.AddYears(28);

    public static ScheduleParser From(IServiceProvider services) =>
        services.GetService(typeof(ScheduleParser)) as ScheduleParser ?? new ScheduleParser(Dialect: null);

    public static void CheckId(string id) => ClaimArguments.CheckKey(id, maxLength: ClaimLimits.MaxScheduleIdLength);

    /// <summary>Rejects a schedule that no dialect accepts, for use before the application's dialect is known.</summary>
    public static void Check(string id, string cron, JobScheduleOptions options)
    {
        CheckArguments(id, cron, options);
        if (Array.TrueForAll(Enum.GetValues<CronDialect>(), dialect => Read(cron, dialect, options.TimeZone ?? "UTC") is null))
        {
            // Throws the error of the most likely dialect.
            _ = new ScheduleParser(Dialect: null).Parse(id, cron, options);
        }
    }

    /// <exception cref="ArgumentException">The expression or an option is invalid, or the expression is ambiguous.</exception>
    public ScheduleRule Parse(string id, string cron, JobScheduleOptions options)
    {
        CheckArguments(id, cron, options);
        string timeZone = options.TimeZone ?? TimeZone;

        // An interval has no dialect, and must not restart when the application selects one.
        bool isInterval = cron.StartsWith("@every ", StringComparison.OrdinalIgnoreCase);
        CronDialect dialect = isInterval ? CronDialect.Unix : Dialect ?? Infer(id, cron, timeZone);
        if (!CronSchedule.TryParse(cron, dialect, timeZone, default, out _, out string? error))
        {
            throw Invalid(id, error);
        }

        return new ScheduleRule
        {
            Expression = cron,
            Dialect = (ScheduleRule.Types.Dialect)dialect,
            TimeZone = timeZone,
            Misfire = (ScheduleRule.Types.Misfire)options.Misfire,
            MaxMisfires = options.Misfire == MisfirePolicy.RunAll ? (uint)options.MaxMisfires : 0,
            Overlap = (ScheduleRule.Types.Overlap)options.Overlap,
        };
    }

    private static void CheckArguments(string id, string cron, JobScheduleOptions options)
    {
        ClaimArguments.CheckKey(cron);
        if (options.TimeZone is not null)
        {
            ClaimArguments.CheckKey(options.TimeZone);
        }

        string? error = options switch
        {
            { MaxMisfires: < 1 or > ClaimLimits.MaxMisfires } => $"MaxMisfires must be between 1 and {ClaimLimits.MaxMisfires}",
            { Misfire: MisfirePolicy.RunAll, Overlap: OverlapPolicy.Replace } =>
                "with RunAll, the misfires would replace each other. Use a different Overlap policy",
            { Partition: { } partition } when !ClaimIds.IsValidKey(partition) =>
                $"use a Partition of 1 to {ClaimLimits.MaxKeyLength} characters, without control characters",
            _ when !Enum.IsDefined(options.Misfire) || !Enum.IsDefined(options.Overlap) => "use defined values for Misfire and Overlap",
            { Priority: < -ClaimLimits.MaxPriority or > ClaimLimits.MaxPriority } =>
                $"set Priority from -{ClaimLimits.MaxPriority} to {ClaimLimits.MaxPriority}",
            _ => null,
        };
        if (error is not null)
        {
            throw Invalid(id, error);
        }
    }

    private static CronDialect Infer(string id, string cron, string timeZone)
    {
        CronDialect? rival = cron.Split(' ', StringSplitOptions.RemoveEmptyEntries) switch
        {
            { Length: 7 } or [_, _, _, "?", _, _] or [_, _, _, _, _, "?"] => CronDialect.Quartz,

            // Quartz 4 no longer requires the question mark, but still numbers weekdays differently.
            [_, _, _, _, _, var weekday] when weekday.Split('#')[0].Any(char.IsAsciiDigit) => CronDialect.Quartz,
            [.., var day, _, var weekday] when day[0] is not ('*' or '?') && weekday[0] is not ('*' or '?') => CronDialect.Unix,
            _ => null,
        };
        if (rival is null || Read(cron, CronDialect.Hangfire, timeZone) is not { } hangfire)
        {
            return rival ?? CronDialect.Unix;
        }

        // Quartz accepts some expressions that we don't, such as MON/2, so a parse failure does not rule it out.
        if (Read(cron, rival.Value, timeZone) is { } other && AreEquivalent(hangfire, other))
        {
            return CronDialect.Hangfire;
        }

        string difference =
            rival == CronDialect.Unix
                ? "Hangfire requires both the day and the weekday to match, while Unix cron requires either one"
                : "Hangfire and Quartz treat its days or daylight saving time changes differently";
        throw Invalid(id, $"\"{cron}\" is ambiguous, because {difference}. Call UseCronDialect with the dialect it was written for");
    }

    private static bool AreEquivalent(CronSchedule first, CronSchedule second)
    {
        for (DateTimeOffset day = CycleStart; day < CycleEnd; day = day.AddDays(1))
        {
            // The dialects read times of day alike, so one probe a day is enough unless the clocks change.
            bool hasTransition = first.TimeZone.GetUtcOffset(day) != first.TimeZone.GetUtcOffset(day.AddDays(1));
            for (int quarterHour = 0; quarterHour <= (hasTransition ? 24 * 4 : 0); quarterHour++)
            {
                // A search starts one second later, which must still be before the transition.
                DateTimeOffset probe = day.AddMinutes(15 * quarterHour).AddSeconds(-2);
                DateTimeOffset? next = first.GetNext(probe);
                if (next != second.GetNext(probe))
                {
                    return false;
                }

                if (next is null)
                {
                    return true;
                }
            }
        }

        return true;
    }

    private static CronSchedule? Read(string cron, CronDialect dialect, string timeZone) =>
        CronSchedule.TryParse(cron, dialect, timeZone, default, out CronSchedule? rule, out _) ? rule : null;

    private static ArgumentException Invalid(string id, string error) => new($"The schedule '{id}' is not valid: {error}.");
}
