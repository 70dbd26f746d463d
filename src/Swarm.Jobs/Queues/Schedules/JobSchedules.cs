// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>The schedules of the cluster. Dependency injection provides it. Thread-safe.</summary>
/// <remarks>
/// An id is a case-sensitive text of 1 to 200 characters. The id of a schedule of <c>AddSchedule</c> is its name in lower case, and the hosts
/// that have it accept any case. All methods also have the errors of <see cref="IJobClient"/>.
/// </remarks>
public class JobSchedules
{
    private readonly JobClient _client;

    internal JobSchedules(JobClient client) => _client = client;

    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
#pragma warning disable CS8618 // The test overrides the members that use these fields.
    protected JobSchedules() { }
#pragma warning restore CS8618

    /// <summary>
    /// Creates or changes a schedule. It stays until you remove it, and each planned time adds the job to its queue. A new rule applies from now
    /// on. A call that changes nothing does nothing, so each host can make it at its start.
    /// </summary>
    /// <typeparam name="TJob">The type that selects the queue.</typeparam>
    /// <param name="id">The id of the schedule.</param>
    /// <param name="cron">
    /// The planned times: minute, hour, day, month and day of the week, such as <c>30 3 * * *</c>. A sixth field comes first, and is the second.
    /// Or an interval, such as <c>@every 90m</c>, which counts from the call that sets it. At most 256 characters.
    /// </param>
    /// <param name="job">The job. <see cref="JobMiddleware"/> adds its headers now, and not at the planned times.</param>
    /// <param name="options">The time zone, and what happens to missed times and overlaps. Default: UTC, run once, and skip.</param>
    /// <param name="cancellationToken">Ends the wait. The change can still be stored.</param>
    /// <returns>Completes when a quorum has stored the change.</returns>
    /// <exception cref="ArgumentException">The id, the planned times, the time zone or an option is not valid.</exception>
    /// <exception cref="SwarmException">FailedPrecondition: the code has a schedule with this id. ResourceExhausted: the queue is full.</exception>
    public virtual async Task SetAsync<TJob>(
        string id,
        string cron,
        TJob job,
        JobScheduleOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        id = CheckId(id);
        options ??= new JobScheduleOptions();
        ScheduleRule rule = options.CreateRule(id, cron);
        TypedQueueWork<TJob> queue = _client.Catalog.GetQueue<TJob>();
        ArgumentNullException.ThrowIfNull(job);
        var jobOptions = new EnqueueOptions { Partition = options.Partition, Priority = options.Priority };
        await _client.RunMiddlewareAsync(job, queue, jobOptions, SendAsync, cancellationToken);

        async Task<EnqueueResult> SendAsync(EnqueueOptions final)
        {
            JobSpec spec = _client.CreateCommand(queue, queue.Serialize(job), final).Enqueue.Job;
            var command = new ClaimCommand
            {
                Work = queue.Offer.Work,
                ScheduleId = id,
                SetSchedule = new() { Rule = rule, Job = spec },
            };
            await _client.Sink.SendAsync(command, cancellationToken);
            return new EnqueueResult { Id = id, Queue = queue.Name };
        }
    }

    /// <summary>Finds a schedule.</summary>
    /// <param name="id">The id of the schedule.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>The schedule. Null if it does not exist.</returns>
    public virtual async Task<JobScheduleInfo?> FindAsync(string id, CancellationToken cancellationToken = default)
    {
        id = CheckId(id);
        return await ListAsync(new() { Prefix = id, Limit = 1 }, cancellationToken) is [var first] && first.Id == id ? first : null;
    }

    /// <summary>Lists schedules.</summary>
    /// <param name="options">Selects the schedules. Default: the first 1,000.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>The schedules, in the ordinal order of their ids.</returns>
    public virtual async Task<IReadOnlyList<JobScheduleInfo>> ListAsync(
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
        return [.. (await _client.Sink.Runner.ListAsync(request, cancellationToken)).Schedules.Select(JobScheduleInfo.Of)];
    }

    /// <summary>Adds an extra job of a schedule, also while it is paused. It has no planned time, and waits for earlier jobs unless overlaps are allowed.</summary>
    /// <param name="id">The id of the schedule.</param>
    /// <param name="cancellationToken">Ends the wait. The job can still be stored.</param>
    /// <returns>The id of the job for <see cref="JobQueue.WaitAsync(string, CancellationToken)"/>, after a quorum has stored it.</returns>
    /// <exception cref="SwarmException">NotFound: the schedule does not exist.</exception>
    public virtual async Task<EnqueueResult> TriggerAsync(string id, CancellationToken cancellationToken = default)
    {
        var command = new ClaimCommand
        {
            Key = _client.Catalog.CreateId(),
            ScheduleId = CheckId(id),
            TriggerSchedule = new() { KeepMs = (long)JobClient.ShortRetention.TotalMilliseconds },
        };
        ClaimResult result = await _client.Sink.SendAsync(command, cancellationToken);
        return new EnqueueResult
        {
            Id = command.Key,
            Queue = ClaimIds.GetName(result.Work),
            IsDeletedOnSuccess = true,
        };
    }

    /// <summary>Pauses a schedule. Its planned times are skipped. Jobs that it has added continue.</summary>
    /// <param name="id">The id of the schedule.</param>
    /// <param name="cancellationToken">Ends the wait. The change can still be stored.</param>
    /// <returns>Completes when a quorum has stored the change.</returns>
    /// <exception cref="SwarmException">NotFound: the schedule does not exist.</exception>
    public virtual Task PauseAsync(string id, CancellationToken cancellationToken = default) =>
        _client.Sink.SendAsync(new ClaimCommand { ScheduleId = CheckId(id), PauseSchedule = new() }, cancellationToken);

    /// <summary>Ends the pause of a schedule.</summary>
    /// <param name="id">The id of the schedule.</param>
    /// <param name="cancellationToken">Ends the wait. The change can still be stored.</param>
    /// <returns>Completes when a quorum has stored the change.</returns>
    /// <exception cref="SwarmException">NotFound: the schedule does not exist.</exception>
    public virtual Task ResumeAsync(string id, CancellationToken cancellationToken = default) =>
        _client.Sink.SendAsync(new ClaimCommand { ScheduleId = CheckId(id), ResumeSchedule = new() }, cancellationToken);

    /// <summary>Removes a schedule, if it exists. Jobs that it has added continue.</summary>
    /// <param name="id">The id of the schedule.</param>
    /// <param name="cancellationToken">Ends the wait. The change can still be stored.</param>
    /// <returns>Completes when a quorum has stored the change.</returns>
    /// <exception cref="SwarmException">FailedPrecondition: the code has this schedule.</exception>
    public virtual Task RemoveAsync(string id, CancellationToken cancellationToken = default) =>
        _client.Sink.SendAsync(new ClaimCommand { ScheduleId = CheckId(id), RemoveSchedule = new() }, cancellationToken);

    private string CheckId(string id)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(ClaimArguments.CheckKey(id).Length, ClaimLimits.MaxScheduleIdLength);
        return _client.Catalog.FindQueue(id) is { Offer.Schedule: not null } declared ? declared.Name : id;
    }
}
