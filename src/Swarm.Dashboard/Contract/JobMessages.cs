// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Dashboard.Contract;

/// <summary>What a cluster has, so that the page shows only these tabs. The last three are set only beside job kinds or keys.</summary>
/// <param name="Queues">It has a job kind.</param>
/// <param name="Schedules">A job kind has a schedule.</param>
/// <param name="Keys">It has keyed work, leader-only work or locks.</param>
/// <param name="Networks">It has a network of a user.</param>
/// <param name="Secrets">It has a secret or a config.</param>
/// <param name="Volumes">It has a volume.</param>
internal sealed record Features(bool Queues, bool Schedules, bool Keys, bool Networks, bool Secrets, bool Volumes);

/// <summary>The numbers of one job kind or of all job kinds.</summary>
/// <param name="Now">The time of the leader.</param>
/// <param name="StepMs">The length of a period: a minute or an hour.</param>
/// <param name="From">The start of the requested time.</param>
/// <param name="Periods">The periods that the history has, the oldest first. Earlier ones are not known.</param>
/// <param name="Kinds">The sums of each job kind.</param>
/// <param name="Partitions">For one job kind: the ten partitions with the most waiting jobs.</param>
/// <param name="NextSchedules">The ten schedules that are due next.</param>
internal sealed record KindReport(
    DateTimeOffset Now,
    long StepMs,
    DateTimeOffset From,
    IReadOnlyList<PeriodRow> Periods,
    IReadOnlyList<KindRow> Kinds,
    IReadOnlyList<PartitionRow> Partitions,
    IReadOnlyList<ScheduleRow> NextSchedules
);

/// <summary>What has happened in some time.</summary>
/// <param name="At">The start.</param>
/// <param name="Succeeded">The jobs that have succeeded.</param>
/// <param name="Failed">The jobs that have failed for good.</param>
/// <param name="Retried">The failed attempts after which their jobs got another one.</param>
/// <param name="Waiting">The highest number of waiting jobs.</param>
/// <param name="Attempts">The attempts that have ended.</param>
/// <param name="WaitedMs">The sum of the times for which they were due before their start.</param>
/// <param name="DurationMs">The sum of their durations.</param>
/// <param name="MaxDurationMs">The longest of these.</param>
internal sealed record PeriodRow(
    DateTimeOffset At,
    long Succeeded,
    long Failed,
    long Retried,
    long Waiting,
    long Attempts,
    long WaitedMs,
    long DurationMs,
    long MaxDurationMs
);

/// <summary>The sums of a job kind.</summary>
/// <param name="Id">The id of its work.</param>
/// <param name="Total">The sum of its known periods, from the start of the first one.</param>
/// <param name="Oldest">The time since which its oldest waiting job is due. Null if no job is due.</param>
/// <param name="Retrying">The number of waiting jobs that have failed an attempt.</param>
internal sealed record KindRow(string Id, PeriodRow Total, DateTimeOffset? Oldest, long Retrying);

/// <summary>The waiting jobs of a partition.</summary>
internal sealed record PartitionRow(string Id, long Waiting);

/// <summary>One page of a list.</summary>
/// <param name="Next">The value of <c>page</c> for the next rows. Null if there are none.</param>
internal sealed record ListPage<T>(IReadOnlyList<T> Rows, string? Next);

/// <summary>Jobs of a job kind whose errors differ only in their values.</summary>
/// <param name="Work">The id of the job kind.</param>
/// <param name="Cause">Selects these jobs in lists and actions.</param>
/// <param name="IsRetrying">True if they wait for a retry. Otherwise they have failed for good.</param>
/// <param name="Count">Their number.</param>
/// <param name="First">The oldest of their last failures.</param>
/// <param name="Last">The newest of these.</param>
/// <param name="Example">The job with the newest failure.</param>
internal sealed record CauseRow(
    string Work,
    string Cause,
    bool IsRetrying,
    long Count,
    DateTimeOffset First,
    DateTimeOffset Last,
    ClaimRow Example
);

/// <summary>An attempt of a job, or the end of a job that did not run.</summary>
/// <param name="Key">The id of the job.</param>
/// <param name="Outcome">
/// The outcome: <c>running</c>, <c>succeeded</c>, <c>failed</c>, <c>retried</c>, <c>cancelled</c>, <c>lost</c> or <c>released</c>.
/// </param>
internal sealed record RunRow(string Key, string Outcome)
{
    /// <summary>Gets the time at which the job was added, as the value of <c>added</c> in a request.</summary>
    public long AddedMs { get; init; }

    public DateTimeOffset? Started { get; init; }

