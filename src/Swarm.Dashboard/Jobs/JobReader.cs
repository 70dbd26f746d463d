// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Microsoft.AspNetCore.Http;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Http;
using Swarm.Dashboard.Rows;
using Swarm.Jobs;
using JobList = Swarm.Api.Ext.ListJobsRequest.Types.List;
using Outcome = Swarm.Api.Ext.ScheduleOccurrence.Types.Outcome;

namespace Swarm.Dashboard.Jobs;

/// <summary>Handles a single job, schedule or host query. See the package README for the query parameters.</summary>
/// <param name="http">The request.</param>
/// <param name="client">The client used to query the leader.</param>
/// <param name="privacy">Controls what the user may see.</param>
/// <param name="traceUrl">The <c>SwarmDashboardOptions.TraceUrl</c> template.</param>
internal sealed class JobReader(HttpContext http, SwarmClient client, JobPrivacy privacy, string? traceUrl)
{
    private const int PageSize = 50;
    private const int MaxOffset = 10_000;

    private string Work => ToWork(http.GetText("work"));

    private CancellationToken Cancel => http.RequestAborted;

    public async Task<KindReport> ReadReportAsync()
    {
        (int periods, bool byHour) = http.GetText("range") switch
        {
            "" or "hour" => (60, false),
            "day" => (ClaimLimits.MaxHistoryMinutes, false),
            "month" => (30 * 24, true),
            _ => throw new SwarmException(SwarmErrorCode.InvalidArgument, "'range' must be hour, day or month"),
        };
        var request = new GetJobReportRequest
        {
            Work = Work,
            Periods = (uint)periods,
            ByHour = byHour,
        };
        JobReport report = await client.ReadHistoryAsync((api, call) => api.GetReportAsync(request, call), Cancel);
        long step = byHour ? TimeSpan.MillisecondsPerHour : TimeSpan.MillisecondsPerMinute;
        return new KindReport(
            ToTime(report.NowMs),
            step,
            ToTime(report.NowMs - (report.NowMs % step) - ((periods - 1) * step)),
            [.. report.Periods.Select(static period => CreateRow(period, period.StartMs))],
            [
                .. report.Queues.Select(static q => new KindRow(
                    q.Work,
                    CreateRow(q.Total, q.KnownSinceMs),
                    ClaimRows.ToTime(q.OldestMs),
                    q.Retrying
                )),
            ],
            [.. report.Partitions.Select(static partition => new PartitionRow(partition.Name, partition.Waiting))],
            [.. report.NextSchedules.Select(CreateRow)]
        );
    }

    public async Task<ListPage<CauseRow>> ListCausesAsync()
    {
        int offset = (int)http.GetNumber("page", max: MaxOffset);
        var request = new ListJobCausesRequest
        {
            Work = Work,
            Offset = (uint)offset,
            Limit = PageSize,
        };
        ListJobCausesResponse response = await client.ReadHistoryAsync((api, call) => api.ListCausesAsync(request, call), Cancel);
        IEnumerable<CauseRow> rows = response.Causes.Select(cause => new CauseRow(
            cause.Work,
            ClaimRows.FormatCause(cause.Id),
            cause.IsRetrying,
            cause.Count,
            ToTime(cause.FirstMs),
            ToTime(cause.LastMs),
            ClaimRows.Create(cause.Example, privacy)
        ));
        int next = offset + PageSize;
        return new([.. rows], next < response.Total ? next.ToString(CultureInfo.InvariantCulture) : null);
    }

    public async Task<ListPage<ClaimRow>> ListJobsAsync()
    {
        var request = new ListJobsRequest
        {
            Work = Work,
            List =
                Enum.TryParse(http.GetText("list"), ignoreCase: true, out JobList list) && Enum.IsDefined(list)
                    ? list
                    : throw new SwarmException(
                        SwarmErrorCode.InvalidArgument,
                        "'list' must be waiting, running, retrying, failed, succeeded or canceled"
                    ),
            Partition = http.GetText("partition"),
            ErrorText = http.GetText("error"),
            Cause = ClaimRows.ParseCause(http.GetText("cause")),
            FromMs = http.GetNumber("from"),
            UntilMs = http.GetNumber("until"),
            Limit = PageSize,
            PageToken = http.GetText("page"),
        };
        if (request.ErrorText.Length > 0 && !privacy.CanRead)
        {
            // Repeated searches could leak the error messages one character at a time.
            throw new SwarmException(SwarmErrorCode.PermissionDenied, "searching error messages requires permission to read arguments");
        }

        ListJobsResponse response = await client.ReadHistoryAsync((api, call) => api.ListJobsAsync(request, call), Cancel);
        return new([.. response.Jobs.Select(job => ClaimRows.Create(job, privacy))], RowText.OrNull(response.NextPageToken));
    }

