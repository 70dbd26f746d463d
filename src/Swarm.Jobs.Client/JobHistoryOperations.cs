// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>Says what the queues of applications do, and what they have done. Thread-safe.</summary>
/// <remarks>
/// A queue is selected by its name or its id, such as <c>sendmail</c> or <c>job/sendmail</c>. All times in the results are milliseconds, and
/// points in time count from 1970. Each method throws a <see cref="SwarmException"/>: NotFound for an unknown queue, InvalidArgument for a
/// value out of its range, and Unavailable if there is no leader.
/// </remarks>
public class JobHistoryOperations
{
    /// <summary>The longest period that a report can cover, in minutes.</summary>
    public const int MaxReportMinutes = ClaimLimits.MaxHistoryMinutes;

    /// <summary>The maximum number of rows that one call can request.</summary>
    public const int MaxPageSize = ClaimLimits.MaxBatch;

    private const uint DefaultLimit = 100;

    private readonly SwarmClient _client;

    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
    protected JobHistoryOperations()
        : this(null!) { }

    internal JobHistoryOperations(SwarmClient client) => _client = client;

    private Claims.ClaimsClient ClaimsApi => new(_client.Invoker);

    private JobHistory.JobHistoryClient HistoryApi => new(_client.Invoker);

    /// <summary>Gets the numbers of jobs, their times and the backlog, by minute or by hour.</summary>
    /// <param name="queue">The queue. Default: empty, which means all queues.</param>
    /// <param name="periods">The number of periods, with the current one. At most 1,440 minutes or 744 hours. Default: 60.</param>
    /// <param name="byHour">True for hours. Default: minutes.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The periods that the history still has, and the sums of each queue.</returns>
    public virtual Task<JobReport> GetReportAsync(
        string queue = "",
        int periods = 60,
        bool byHour = false,
        CancellationToken cancellationToken = default
    )
    {
        var request = new GetJobReportRequest
        {
            Work = ToId(queue),
            Periods = uint.CreateSaturating(periods),
            ByHour = byHour,
        };
        return JobCalls.CallAsync(HistoryApi.GetReportAsync(request, cancellationToken: cancellationToken), cancellationToken);
    }

    /// <summary>Groups the jobs that have failed or wait for a retry. The errors of a group differ only in their values, such as ids.</summary>
    /// <param name="queue">The queue. Default: empty, which means all queues.</param>
    /// <param name="offset">The number of groups to skip. At most 10,000. Default: 0.</param>
    /// <param name="limit">The maximum number of groups. From 1 to 1,000. Default: 100.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The groups, the largest first.</returns>
    public virtual Task<ListJobCausesResponse> ListCausesAsync(
        string queue = "",
        int offset = 0,
        int limit = 100,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        var request = new ListJobCausesRequest
        {
            Work = ToId(queue),
            Offset = (uint)offset,
            Limit = uint.CreateSaturating(limit),
        };
        return JobCalls.CallAsync(HistoryApi.ListCausesAsync(request, cancellationToken: cancellationToken), cancellationToken);
    }

    /// <summary>Lists one page of the jobs of a queue, without their data.</summary>
    /// <param name="request">The queue, the list and the filters. A limit of 0 means 100. For the next page, set the token of the last response.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The jobs, and the token of the next page.</returns>
    public virtual Task<ListJobsResponse> ListJobsAsync(ListJobsRequest request, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        ListJobsRequest complete = request.WithWork(ToId(request.Work)).WithLimit(request.Limit == 0 ? DefaultLimit : request.Limit);
        return JobCalls.CallAsync(HistoryApi.ListJobsAsync(complete, cancellationToken: cancellationToken), cancellationToken);
    }

    /// <summary>Gets a job with its data, its last attempts and their stack traces. This also works after its end, while the history has it.</summary>
    /// <param name="id">The id of the job.</param>
    /// <param name="addedMs">Selects one of several jobs that had this id, by <see cref="JobRecord.AddedMs"/>. Default: 0, which means the newest.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The job. A client that may only read gets no data.</returns>
    /// <exception cref="SwarmException">NotFound: neither the queue nor the history has the job.</exception>
    public virtual Task<JobDetails> GetJobAsync(string queue, string id, long addedMs = 0, CancellationToken cancellationToken = default)
    {
        var request = new GetJobRequest
        {
            Work = ToId(queue),
            Key = id,
            AddedMs = addedMs,
        };
        return JobCalls.CallAsync(HistoryApi.GetJobAsync(request, cancellationToken: cancellationToken), cancellationToken);
    }

    /// <summary>Lists one page of schedules, each with its last ten runs.</summary>
    /// <param name="prefix">The beginning of their ids. Default: empty, which means all.</param>
    /// <param name="after">The last id of the previous page. Default: empty.</param>
    /// <param name="limit">The maximum number of schedules. From 1 to 1,000. Default: 100.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The schedules, in the ordinal order of their ids.</returns>
    public virtual async Task<IReadOnlyList<JobSchedule>> ListSchedulesAsync(
        string prefix = "",
        string after = "",
        int limit = 100,
        CancellationToken cancellationToken = default
    )
    {
        var request = new ListSchedulesRequest
        {
            Prefix = prefix,
            After = after,
            Limit = uint.CreateSaturating(limit),
            WithRuns = true,
        };
        return (
            await JobCalls.CallAsync(ClaimsApi.ListSchedulesAsync(request, cancellationToken: cancellationToken), cancellationToken)
        ).Schedules;
    }

    /// <summary>Gets a schedule with its last ten runs.</summary>
    /// <param name="id">The id of the schedule. It is case-sensitive.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="SwarmException">NotFound: the schedule does not exist.</exception>
    public virtual async Task<JobSchedule> GetScheduleAsync(string id, CancellationToken cancellationToken = default) =>
        await ListSchedulesAsync(id, limit: 1, cancellationToken: cancellationToken) is [var first] && first.Id == id
            ? first
            : throw new SwarmException(
                SwarmErrorCode.NotFound,
                $"the schedule '{ForeignText.Clean(id)}' does not exist. Its id is case-sensitive"
            )
            {
                Reason = ClaimReasons.ScheduleNotFound,
            };

    /// <summary>Finds schedules, jobs and keys by a part of their id.</summary>
    /// <param name="text">1 to 256 characters. Case is ignored, except for jobs that only the history has.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>At most 20 matches. Equal ids are first.</returns>
    public virtual async Task<IReadOnlyList<ListMatchesResponse.Types.Match>> FindAsync(
        string text,
        CancellationToken cancellationToken = default
    ) =>
        (
            await JobCalls.CallAsync(
                HistoryApi.ListMatchesAsync(new() { Text = text }, cancellationToken: cancellationToken),
                cancellationToken
            )
        ).Matches;

    /// <summary>Lists the hosts that have a lease, with what they run, and whether they are overloaded.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    public virtual async Task<IReadOnlyList<ListHostsResponse.Types.Host>> ListHostsAsync(CancellationToken cancellationToken = default) =>
        (await JobCalls.CallAsync(HistoryApi.ListHostsAsync(new(), cancellationToken: cancellationToken), cancellationToken)).Hosts;

    private static string ToId(string queue)
    {
        ArgumentNullException.ThrowIfNull(queue);
        return queue.Length == 0 || queue.Contains('/', StringComparison.Ordinal)
            ? queue.ToLowerInvariant()
            : ClaimIds.OfWork(WorkKind.Job, queue);
    }
}
