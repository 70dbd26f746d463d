// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Dashboard.Contract;

/// <summary>
/// The features a cluster uses, which determine the tabs to show. The last three are set only if the cluster also has job kinds or keys.
/// </summary>
/// <param name="Queues">Whether any job kinds exist.</param>
/// <param name="Schedules">Whether any job kind has a schedule.</param>
/// <param name="Keys">Whether any keyed work, leader-only work or locks exist.</param>
/// <param name="Networks">Whether any user-defined networks exist.</param>
/// <param name="Secrets">Whether any secrets or configs exist.</param>
/// <param name="Volumes">Whether any volumes exist.</param>
internal sealed record Features(bool Queues, bool Schedules, bool Keys, bool Networks, bool Secrets, bool Volumes);

/// <summary>Statistics for one or all job kinds.</summary>
/// <param name="Now">The current time on the leader.</param>
/// <param name="StepMs">The period length in milliseconds: one minute or one hour.</param>
/// <param name="From">The start of the requested time range.</param>
/// <param name="Periods">The periods for which history is available, oldest first.</param>
/// <param name="Kinds">The totals per job kind.</param>
/// <param name="Partitions">The ten partitions with the most waiting jobs, when reporting on a single kind.</param>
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

/// <summary>Job statistics for one period.</summary>
/// <param name="At">The start of the period.</param>
/// <param name="Succeeded">The number of jobs that succeeded.</param>
/// <param name="Failed">The number of permanent failures. A job that is retried manually can count more than once.</param>
/// <param name="Retried">The number of failed attempts that led to a retry.</param>
/// <param name="Waiting">The peak number of waiting jobs.</param>
/// <param name="Attempts">The number of finished attempts.</param>
/// <param name="WaitedMs">The total time those attempts waited between becoming due and starting.</param>
/// <param name="DurationMs">The total duration of those attempts.</param>
/// <param name="MaxDurationMs">The duration of the longest attempt.</param>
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

/// <summary>The totals for a job kind.</summary>
/// <param name="Id">The work ID.</param>
/// <param name="Total">The totals across all available periods, timestamped with the start of the first.</param>
/// <param name="Oldest">When the oldest waiting job became due, or null if none is due.</param>
/// <param name="Retrying">The number of jobs waiting for a retry.</param>
internal sealed record KindRow(string Id, PeriodRow Total, DateTimeOffset? Oldest, long Retrying);

/// <summary>The number of waiting jobs in a partition.</summary>
internal sealed record PartitionRow(string Id, long Waiting);

/// <summary>One page of a list.</summary>
/// <param name="Next">The value of <c>page</c> for the next page, or null on the last one.</param>
internal sealed record ListPage<T>(IReadOnlyList<T> Rows, string? Next);

/// <summary>A group of jobs of one kind that failed with the same error, ignoring variable parts of the message.</summary>
/// <param name="Work">The job kind's ID.</param>
/// <param name="Cause">Identifies the group in list filters and actions.</param>
/// <param name="IsRetrying">True if the jobs are waiting for a retry; false if they failed permanently.</param>
/// <param name="Count">The number of jobs.</param>
/// <param name="First">The earliest failure time, considering only each job's latest failure.</param>
/// <param name="Last">The most recent failure time.</param>
/// <param name="Example">The job that failed most recently.</param>
internal sealed record CauseRow(
    string Work,
    string Cause,
    bool IsRetrying,
    long Count,
    DateTimeOffset First,
    DateTimeOffset Last,
    ClaimRow Example
);

/// <summary>A job attempt, or the final outcome of a job that did not run.</summary>
/// <param name="Key">The job ID.</param>
/// <param name="Outcome">
/// The outcome: <c>running</c>, <c>succeeded</c>, <c>failed</c>, <c>retried</c>, <c>canceled</c>, <c>lost</c> or <c>released</c>.
/// A schedule's job can also be <c>waiting</c>.
/// </param>
internal sealed record RunRow(string Key, string Outcome)
{
    /// <summary>Gets the time when the job was enqueued, in the format of the <c>added</c> query parameter.</summary>
    public long AddedMs { get; init; }

    public DateTimeOffset? Started { get; init; }

    public DateTimeOffset? Ended { get; init; }

    /// <summary>Gets the scheduled time, or null if the job was triggered manually or did not come from a schedule.</summary>
    public DateTimeOffset? ScheduledAt { get; init; }