    public DateTimeOffset? Ended { get; init; }

    /// <summary>Gets the planned time. Null if no schedule has added the job, or if somebody has triggered it.</summary>
    public DateTimeOffset? Planned { get; init; }

    public long WaitedMs { get; init; }

    public long DurationMs { get; init; }

    /// <summary>Gets the name of the host. It may no longer exist.</summary>
    public string? Host { get; init; }

    /// <summary>Gets the types and the messages of the exception and of its inner ones.</summary>
    public string? Error { get; init; }

    public string? StackTrace { get; init; }

    /// <summary>Gets whether there was a stack trace, and the history has dropped it.</summary>
    public bool IsStackTraceGone { get; init; }

    public string? TraceId { get; init; }

    /// <summary>Gets the address of the trace. Null without <see cref="SwarmDashboardOptions.TraceUrl"/>.</summary>
    public string? TraceUrl { get; init; }
}

/// <summary>All that is known about a job.</summary>
/// <param name="IsStored">True if it is still stored. Otherwise only the history has it.</param>
/// <param name="Runs">Its last attempts, the newest first.</param>
/// <param name="Data">Its data. Null if it is not known, or the viewer may not read it.</param>
internal sealed record JobPage(ClaimRow Job, bool IsStored, IReadOnlyList<RunRow> Runs, JobData? Data)
{
    /// <summary>Gets the text of its result. The same rules apply as for <see cref="Data"/>.</summary>
    public string? Result { get; init; }

    public string? Queue { get; init; }

    public string? Group { get; init; }

    /// <summary>Gets its priority, from -1 to 1.</summary>
    public int Priority { get; init; }

    /// <summary>Gets the id of the schedule that has added it.</summary>
    public string? Schedule { get; init; }

    /// <summary>Gets the job for whose success it waits.</summary>
    public MatchRow? After { get; init; }

    /// <summary>Gets the job that waits for the batch in which this job counts.</summary>
    public MatchRow? Batch { get; init; }

    /// <summary>Gets the numbers of this batch, or of the batch for which this job waits or has waited.</summary>
    public BatchRow? BatchCounts { get; init; }
}

/// <summary>The data of a job, without the hidden members.</summary>
internal sealed record JobData(string Arguments, IReadOnlyDictionary<string, string> Headers, string? Checkpoint);

/// <summary>The jobs of a batch. <c>Open</c> are those that wait or run.</summary>
internal sealed record BatchRow(long Open, long Succeeded, long Failed, long Cancelled, bool IsClosed);

/// <summary>A schedule of jobs.</summary>
/// <param name="Work">The id of its job kind.</param>
/// <param name="Expression">The cron expression or the interval.</param>
/// <param name="TimeZone">The time zone of the expression.</param>
/// <param name="Runs">Its last jobs that have ended, the newest first.</param>
/// <param name="Skipped">The last planned times that have added no job, the newest first.</param>
internal sealed record ScheduleRow(
    string Id,
    string Work,
    string Expression,
    string TimeZone,
    IReadOnlyList<RunRow> Runs,
    IReadOnlyList<SkippedRow> Skipped
)
{
    public DateTimeOffset? Next { get; init; }

    public bool IsPaused { get; init; }

    /// <summary>Gets the cron dialect: "unix", "hangfire" or "quartz".</summary>
    public string? Dialect { get; init; }

    /// <summary>Gets whether the expression has no future occurrence.</summary>
    public bool NeverFires { get; init; }

    /// <summary>Gets whether the code has it. Otherwise it was set at run time.</summary>
    public bool IsDeclared { get; init; }

    /// <summary>Gets the planned time whose job has not ended. Null if there is none.</summary>
    public DateTimeOffset? Open { get; init; }

    public string? Problem { get; init; }
}

/// <summary>Planned times in a row that have added no job, and why.</summary>
internal sealed record SkippedRow(DateTimeOffset? First, DateTimeOffset? Last, ulong Count, string Reason);

/// <summary>A job or a key of a work. Without a work, a schedule.</summary>
internal sealed record MatchRow(string? Work, string Id);

/// <summary>A host with a lease.</summary>
/// <param name="Node">The id of its node.</param>
/// <param name="State">The state: <c>starting</c>, <c>running</c> or <c>stopping</c>.</param>
/// <param name="Overload">What slows it down: <c>threadPool</c>, <c>cpu</c>, <c>memory</c> or <c>disk</c>. Null if it is well.</param>
/// <param name="Running">The number of claims that it runs, by the id of their work.</param>
internal sealed record HostRow(string Node, string State, string? Overload, IReadOnlyDictionary<string, uint> Running);
