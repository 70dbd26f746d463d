// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Jobs.Internal;

/// <summary>The schedule operations that need no registered job types. Applications use <see cref="IJobSchedules"/>. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public class JobScheduleClient(JobConnection connection) : IJobSchedules
{
    private readonly JobConnection _connection = connection ?? throw new ArgumentNullException(nameof(connection));

    /// <inheritdoc/>
    /// <exception cref="NotSupportedException">This client cannot serialize jobs.</exception>
    public virtual Task SetAsync<TJob>(
        string id,
        string cron,
        TJob job,
        JobScheduleOptions? options = null,
        CancellationToken cancellationToken = default
    ) =>
        throw new NotSupportedException(
            "Setting a schedule requires a registered job type. Call AddJob or AddJobSender, and inject IJobSchedules."
        );

    /// <inheritdoc/>
    public async Task<JobScheduleInfo?> FindAsync(string id, CancellationToken cancellationToken = default)
    {
        id = CheckId(id);
        return await ListAsync(new() { Prefix = id, Limit = 1 }, cancellationToken) is [var first] && first.Id == id ? first : null;
    }

    /// <inheritdoc/>
    public async Task<IReadOnlyList<JobScheduleInfo>> ListAsync(
        JobScheduleListOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        options ??= new JobScheduleListOptions();
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Limit, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.Limit, ClaimLimits.MaxBatch);
        var request = new ListSchedulesRequest
        {
            Prefix = options.Prefix,
            After = options.After ?? "",
            Limit = (uint)options.Limit,
        };
        ListSchedulesResponse response = await _connection.ReadAsync(
            (invoker, call) => new Claims.ClaimsClient(invoker).ListSchedulesAsync(request, call),
            cancellationToken
        );
        return [.. response.Schedules.Select(ToInfo)];
    }

    /// <inheritdoc/>
    public async Task<EnqueueResult> TriggerAsync(string id, CancellationToken cancellationToken = default)
    {
        var command = new ClaimCommand
        {
            Key = CreateJobKey(),
            ScheduleId = CheckId(id),
            TriggerSchedule = new() { KeepMs = TimeSpan.MillisecondsPerMinute },
        };
        ClaimResult result = await _connection.SendAsync(command, cancellationToken);
        return new EnqueueResult { Id = JobId.Create(ClaimIds.GetName(result.Work), command.Key) };
    }

    /// <inheritdoc/>
    public Task<JobChangeOutcome> PauseAsync(string id, CancellationToken cancellationToken = default) =>
        ChangeAsync(new ClaimCommand { ScheduleId = CheckId(id), PauseSchedule = new() }, cancellationToken);

    /// <inheritdoc/>
    public Task<JobChangeOutcome> ResumeAsync(string id, CancellationToken cancellationToken = default) =>
        ChangeAsync(new ClaimCommand { ScheduleId = CheckId(id), ResumeSchedule = new() }, cancellationToken);

    /// <inheritdoc/>
    public Task<JobChangeOutcome> RemoveAsync(string id, CancellationToken cancellationToken = default) =>
        ChangeAsync(new ClaimCommand { ScheduleId = CheckId(id), RemoveSchedule = new() }, cancellationToken);

    /// <summary>Generates the unique key of a triggered job.</summary>
    protected virtual string CreateJobKey() => IIdGenerator.Default.NewId();

    /// <summary>Validates a schedule ID and returns it.</summary>
    protected virtual string CheckId(string id)
    {
        ArgumentNullException.ThrowIfNull(id);
        return UntrustedText.IsPrintable(id, ClaimLimits.MaxScheduleIdLength)
            ? id
            : throw new ArgumentException(
                $"The ID must consist of 1 to {ClaimLimits.MaxScheduleIdLength} printable characters.",
                nameof(id)
            );
    }

    private static JobScheduleInfo ToInfo(JobSchedule schedule)
    {
        var options = new JobScheduleOptions
        {
            TimeZone = schedule.Rule.TimeZone,
            Misfire = (MisfirePolicy)schedule.Rule.Misfire,
            Overlap = (OverlapPolicy)schedule.Rule.Overlap,
            Partition = schedule.Job.Partition.Length == 0 ? null : schedule.Job.Partition,
            Priority = schedule.Job.Priority,
        };
        ScheduleStatus status = schedule.Status;
        string kind = ClaimIds.GetName(schedule.Work);
        return new JobScheduleInfo
        {
            Id = schedule.Id,
            Kind = kind,
            Queue = schedule.Queue,
            Cron = schedule.Rule.Expression,
            Options = schedule.Rule.MaxMisfires == 0 ? options : options with { MaxMisfires = (int)schedule.Rule.MaxMisfires },
            CreatedAt = DateTimeOffset.FromUnixTimeMilliseconds(schedule.CreatedMs),
            IsDeclared = schedule.IsDeclared,
            IsPaused = schedule.IsPaused,
            NextTime = status.Rule.Length == 0 ? null : status.Next?.ToDateTimeOffset(),
            LastRun = schedule.LastJob is { } last ? ToRun(kind, last, (JobState)schedule.LastJobState) : null,
            Problem = status.Problem.Length == 0 ? null : status.Problem,
        };
    }

    private static JobScheduleRun ToRun(string kind, JobRun run, JobState state)
    {
        DateTimeOffset? scheduledAt = ToTime(run.Occurrence?.TimeMs ?? 0);
        var error = new JobError { Message = run.Error, ExceptionType = run.ErrorType.Length == 0 ? null : run.ErrorType };
        return new JobScheduleRun
        {
            JobId = JobId.Create(kind, run.Key),
            State = state,
            IsTriggered = scheduledAt is null,
            ScheduledAt = scheduledAt,
            EnqueuedAt = DateTimeOffset.FromUnixTimeMilliseconds(run.AddedMs),
            StartedAt = ToTime(run.StartedMs),
            CompletedAt = ToTime(run.EndedMs),
            Error = run.Error.Length == 0 || state == JobState.Succeeded ? null : error,
        };
    }

    private static DateTimeOffset? ToTime(long unixMs) => unixMs == 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(unixMs);

    private async Task<JobChangeOutcome> ChangeAsync(ClaimCommand command, CancellationToken cancellationToken)
    {
        try
        {
            ClaimResult result = await _connection.SendAsync(command, cancellationToken);
            return (JobChangeOutcome)result.Change;
        }
        catch (SwarmException e) when (e.Reason == ClaimReasons.ScheduleNotFound)
        {
            return JobChangeOutcome.NotFound;
        }
    }
}
