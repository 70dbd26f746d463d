// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using Cronos;
using Swarm.Api;
using Swarm.Core.Internal;
using TimeZoneConverter;

namespace Swarm.Core;

/// <summary>The times at which the managers start a job. Labels of the job contain the schedule. Immutable.</summary>
/// <remarks>
/// SwarmKit's API has no fields for these settings. A manager of SwarmKit keeps the labels, but starts no runs because of them.
/// </remarks>
public sealed class JobSchedule
{
    /// <summary>
    /// The label with the cron expression: minute, hour, day of the month, month and day of the week. Macros such as <c>@daily</c> are also
    /// valid. A field for seconds is not. As in a crontab, the day of the month or the day of the week is enough if neither begins with *.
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

    /// <summary>The label that pauses the schedule: <c>true</c> or <c>false</c> (default).</summary>
    internal const string PausedLabel = "swarm.ext.v1.cron-paused";

    /// <summary>The default deadline: 5 minutes.</summary>
    internal static readonly TimeSpan DefaultDeadline = TimeSpan.FromMinutes(5);

    /// <summary>The longest deadline: 7 days.</summary>
    internal static readonly TimeSpan MaxDeadline = TimeSpan.FromDays(7);

    private const int MaxExpressionLength = 500;

    private const string EverySecond = "@every_second";

    private static readonly TimeSpan MinDeadline = TimeSpan.FromSeconds(1);

    private static readonly string[] Labels = [ExpressionLabel, TimeZoneLabel, OverlapLabel, DeadlineLabel, PausedLabel];

    // A time is planned if one of the expressions has it.
    private readonly CronExpression[] _times;

    private JobSchedule(string expression, CronExpression[] times, TimeZoneInfo zone, JobOverlap overlap, TimeSpan deadline)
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

    /// <summary>Gets the name of the time zone in the spec. This machine can have another id for the same zone.</summary>
    public string TimeZoneName { get; private init; } = "";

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

    /// <summary>Gets whether a job has a schedule, even if this machine cannot read it.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool Has(ServiceSpec? spec) => JobRuns.IsJob(spec) && LabelValues.Find(spec!.Annotations, ExpressionLabel) is not null;

    /// <summary>Gets the expression and the time zone of a job in words, even if this machine does not know the time zone.</summary>
    /// <param name="spec">The spec of the service, or null.</param>
    /// <returns>For example "30 3 * * * (Europe/Vienna)". Empty if the service is not a job, or has no schedule.</returns>
    public static string Describe(ServiceSpec? spec) => Has(spec) ? DescribeLabels(spec!.Annotations) : "";

    /// <summary>Gets the expression and the time zone from the labels of a schedule, as <see cref="Describe"/> does.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string DescribeLabels(Annotations labels) =>
        $"{labels.Labels[ExpressionLabel]} ({LabelValues.Find(labels, TimeZoneLabel) ?? "UTC"})";

    /// <summary>Creates the labels of a schedule with the default rules. Does not validate them.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static Annotations CreateLabels(string expression, string timeZone) =>
        new() { Labels = { [ExpressionLabel] = expression, [TimeZoneLabel] = timeZone } };

    /// <summary>Gets whether the schedule of a job is paused.</summary>
    /// <param name="annotations">The annotations of the job, or null.</param>
    /// <returns>True if planned times start no runs.</returns>
    public static bool IsPaused(Annotations? annotations) => LabelValues.Find(annotations, PausedLabel) == "true";

    /// <summary>
    /// Pauses or continues the schedule of a job. A run that has started goes on. The planned times of the pause never run. Deployments of
    /// stacks and programs keep the pause.
    /// </summary>
    /// <param name="annotations">The annotations of the job. They change.</param>
    /// <param name="isPaused">True to pause, false to continue.</param>
    public static void SetPaused(Annotations annotations, bool isPaused)
    {
        ArgumentNullException.ThrowIfNull(annotations);
        if (isPaused)
        {
            annotations.Labels[PausedLabel] = "true";
        }
        else
        {
            annotations.Labels.Remove(PausedLabel);
        }
    }

