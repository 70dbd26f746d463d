// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>Options for a schedule. Immutable.</summary>
public sealed record JobScheduleOptions
{
    /// <summary>Gets the time zone of the planned times, such as <c>Europe/Vienna</c>.</summary>
    /// <value>Default: <c>UTC</c>.</value>
    public string TimeZone { get; init; } = "UTC";

    /// <summary>Gets what happens to planned times that fall into an outage.</summary>
    /// <value>Default: <see cref="MisfirePolicy.RunOnce"/>.</value>
    public MisfirePolicy Missed { get; init; }

    /// <summary>Gets how many missed times run with <see cref="MisfirePolicy.RunAll"/>. They are the last ones.</summary>
    /// <value>Default: 10. From 1 to 1,000.</value>
    public int MaxMissed { get; init; } = 10;

    /// <summary>Gets what happens to a planned time at which an earlier job of the schedule has not ended.</summary>
    /// <value>Default: <see cref="CronOverlap.Skip"/>.</value>
    public CronOverlap Overlap { get; init; }

    /// <summary>Gets the <see cref="EnqueueOptions.Partition"/> of its jobs. Only for <see cref="JobSchedules.SetAsync"/>.</summary>
    /// <value>Default: null.</value>
    public string? Partition { get; init; }

    /// <summary>Gets the priority of its jobs. Only for <see cref="JobSchedules.SetAsync"/>.</summary>
    /// <value>Default: <see cref="JobPriority.Normal"/>.</value>
    public JobPriority Priority { get; init; }

    /// <exception cref="ArgumentException">The rule or an option is not valid.</exception>
    internal ScheduleRule CreateRule(string id, string cron)
    {
        string? error = this switch
        {
            { MaxMissed: < 1 or > ClaimLimits.MaxMissedTimes } => $"set MaxMissed from 1 to {ClaimLimits.MaxMissedTimes}",
            { Missed: MisfirePolicy.RunAll, Overlap: CronOverlap.Replace } =>
                "with RunAll, the missed times would replace each other: use another Overlap",
            _ when !Enum.IsDefined(Missed) || !Enum.IsDefined(Overlap) => "use defined values for Missed and Overlap",
            _ => null,
        };
        if (
            error is not null
            || !CronRule.TryParse(ClaimArguments.CheckKey(cron), ClaimArguments.CheckKey(TimeZone), default, out _, out error)
        )
        {
            throw new ArgumentException($"The schedule '{id}' is not valid: {error}.");
        }

        return new ScheduleRule
        {
            Expression = cron,
            TimeZone = TimeZone,
            Missed = (ScheduleRule.Types.Missed)Missed,
            MaxMissed = Missed == MisfirePolicy.RunAll ? (uint)MaxMissed : 0,
            Overlap = (ScheduleRule.Types.Overlap)Overlap,
        };
    }
}

/// <summary>What a schedule does with planned times at which the cluster could not add their jobs.</summary>
public enum MisfirePolicy
{
    /// <summary>The last of them runs, however late it is.</summary>
    RunOnce,

    /// <summary>None of them runs, except the last one if it is at most 5 minutes late.</summary>
    Skip,

    /// <summary>The last <see cref="JobScheduleOptions.MaxMissed"/> of them run, in order. So do times that come during another job: none is skipped.</summary>
    RunAll,
}
