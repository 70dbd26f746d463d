// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Cronos;
using Swarm.Api;

namespace Swarm.Core;

/// <summary>The times at which the managers start a job. Labels of the job contain the schedule. Immutable.</summary>
/// <remarks>
/// SwarmKit's API has no fields for these settings. A manager of SwarmKit keeps the labels, but starts no runs because of them.
/// </remarks>
public sealed class JobSchedule
{
    /// <summary>
    /// The label with the cron expression: minute, hour, day of the month, month and day of the week. Macros such as <c>@daily</c> are also
    /// valid. A field for seconds is not.
    /// </summary>
    internal const string ExpressionLabel = "swarm.ext.v1.cron";

    /// <summary>The label with the time zone of the expression, for example <c>Europe/Vienna</c>. Default: <c>UTC</c>.</summary>
    internal const string TimeZoneLabel = "swarm.ext.v1.cron-time-zone";

    /// <summary>
    /// The label with the rule for a previous run that has not ended: <c>skip</c> (default), <c>wait</c> or <c>replace</c>.
    /// </summary>
    internal const string OverlapLabel = "swarm.ext.v1.cron-overlap";

    /// <summary>The label with the number of seconds that a run can start too late. After this time, it is skipped. Default: 300.</summary>
    internal const string DeadlineLabel = "swarm.ext.v1.cron-deadline";

    /// <summary>The default deadline: 5 minutes.</summary>
    internal static readonly TimeSpan DefaultDeadline = TimeSpan.FromMinutes(5);

    /// <summary>The longest deadline: 7 days.</summary>
    internal static readonly TimeSpan MaxDeadline = TimeSpan.FromDays(7);

    private const int MaxExpressionLength = 500;

    private const string EverySecond = "@every_second";

    private static readonly TimeSpan MinDeadline = TimeSpan.FromSeconds(1);

    private static readonly string[] Labels = [ExpressionLabel, TimeZoneLabel, OverlapLabel, DeadlineLabel];

    private readonly CronExpression _times;

    private JobSchedule(string expression, CronExpression times, TimeZoneInfo zone, JobOverlap overlap, TimeSpan deadline)
    {
        Expression = expression;
        _times = times;
        TimeZone = zone;
        Overlap = overlap;
        Deadline = deadline;
    }

    /// <summary>Gets the cron expression.</summary>
    public string Expression { get; }

    /// <summary>Gets the time zone of the expression.</summary>
    public TimeZoneInfo TimeZone { get; }

    /// <summary>Gets what happens if the previous run has not ended.</summary>
    public JobOverlap Overlap { get; }

    /// <summary>Gets how much too late a run can start.</summary>
    public TimeSpan Deadline { get; }

    /// <summary>Reads the schedule of a service.</summary>
    /// <param name="spec">The spec of the service, or null.</param>
    /// <returns>The schedule. Null if the service is not a job, has no schedule, or has invalid labels.</returns>
    public static JobSchedule? Find(ServiceSpec? spec)
    {
        if (!JobRuns.IsJob(spec) || LabelValues.Find(spec!.Annotations, ExpressionLabel) is null)
        {
            return null;
        }

        return TryRead(spec.Annotations, out JobSchedule? schedule, out _) ? schedule : null;
    }