    public async Task<JobPage> ReadJobAsync()
    {
        var request = new GetJobRequest
        {
            Work = Work,
            Key = http.GetText("key"),
            AddedMs = http.GetNumber("added"),
            WithMembers = true,
        };
        JobDetails details = await client.ReadHistoryAsync((api, call) => api.GetJobAsync(request, call), Cancel);
        JobRecord job = details.Job.Job;
        BatchRecord.Types.Counts? ended = job.BatchCounts ?? details.Batch?.Ended;
        BatchRecord? open = job.BatchCounts is null ? details.Batch : null;
        return new JobPage(
            ClaimRows.Create(details.Job, privacy),
            details.IsStored,
            [.. details.Runs.Select(run => CreateRow(run, details))],
            details.HasData && privacy.CanRead ? ReadData(job) : null
        )
        {
            Queue = RowText.OrNull(details.Job.Explanation.Queue),
            Result = privacy.Data(job.Result),
            Group = job.Occurrence is null ? RowText.OrNull(job.Group) : null,
            Priority = job.Priority,
            Schedule = job.Occurrence?.ScheduleId,
            After = ToLink(job.After),
            Batch = ToLink(job.Batch),
            Members =
                details.Members.Count == 0
                    ? null
                    : [.. details.Members.Select(static m => new MemberRow(m.Work, m.Key, RowText.Of(m.State), m.Job.AddedMs))],
            BatchCounts = ended is null
                ? null
                : new BatchRow(open?.Open ?? 0, ended.Succeeded, ended.Failed, ended.Canceled, open?.IsClosed ?? true),
        };
    }

    public async Task<ListPage<ScheduleRow>> ListSchedulesAsync()
    {
        IReadOnlyList<JobSchedule> all = await client.ReadSchedulesAsync(
            http.GetText("prefix"),
            http.GetText("page"),
            PageSize + 1,
            Cancel
        );
        return new([.. all.Take(PageSize).Select(CreateRow)], all.Count > PageSize ? all[PageSize - 1].Id : null);
    }

    public async Task<ScheduleRow> ReadScheduleAsync()
    {
        JobSchedule schedule = await client.ReadScheduleAsync(http.GetText("id"), Cancel);
        IReadOnlyList<Claim> open = await ScheduleJobs.FindOpenAsync(client, schedule, Cancel);
        return CreateRow(schedule, [.. open.Take(PageSize).Select(CreateOpenRun)]);
    }

    public async Task<IReadOnlyList<MatchRow>> FindAsync()
    {
        var request = new ListMatchesRequest { Text = http.GetText("text") };

        // A lookup also knows a kind's former names, and IDs that are too long to search for.
        MatchRow[] exact = await client.Jobs.FindAsync(request.Text, Cancel) is { } job ? [new(ToWork(job.Kind), job.UniqueKey)] : [];
        if (exact.Length > 0 && !ClaimIds.IsValidKey(request.Text))
        {
            return exact;
        }

        ListMatchesResponse response = await client.ReadHistoryAsync((api, call) => api.ListMatchesAsync(request, call), Cancel);
        return [.. exact.Union(response.Matches.Select(static match => new MatchRow(RowText.OrNull(match.Work), match.Id)))];
    }

    public async Task<IReadOnlyList<HostRow>> ListHostsAsync() =>
        [
            .. (await client.ReadHistoryAsync(static (api, call) => api.ListHostsAsync(new ListHostsRequest(), call), Cancel))
                .Hosts.Where(static host => !host.Lease.IsReplaced)
                .Select(static host => new HostRow(
                    host.Lease.NodeId,
                    host.Lease switch
                    {
                        { IsStopping: true } => "stopping",
                        { IsStarting: true } => "starting",
                        _ => "running",
                    },
                    host.Lease.Overload == Overload.None ? null : RowText.Of(host.Lease.Overload),
                    host.Running
                )),
        ];

