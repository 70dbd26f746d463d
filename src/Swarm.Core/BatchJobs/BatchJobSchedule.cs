// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using Outcome = Swarm.Api.Ext.ScheduleOccurrence.Types.Outcome;

namespace Swarm.Core;

/// <summary>Reads and writes the labels that define a batch job's cron schedule, and formats its history. Thread-safe.</summary>
/// <remarks>The SwarmKit API has no fields for these settings. A SwarmKit manager preserves the labels but does not act on them.</remarks>
public static class BatchJobSchedule
{
    private static readonly TimeSpan MinDeadline = TimeSpan.FromSeconds(1);

    /// <summary>The maximum start deadline, 7 days.</summary>
    internal static readonly TimeSpan MaxDeadline = TimeSpan.FromDays(7);

    /// <summary>
    /// The label that holds the cron expression: minute, hour, day of month, month and day of week. Macros such as <c>@daily</c> are
    /// supported, but a seconds field is not. As in crontab, if neither day field starts with *, only one of them has to match.
    /// </summary>
    internal const string ExpressionLabel = "swarm.ext.v1.cron";

    /// <summary>The label that holds the schedule's time zone, such as <c>Europe/Vienna</c>. Default: <c>UTC</c>.</summary>
    internal const string TimeZoneLabel = "swarm.ext.v1.cron-time-zone";

    /// <summary>
    /// The label that sets what happens if the previous run is still in progress: <c>skip</c> (default), <c>wait</c> or <c>replace</c>.
    /// </summary>
    internal static readonly TypedLabel<CronOverlap> OverlapLabel = TypedLabel.Choice(
        "swarm.ext.v1.cron-overlap",
        ("skip", CronOverlap.Skip),
        ("wait", CronOverlap.Wait),
        ("replace", CronOverlap.Replace)
    );

    /// <summary>The label that sets how many seconds late a run may start before it is skipped. Default: 300.</summary>
    internal static readonly TypedLabel<TimeSpan> DeadlineLabel = TypedLabel.Seconds(
        "swarm.ext.v1.cron-deadline",
        MinDeadline,
        MaxDeadline
    );

    /// <summary>The label that pauses the schedule: <c>true</c> or <c>false</c> (default).</summary>
    internal static readonly TypedLabel<bool> PausedLabel = TypedLabel.Boolean("swarm.ext.v1.cron-paused");

    private static readonly string[] Labels = [ExpressionLabel, TimeZoneLabel, OverlapLabel.Name, DeadlineLabel.Name, PausedLabel.Name];

    /// <summary>Reads a service's schedule.</summary>
    /// <param name="spec">The service spec, or null.</param>
    /// <returns>The schedule, or null if the service is not a batch job, has no schedule, or has invalid labels.</returns>
    public static CronSchedule? Find(ServiceSpec? spec)
    {
        if (!BatchJobRuns.IsBatchJob(spec) || spec!.Annotations?.Labels.GetValueOrDefault(ExpressionLabel) is null)
        {
            return null;
        }

        return TryRead(spec.Annotations, out CronSchedule? schedule, out _) ? schedule : null;
    }

    /// <summary>Determines whether a batch job has a schedule, even one that cannot be parsed on this machine.</summary>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool Has(ServiceSpec? spec) =>
        BatchJobRuns.IsBatchJob(spec) && spec!.Annotations?.Labels.GetValueOrDefault(ExpressionLabel) is not null;

    /// <summary>
    /// Formats a batch job's cron expression and time zone for display, even if the time zone is unknown on this machine.
    /// </summary>
    /// <param name="spec">The service spec, or null.</param>
    /// <returns>A string such as "30 3 * * * (Europe/Vienna)", or an empty string if the service is not a scheduled batch job.</returns>
    public static string Describe(ServiceSpec? spec) =>
        Has(spec) ? CronSchedule.Format(spec!.Annotations.Labels[ExpressionLabel], GetTimeZoneName(spec.Annotations)) : "";

    /// <summary>Determines whether a batch job's schedule is paused.</summary>
    /// <param name="annotations">The batch job's annotations, or null.</param>
    /// <returns>True if scheduled runs are suspended.</returns>
    public static bool IsPaused(Annotations? annotations) => PausedLabel.Get(annotations) == true;

    /// <summary>
    /// Pauses or resumes a batch job's schedule. A run in progress continues, and occurrences during the pause are skipped. The pause
    /// survives stack and application deployments.
    /// </summary>
    /// <param name="annotations">The batch job annotations to modify.</param>
    /// <param name="isPaused">True to pause, false to resume.</param>
    public static void SetPaused(Annotations annotations, bool isPaused)
    {
        ArgumentNullException.ThrowIfNull(annotations);
        if (isPaused)
        {
            annotations.Labels[PausedLabel.Name] = "true";
        }
        else
        {
            annotations.Labels.Remove(PausedLabel.Name);
        }
    }

    /// <summary>Carries an existing pause over to the spec being deployed, unless that spec sets the paused label explicitly.</summary>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static ServiceSpec PreservePausedState(ServiceSpec requested, ServiceSpec? stored)
    {
        if (!IsPaused(stored?.Annotations) || !Has(requested) || requested.Annotations.Labels.ContainsKey(PausedLabel.Name))
        {
            return requested;
        }

        Annotations annotations = requested.Annotations.Clone();
        SetPaused(annotations, isPaused: true);
        return requested.WithAnnotations(annotations);
    }

