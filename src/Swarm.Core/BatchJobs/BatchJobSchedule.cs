// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>Reads and writes the labels with the times at which the managers start a batch job. Thread-safe.</summary>
/// <remarks>
/// SwarmKit's API has no fields for these settings. A manager of SwarmKit keeps the labels, but starts no runs because of them.
/// </remarks>
public static class BatchJobSchedule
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

    /// <summary>The longest deadline: 7 days.</summary>
    internal static readonly TimeSpan MaxDeadline = TimeSpan.FromDays(7);

    private static readonly TimeSpan MinDeadline = TimeSpan.FromSeconds(1);

    private static readonly string[] Labels = [ExpressionLabel, TimeZoneLabel, OverlapLabel, DeadlineLabel, PausedLabel];

    /// <summary>Reads the schedule of a service.</summary>
    /// <param name="spec">The spec of the service, or null.</param>
    /// <returns>The schedule. Null if the service is not a batch job, has no schedule, or has invalid labels.</returns>
    public static CronRule? Find(ServiceSpec? spec)
    {
        if (!BatchJobRuns.IsBatchJob(spec) || LabelValues.Find(spec!.Annotations, ExpressionLabel) is null)
        {
            return null;
        }

        return TryRead(spec.Annotations, out CronRule? schedule, out _) ? schedule : null;
    }

    /// <summary>Gets whether a batch job has a schedule, even if this machine cannot read it.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool Has(ServiceSpec? spec) =>
        BatchJobRuns.IsBatchJob(spec) && LabelValues.Find(spec!.Annotations, ExpressionLabel) is not null;

    /// <summary>Gets the expression and the time zone of a batch job in words, even if this machine does not know the time zone.</summary>
    /// <param name="spec">The spec of the service, or null.</param>
    /// <returns>For example "30 3 * * * (Europe/Vienna)". Empty if the service is not a batch job, or has no schedule.</returns>
    public static string Describe(ServiceSpec? spec) =>
        Has(spec) ? CronRule.Format(spec!.Annotations.Labels[ExpressionLabel], GetTimeZoneName(spec.Annotations)) : "";

    /// <summary>Gets whether the schedule of a batch job is paused.</summary>
    /// <param name="annotations">The annotations of the batch job, or null.</param>
    /// <returns>True if planned times start no runs.</returns>
    public static bool IsPaused(Annotations? annotations) => LabelValues.Find(annotations, PausedLabel) == "true";

    /// <summary>
    /// Pauses or continues the schedule of a batch job. A run that has started goes on. The planned times of the pause never run.
    /// Deployments of stacks and programs keep the pause.
    /// </summary>
    /// <param name="annotations">The annotations of the batch job. They change.</param>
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
            BatchJobRuns.IsBatchJob(spec),
            $"the label {first} is only for batch jobs: use the mode replicated-job or global-job, or remove the label"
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

    /// <summary>Writes a schedule to the labels of a batch job. The previous schedule is replaced.</summary>
    /// <param name="annotations">The annotations of the batch job. They change.</param>
    /// <param name="expression">The cron expression.</param>
    /// <param name="timeZone">The time zone. Null means UTC.</param>
    /// <param name="overlap">The rule for a previous run that has not ended.</param>
    /// <param name="deadline">How much too late a run can start. Null means <see cref="CronRule.DefaultDeadline"/>.</param>
    /// <exception cref="SwarmException">InvalidArgument: a value is invalid. The message contains the valid values.</exception>
    internal static void Write(
        Annotations annotations,
        string expression,
        string? timeZone = null,
        CronOverlap overlap = CronOverlap.Skip,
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

    /// <summary>Removes the schedule from the labels of a batch job.</summary>
    /// <param name="annotations">The annotations of the batch job. They change.</param>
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
    /// <returns>The lowercase name, such as <c>skip</c>.</returns>
    public static string Format(CronOverlap overlap) => overlap.ToString().ToLowerInvariant();

    /// <summary>Reads a schedule from labels.</summary>
    /// <param name="annotations">The annotations of the batch job.</param>
    /// <param name="error">Why the labels are not valid.</param>
    /// <param name="zone">The time zone to use instead of the one in the labels.</param>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool TryRead(
        Annotations annotations,
        [NotNullWhen(true)] out CronRule? schedule,
        [NotNullWhen(false)] out string? error,
        TimeZoneInfo? zone = null
    )
    {
        schedule = null;
        string expression = LabelValues.Find(annotations, ExpressionLabel) ?? "";
        if (!CronRule.TryCreate(expression, GetTimeZoneName(annotations), out CronRule? times, out error, zone))
        {
            return false;
        }

        string word = LabelValues.Find(annotations, OverlapLabel) ?? "skip";
        CronOverlap? overlap = word switch
        {
            "skip" => CronOverlap.Skip,
            "wait" => CronOverlap.Wait,
            "replace" => CronOverlap.Replace,
            _ => null,
        };
        if (overlap is null)
        {
            error = $"the label {OverlapLabel} is \"{word}\": use skip, wait or replace";
            return false;
        }

        string? limit = LabelValues.Find(annotations, DeadlineLabel);
        TimeSpan? deadline = limit is null ? CronRule.DefaultDeadline : LabelValues.ParseSeconds(limit, MinDeadline, MaxDeadline);
        if (deadline is null)
        {
            error =
                $"the label {DeadlineLabel} is \"{limit}\": "
                + $"use a number of seconds from 1 to {LabelValues.FormatSeconds(MaxDeadline)}, without a unit";
            return false;
        }

        schedule = times.With(overlap.Value, deadline.Value);
        return true;
    }

    private static TimeZoneInfo? FindSubstitute(Annotations annotations) => CronRule.FindSubstitute(GetTimeZoneName(annotations));

    private static string GetTimeZoneName(Annotations annotations) => LabelValues.Find(annotations, TimeZoneLabel) ?? "UTC";
}