    /// <summary>Gets the spec that a deployment writes: it keeps a pause, unless it sets the label itself.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static ServiceSpec KeepPause(ServiceSpec requested, ServiceSpec? stored)
    {
        if (!IsPaused(stored?.Annotations) || !Has(requested) || requested.Annotations.Labels.ContainsKey(PausedLabel))
        {
            return requested;
        }

        Annotations annotations = requested.Annotations.Clone();
        SetPaused(annotations, isPaused: true);
        return requested.WithAnnotations(annotations);
    }

    /// <summary>Validates the schedule of a service.</summary>
    /// <param name="spec">The spec of the service.</param>
    /// <param name="isClient">True if a manager validates the spec again.</param>
    /// <exception cref="SwarmException">InvalidArgument: a label has an invalid value. The message contains the valid values.</exception>
    internal static void Validate(ServiceSpec spec, bool isClient = false)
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
        LabelValues.Require(
            LabelValues.Find(spec.Annotations, PausedLabel) is null or "true" or "false",
            $"the label {PausedLabel} must be true or false"
        );
        if (!TryRead(spec.Annotations, out _, out string? error, isClient ? FindSubstitute(spec.Annotations) : null))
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
            LabelValues.Require(time >= MinDeadline, "the deadline of a schedule must be at least 1s");
            labels.Labels[DeadlineLabel] = LabelValues.FormatSeconds(time);
        }

        if (!TryRead(labels, out _, out string? error, FindSubstitute(labels)))
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, error);
        }

        SetPaused(labels, IsPaused(annotations));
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
    public DateTimeOffset? GetNext(DateTimeOffset after) =>
        _times.Min(times => times.GetNextOccurrence(after, TimeZone)?.ToUniversalTime());

    /// <summary>Reads a schedule from labels.</summary>
    /// <param name="annotations">The annotations of the job.</param>
    /// <param name="schedule">The schedule.</param>
    /// <param name="error">Why the labels are not valid.</param>
    /// <param name="zone">The time zone to use instead of the one in the labels.</param>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool TryRead(
        Annotations annotations,
        [NotNullWhen(true)] out JobSchedule? schedule,
        [NotNullWhen(false)] out string? error,
        TimeZoneInfo? zone = null
    )
    {
        schedule = null;
        string expression = LabelValues.Find(annotations, ExpressionLabel) ?? "";
        if (TryParse(expression) is not { } times)
        {
            string problem =
                SplitFields(expression).Length == 6 ? "has six fields, but a cron expression has five" : "is not a cron expression";
            error = $"\"{expression}\" {problem}: use minute, hour, day, month and weekday, such as \"30 3 * * *\", or @daily";
            return false;
        }

        string zoneName = LabelValues.Find(annotations, TimeZoneLabel) ?? "UTC";
        zone ??= FindZone(zoneName);
        if (zone is null)
        {
            string advice = OperatingSystem.IsLinux() ? ", and install the package tzdata" : "";
            error = $"the time zone \"{zoneName}\" is unknown on this machine: use a name such as Europe/Vienna{advice}";
            return false;
        }

        if (Array.TrueForAll(times, static t => t.GetNextOccurrence(DateTimeOffset.UnixEpoch, TimeZoneInfo.Utc) is null))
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

        schedule = new JobSchedule(expression, times, zone, overlap.Value, deadline.Value) { TimeZoneName = zoneName };
        error = null;
        return true;
    }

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

    // Only the managers calculate times. So a client accepts each existing zone, even if its own machine has no rules for it.
    private static TimeZoneInfo? FindSubstitute(Annotations annotations) =>
        LabelValues.Find(annotations, TimeZoneLabel) is { } name
        && FindZone(name) is null
        && TZConvert.KnownIanaTimeZoneNames.Contains(name)
            ? TimeZoneInfo.Utc
            : null;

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