    /// <summary>Validates a service's schedule.</summary>
    /// <param name="spec">The service spec.</param>
    /// <param name="isClient">True for client-side validation, which a manager will repeat.</param>
    /// <exception cref="SwarmException">A label is invalid (InvalidArgument). The message lists the valid values.</exception>
    internal static void Validate(ServiceSpec spec, bool isClient = false)
    {
        if (Array.Find(Labels, l => spec.Annotations?.Labels.GetValueOrDefault(l) is not null) is not { } first)
        {
            return;
        }

        SwarmException.Require(
            BatchJobRuns.IsBatchJob(spec),
            $"the label {first} applies only to batch jobs: use the mode replicated-job or global-job, or remove the label"
        );
        SwarmException.Require(first == ExpressionLabel, $"the label {first} requires the label {ExpressionLabel} with a cron expression");
        PausedLabel.Validate(spec.Annotations.Labels);
        if (!TryRead(spec.Annotations, out _, out string? error, isClient ? FindSubstitute(spec.Annotations) : null))
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, error);
        }
    }

    /// <summary>Writes a schedule to a batch job's labels, replacing any existing schedule.</summary>
    /// <param name="annotations">The batch job annotations to modify.</param>
    /// <param name="expression">The cron expression.</param>
    /// <param name="timeZone">The time zone, or null for UTC.</param>
    /// <param name="overlap">What to do if the previous run is still in progress.</param>
    /// <param name="deadline">How late a run may start, or null for <see cref="CronSchedule.DefaultDeadline"/>.</param>
    /// <exception cref="SwarmException">A value is invalid (InvalidArgument). The message lists the valid values.</exception>
    internal static void Write(
        Annotations annotations,
        string expression,
        string? timeZone = null,
        CronOverlap overlap = CronOverlap.Skip,
        TimeSpan? deadline = null
    )
    {
        var labels = new Annotations { Labels = { [ExpressionLabel] = expression, [OverlapLabel.Name] = Format(overlap) } };
        if (timeZone is not null)
        {
            labels.Labels[TimeZoneLabel] = timeZone;
        }

        if (deadline is { } time)
        {
            SwarmException.Require(time >= MinDeadline, "the schedule deadline must be at least 1s");
            DeadlineLabel.Set(labels.Labels, time);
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

    /// <summary>Removes a batch job's schedule labels.</summary>
    /// <param name="annotations">The batch job annotations to modify.</param>
    public static void Remove(Annotations annotations)
    {
        ArgumentNullException.ThrowIfNull(annotations);
        foreach (string label in Labels)
        {
            annotations.Labels.Remove(label);
        }
    }

    /// <summary>Formats an overlap policy as an <see cref="OverlapLabel"/> value.</summary>
    /// <param name="overlap">The overlap policy.</param>
    /// <returns>The lowercase name, such as <c>skip</c>.</returns>
    public static string Format(CronOverlap overlap) => overlap.ToString().ToLowerInvariant();

    /// <summary>Reads a schedule from labels.</summary>
    /// <param name="annotations">The batch job's annotations.</param>
    /// <param name="error">The error message, if the labels are invalid.</param>
    /// <param name="zone">The time zone to use instead of the one in the labels.</param>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool TryRead(
        Annotations annotations,
        [NotNullWhen(true)] out CronSchedule? schedule,
        [NotNullWhen(false)] out string? error,
        TimeZoneInfo? zone = null
    )
    {
        schedule = null;
        string expression = annotations?.Labels.GetValueOrDefault(ExpressionLabel) ?? "";
        if (!CronSchedule.TryCreate(expression, GetTimeZoneName(annotations), out CronSchedule? times, out error, zone))
        {
            return false;
        }

        error = OverlapLabel.FindError(annotations?.Labels) ?? DeadlineLabel.FindError(annotations?.Labels);
        if (error is not null)
        {
            return false;
        }

        schedule = times.With(
            OverlapLabel.Get(annotations) ?? CronOverlap.Skip,
            DeadlineLabel.Get(annotations) ?? CronSchedule.DefaultDeadline
        );
        return true;
    }

    /// <summary>Formats a history entry for display.</summary>
    /// <returns>A message without a trailing period, such as "2027-01-10 03:30 UTC: ran (run 4)".</returns>
    public static string Describe(ScheduleOccurrence entry)
    {
        ArgumentNullException.ThrowIfNull(entry);
        string count = entry.HasMore ? $"at least {entry.Count}" : $"{entry.Count}";
        string times =
            entry.Count > 1
                ? $"{count} times from {Format(entry.Times?.First)} to {Format(entry.Times?.Last)}"
                : Format(entry.Times?.First);
        string outcome = entry.Outcome switch
        {
            Outcome.Running => $"started (run {entry.Run})",
            Outcome.Ran => $"ran (run {entry.Run})",
            Outcome.Failed => $"failed (run {entry.Run})",
            Outcome.Missed => "missed",
            _ => "skipped",
        };
        return entry.Reason.Length == 0 ? $"{times}: {outcome}" : $"{times}: {outcome} because {entry.Reason}";
    }

    /// <summary>Formats a scheduled time.</summary>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string Format(Timestamp? time) =>
        time.ToTime() is { } known
            ? known.ToString(known.Second == 0 ? "yyyy-MM-dd HH:mm 'UTC'" : "yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture)
            : "an unknown time";

    private static TimeZoneInfo? FindSubstitute(Annotations annotations) => CronSchedule.FindSubstitute(GetTimeZoneName(annotations));

    private static string GetTimeZoneName(Annotations? annotations) => annotations?.Labels.GetValueOrDefault(TimeZoneLabel) ?? "UTC";
}