    private static string ToWork(string kind) =>
        kind.Length == 0 || kind.Contains('/', StringComparison.Ordinal) ? kind.ToLowerInvariant() : ClaimIds.OfWork(WorkKind.Job, kind);

    private static DateTimeOffset ToTime(long milliseconds) => DateTimeOffset.FromUnixTimeMilliseconds(milliseconds);

    private static MatchRow? ToLink(string claimId) =>
        claimId.Split('/', 3) is [var kind, var name, var key] ? new($"{kind}/{name}", key) : null;

    private static PeriodRow CreateRow(JobPeriod p, long startMs) =>
        new(ToTime(startMs), p.Succeeded, p.Failed, p.Retried, p.MaxWaiting, p.Attempts, p.WaitedMs, p.DurationMs, p.MaxDurationMs);

    private JobData ReadData(JobRecord job) =>
        new(
            privacy.Data(job.Arguments) ?? "",
            JobHeaders.Parser.ParseFrom(job.Headers).Values.ToDictionary(static h => h.Key, h => privacy.Header(h.Key, h.Value)),
            privacy.Data(job.Checkpoint)
        );

    private RunRow CreateRow(JobRun run, JobDetails details) =>
        ClaimRows.Create(run, privacy) with
        {
            StackTrace = details.StackTraces.GetValueOrDefault(run.StackTraceId),
            IsStackTraceGone = run.StackTraceId != 0 && !details.StackTraces.ContainsKey(run.StackTraceId),
            TraceUrl =
                run.TraceId.Length == 0
                    ? null
                    : traceUrl?.Replace(SwarmDashboardOptions.TraceIdPlaceholder, run.TraceId, StringComparison.Ordinal),
        };

    private RunRow CreateOpenRun(Claim job)
    {
        JobRun? attempt = job.State == Claim.Types.State.Running ? job.Job.LastRun : null;
        return new RunRow(job.Key, RowText.Of(job.State))
        {
            AddedMs = job.Job.AddedMs,
            ScheduledAt = ClaimRows.ToTime(job.Job.Occurrence.TimeMs),
            Started = ClaimRows.ToTime(attempt?.StartedMs ?? 0),
            Host = RowText.OrNull(attempt?.Host),
            Error = privacy.Error(job.Error),
        };
    }

    private ScheduleRow CreateRow(JobSchedule schedule) =>
        CreateRow(
            schedule,
            schedule.LastJob is { EndedMs: 0 } open
                ? [ClaimRows.Create(open, privacy) with { Outcome = RowText.Of(schedule.LastJobState) }]
                : []
        );

    private ScheduleRow CreateRow(JobSchedule schedule, RunRow[] open)
    {
        ScheduleStatus status = schedule.Status;
        IEnumerable<SkippedRow> skipped = status
            .History.Reverse()
            .Where(static time => time.Outcome is Outcome.Skipped or Outcome.Missed or Outcome.Paused)
            .Select(static time => new SkippedRow(
                time.Times?.First?.ToDateTimeOffset(),
                time.Times?.Last?.ToDateTimeOffset(),
                time.Count,
                time.Reason.Length > 0 ? time.Reason : RowText.Of(time.Outcome)
            ));
        return new ScheduleRow(
            schedule.Id,
            schedule.Work,
            schedule.Rule.Expression,
            schedule.Rule.TimeZone,
            [.. open, .. schedule.LastRuns.Select(run => ClaimRows.Create(run, privacy))],
            [.. skipped]
        )
        {
            Next = status.Rule.Length == 0 ? null : status.Next?.ToDateTimeOffset(),
            IsPaused = schedule.IsPaused,
            Dialect = schedule.Rule.Dialect.ToString().ToLowerInvariant(),
            NeverFires = status is { Rule.Length: > 0, Next: null },
            IsDeclared = schedule.IsDeclared,
            Open = status.History.LastOrDefault(static time => time.Outcome == Outcome.Running)?.Times?.First?.ToDateTimeOffset(),
            Problem = privacy.ScheduleProblem(status.Problem),
        };
    }
}