    /// <summary>Validates the schedule of a service.</summary>
    /// <param name="spec">The spec of the service.</param>
    /// <exception cref="SwarmException">InvalidArgument: a label has an invalid value. The message contains the valid values.</exception>
    internal static void Validate(ServiceSpec spec)
    {
        if (Array.Find(Labels, l => LabelValues.Find(spec.Annotations, l) is not null) is not { } first)
        {
            return;
        }

        LabelValues.Require(
            JobRuns.IsJob(spec),
            $"the label {first} is only for jobs: use the mode replicated-job or global-job, or remove the label"
        );
        LabelValues.Require(first == ExpressionLabel, $"the label {first} needs the label {ExpressionLabel} with a cron expression");
        if (!TryRead(spec.Annotations, out _, out string? error))
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, error);
        }
    }

    /// <summary>Writes a schedule to the labels of a job. The previous schedule is replaced.</summary>
    /// <param name="annotations">The annotations of the job. They change.</param>
    /// <param name="expression">The cron expression.</param>
    /// <param name="timeZone">The time zone. Null means UTC.</param>
    /// <param name="overlap">The rule for a previous run that has not ended.</param>
    /// <param name="deadline">How much too late a run can start. Null means <see cref="DefaultDeadline"/>.</param>
    /// <exception cref="SwarmException">InvalidArgument: a value is invalid. The message contains the valid values.</exception>
    internal static void Write(
        Annotations annotations,
        string expression,
        string? timeZone = null,
        JobOverlap overlap = JobOverlap.Skip,
        TimeSpan? deadline = null
    )
    {
        var labels = new Annotations { Labels = { [ExpressionLabel] = expression, [OverlapLabel] = Format(overlap) } };
        if (timeZone is not null)
        {
            labels.Labels[TimeZoneLabel] = timeZone;
        }

        if (deadline is { } time)
        {
            labels.Labels[DeadlineLabel] = LabelValues.FormatSeconds(time);
        }

        if (!TryRead(labels, out _, out string? error))
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, error);
        }

        Remove(annotations);
        foreach ((string label, string value) in labels.Labels)
        {
            annotations.Labels[label] = value;
        }
    }

    /// <summary>Removes the schedule from the labels of a job.</summary>
    /// <param name="annotations">The annotations of the job. They change.</param>
    public static void Remove(Annotations annotations)
    {
        ArgumentNullException.ThrowIfNull(annotations);
        foreach (string label in Labels)
        {
            annotations.Labels.Remove(label);
        }
    }

    /// <summary>Creates the word for a rule, as in the label <see cref="OverlapLabel"/>.</summary>
    /// <param name="overlap">The rule.</param>
    /// <returns><c>skip</c>, <c>wait</c> or <c>replace</c>.</returns>
    public static string Format(JobOverlap overlap) =>
        overlap switch
        {
            JobOverlap.Wait => "wait",
            JobOverlap.Replace => "replace",
            _ => "skip",
        };

    /// <summary>Gets the next planned time.</summary>
    /// <param name="after">The result is later than this time.</param>
    /// <returns>The time in UTC. Null if there is none.</returns>
    public DateTimeOffset? GetNext(DateTimeOffset after) => _times.GetNextOccurrence(after, TimeZone)?.ToUniversalTime();

    private static bool TryRead(
        Annotations annotations,
        [NotNullWhen(true)] out JobSchedule? schedule,
        [NotNullWhen(false)] out string? error
    )
    {
        schedule = null;
        string expression = LabelValues.Find(annotations, ExpressionLabel) ?? "";
        if (TryParse(expression) is not { } times)
        {
            string problem = CountFields(expression) == 6 ? "has six fields, but a cron expression has five" : "is not a cron expression";
            error = $"\"{expression}\" {problem}: use minute, hour, day, month and weekday, such as \"30 3 * * *\", or @daily";
            return false;
        }

        string zoneName = LabelValues.Find(annotations, TimeZoneLabel) ?? "UTC";
        TimeZoneInfo? zone = TimeZoneInfo.Utc;
        if (zoneName != "UTC" && !TimeZoneInfo.TryFindSystemTimeZoneById(zoneName, out zone))
        {
            error =
                $"the time zone \"{zoneName}\" is unknown on this machine: "
                + "use a name such as Europe/Vienna, and install the package tzdata";
            return false;
        }

        if (times.GetNextOccurrence(DateTimeOffset.UnixEpoch, TimeZoneInfo.Utc) is null)
        {
            error = $"the cron expression \"{expression}\" has no matching day: change its day or its month";
            return false;
        }

        string word = LabelValues.Find(annotations, OverlapLabel) ?? "skip";
        JobOverlap? overlap = word switch
        {
            "skip" => JobOverlap.Skip,
            "wait" => JobOverlap.Wait,
            "replace" => JobOverlap.Replace,
            _ => null,
        };
        if (overlap is null)
        {
            error = $"the label {OverlapLabel} is \"{word}\": use skip, wait or replace";
            return false;
        }

        string? limit = LabelValues.Find(annotations, DeadlineLabel);
        TimeSpan? deadline = limit is null ? DefaultDeadline : LabelValues.ParseSeconds(limit, MinDeadline, MaxDeadline);
        if (deadline is null)
        {
            error =
                $"the label {DeadlineLabel} is \"{limit}\": "
                + $"use a number of seconds from 1 to {LabelValues.FormatSeconds(MaxDeadline)}, without a unit";
            return false;
        }

        schedule = new JobSchedule(expression, times, zone, overlap.Value, deadline.Value);
        error = null;
        return true;
    }

    private static int CountFields(string expression) => expression.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries).Length;

    private static CronExpression? TryParse(string expression)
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
            return CronExpression.Parse(expression, CronFormat.Standard);
        }
        catch (Exception)
        {
            // The parser has an own exception for each kind of error.
            return null;
        }
    }
}