    public long WaitedMs { get; init; }

    public long DurationMs { get; init; }

    /// <summary>Gets the name of the host, which may no longer exist.</summary>
    public string? Host { get; init; }

    /// <summary>Gets the exception type and message, including inner exceptions.</summary>
    public string? Error { get; init; }

    public string? StackTrace { get; init; }

    /// <summary>Gets whether the stack trace has been pruned from the history.</summary>
    public bool IsStackTraceGone { get; init; }

    public string? TraceId { get; init; }

    /// <summary>Gets the trace URL, or null if <see cref="SwarmDashboardOptions.TraceUrl"/> is not set.</summary>
    public string? TraceUrl { get; init; }
}

/// <summary>The full details of a job.</summary>
/// <param name="IsStored">True if the job is still in the store; false if it exists only in the history.</param>
/// <param name="Runs">The most recent attempts, newest first.</param>
/// <param name="Data">The job data, or null if it is unavailable or the user may not read it.</param>
internal sealed record JobPage(ClaimRow Job, bool IsStored, IReadOnlyList<RunRow> Runs, JobData? Data)
{
    /// <summary>Gets the job's result as text, subject to the same restrictions as <see cref="Data"/>.</summary>
    public string? Result { get; init; }

    public string? Queue { get; init; }

    public string? Group { get; init; }

    /// <summary>Gets the job's priority, from -1,000 to 1,000.</summary>
    public int Priority { get; init; }

    /// <summary>Gets the ID of the schedule that enqueued the job.</summary>
    public string? Schedule { get; init; }

    /// <summary>Gets the job that must succeed before this one runs.</summary>
    public MatchRow? After { get; init; }

    /// <summary>Gets the continuation of the batch that this job belongs to.</summary>
    public MatchRow? Batch { get; init; }

    /// <summary>Gets the job counts for the batch that this job belongs to or is the continuation of.</summary>
    public BatchRow? BatchCounts { get; init; }

    /// <summary>Gets up to 100 jobs of the batch that this job is the continuation of. Failed and unfinished ones come first.</summary>
    public IReadOnlyList<MemberRow>? Members { get; init; }
}

/// <summary>A job in a batch.</summary>
internal sealed record MemberRow(string Work, string Key, string State, long AddedMs);

/// <summary>A job's data, with hidden members redacted.</summary>
internal sealed record JobData(string Arguments, IReadOnlyDictionary<string, string> Headers, string? Checkpoint);

/// <summary>The job counts for a batch. <c>Open</c> counts waiting and running jobs.</summary>
internal sealed record BatchRow(long Open, long Succeeded, long Failed, long Canceled, bool IsClosed);

/// <summary>A recurring job schedule.</summary>
/// <param name="Work">The job kind's ID.</param>
/// <param name="Expression">The cron expression or the interval.</param>
/// <param name="TimeZone">The time zone of the expression.</param>
/// <param name="Runs">The unfinished jobs, then the most recently finished ones. In a list, at most one is unfinished.</param>
/// <param name="Skipped">The most recently skipped occurrences, newest first.</param>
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

    /// <summary>Gets whether the schedule is declared in code rather than created at run time.</summary>
    public bool IsDeclared { get; init; }

    /// <summary>Gets the occurrence whose job has not finished yet, if any.</summary>
    public DateTimeOffset? Open { get; init; }

    public string? Problem { get; init; }
}

/// <summary>Consecutive occurrences that were skipped, and why.</summary>
internal sealed record SkippedRow(DateTimeOffset? First, DateTimeOffset? Last, ulong Count, string Reason);

/// <summary>A reference to a job or key, or to a schedule if <c>Work</c> is null.</summary>
internal sealed record MatchRow(string? Work, string Id);

/// <summary>A host that holds a lease.</summary>
/// <param name="Node">The host's node ID.</param>
/// <param name="State">The state: <c>starting</c>, <c>running</c> or <c>stopping</c>.</param>
/// <param name="Overload">
/// The overloaded resource (<c>threadPool</c>, <c>cpu</c>, <c>memory</c> or <c>disk</c>), or null if the host is healthy.
/// </param>
/// <param name="Running">The number of running claims per work ID.</param>
internal sealed record HostRow(string Node, string State, string? Overload, IReadOnlyDictionary<string, uint> Running);
