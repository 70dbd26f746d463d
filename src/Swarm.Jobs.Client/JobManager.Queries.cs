// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Swarm.Api.Ext;
using Swarm.Core;
using HistoryClient = Swarm.Api.Ext.JobHistory.JobHistoryClient;
using JobList = Swarm.Api.Ext.ListJobsRequest.Types.List;
using Outcome = Swarm.Api.Ext.JobRun.Types.Outcome;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

// Lookups, lists, statistics and waits.
internal sealed partial class JobManager
{
    private const int HistoryPageSize = 200;
    private const int MaxLookups = 8;

    // The leader limits each caller's concurrent history calls, but thousands of awaited jobs can complete at once. Unlike SemaphoreSlim,
    // a channel resumes its waiters without a hop through the thread pool.
    private readonly Channel<bool> _lookups = Channel.CreateBounded<bool>(MaxLookups);

    public async Task<JobInfo?> FindAsync(string id, CancellationToken cancellationToken = default)
    {
        if (ToTarget(id) is not { } target)
        {
            return null;
        }

        Claim? stored;
        try
        {
            stored = (await connection.SendAsync(target.WithGet(new()), cancellationToken)).Claim;
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.PermissionDenied)
        {
            // A read-only client cannot send commands.
            return await FindInHistoryAsync();
        }

        try
        {
            // Once a job succeeds, only the history has its arguments.
            return stored is not null && stored.State != State.Succeeded ? ToInfo(stored) : await FindInHistoryAsync();
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.PermissionDenied)
        {
            // An enqueue-only client cannot read the history.
            return stored is null ? null : ToInfo(stored);
        }

        async Task<JobInfo?> FindInHistoryAsync() =>
            await FindDetailsAsync(target, cancellationToken) is { } details ? ToInfo(details.Job, !details.IsStored) : null;
    }

    public async Task<IReadOnlyList<JobAttemptInfo>?> GetAttemptsAsync(string id, CancellationToken cancellationToken = default)
    {
        if (ToTarget(id) is not { } target || await FindDetailsAsync(target, cancellationToken) is not { } details)
        {
            return null;
        }

        return [.. details.Runs.Where(static run => run.StartedMs > 0).Select(run => ToAttempt(run, details))];
    }

    public async Task<IReadOnlyList<JobInfo>> ListAsync(JobListOptions? options = null, CancellationToken cancellationToken = default)
    {
        options ??= new JobListOptions();
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Limit, 1);
        if (!Enum.IsDefined(options.State.GetValueOrDefault()))
        {
            throw new ArgumentOutOfRangeException(nameof(options), options.State, "State is not a defined JobState.");
        }

        ClaimCommand after = options.After is null
            ? new ClaimCommand()
            : ToTarget(options.After) ?? throw new ArgumentException("After must be a job ID from the previous page.", nameof(options));
        var jobs = new List<JobInfo>();
        foreach (string work in await SelectWorkAsync(options, cancellationToken))
        {
            if (jobs.Count == options.Limit || string.CompareOrdinal(work, after.Work) < 0)
            {
                continue;
            }

            var request = new ListClaimsRequest
            {
                Work = work,
                Limit = (uint)(options.Limit - jobs.Count),
                After = work == after.Work ? after.Key : "",
            };
            if (options.State is { } state)
            {
                request.States.Add((State)state);
            }

            jobs.AddRange((await connection.ListAsync(request, cancellationToken)).Select(job => ToInfo(job)));
        }

        return jobs;
    }

    public async IAsyncEnumerable<JobInfo> ListHistoryAsync(
        JobHistoryOptions options,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(options);
        var request = new ListJobsRequest
        {
            Work = ToWork(options.Kind),
            List = options.State switch
            {
                JobState.Succeeded => JobList.Succeeded,
                JobState.Failed => JobList.Failed,
                JobState.Canceled => JobList.Canceled,
                _ => throw new ArgumentOutOfRangeException(nameof(options), options.State, "Use ListAsync for waiting and running jobs."),
            },
            Partition = options.Partition ?? "",
            FromMs = options.Since?.ToUnixTimeMilliseconds() ?? 0,
            Limit = HistoryPageSize,
        };
        do
        {
            ListJobsResponse page = await connection.ReadAsync(
                (invoker, call) => new HistoryClient(invoker).ListJobsAsync(request, call),
                cancellationToken
            );
            for (int i = 0; i < page.Jobs.Count; i++)
            {
                yield return ToInfo(page.Jobs[i], page.IsArchived.ElementAtOrDefault(i));
            }

            request = request.WithPageToken(page.NextPageToken);
        } while (request.PageToken.Length > 0);
    }

    public async Task<IReadOnlyList<JobKindStatistics>> GetStatisticsAsync(TimeSpan period, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(period, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(period, TimeSpan.FromHours(ClaimLimits.MaxHistoryHours));
        bool byHour = period.TotalMinutes > ClaimLimits.MaxHistoryMinutes;
        var request = new GetJobReportRequest
        {
            ByHour = byHour,
            Periods = (uint)Math.Ceiling(byHour ? period.TotalHours : period.TotalMinutes),
        };
        List<WorkStatus> kinds = await ListKindsAsync(cancellationToken);
        JobReport report = await connection.ReadAsync(
            (invoker, call) => new HistoryClient(invoker).GetReportAsync(request, call),
            cancellationToken
        );
        return [.. kinds.Join(report.Queues, static kind => kind.Work, static sums => sums.Work, ToStatistics)];
    }

    public Task<JobResult> WaitAsync(string id, CancellationToken cancellationToken = default) =>
        WaitAsync(id, JobWaitUntil.Completed, cancellationToken);

    public async Task<JobResult> WaitAsync(string id, JobWaitUntil until, CancellationToken cancellationToken = default)
    {
        if (!Enum.IsDefined(until))
        {
            throw new ArgumentOutOfRangeException(nameof(until));
        }

        ClaimCommand target = ToTarget(id) ?? throw UnknownJob(id);
        long seenAddedMs = 0;
        while (true)
        {
            if (await connection.WatchAsync(target.Work, target.Key, IsEnough, cancellationToken) is { } job)
            {
                return GetResult(job, isArchived: false);
            }

            // If the awaited job was deleted, an earlier job with the same key must not stand in for it.
            if (await FindDetailsAsync(target, cancellationToken) is not { } details || details.Job.Job.AddedMs < seenAddedMs)
            {
                throw UnknownJob(id);
            }

            // If the job is stored, it was enqueued between the two reads, so watch it again.
            if (!details.IsStored)
            {
                return GetResult(details.Job, isArchived: true);
            }
        }

        bool IsEnough(Claim open)
        {
            seenAddedMs = open.Job.AddedMs;
            return until == JobWaitUntil.FirstFailure && open.Failures > 0;
        }
    }

    private static SwarmException UnknownJob(string id) =>
        new(
            SwarmErrorCode.NotFound,
            $"the job '{UntrustedText.Sanitize(id)}' does not exist. It was never enqueued, was deleted, or is older than the history. "
                + "Use the ID that EnqueueAsync returned, which has the form 'kind:key'"
        )
        {
            Reason = ClaimReasons.ClaimNotFound,
        };

    private static DateTimeOffset? ToTime(long? milliseconds) =>
        milliseconds > 0 ? DateTimeOffset.FromUnixTimeMilliseconds(milliseconds.Value) : null;

    private static string? NullIfEmpty(string? text) => string.IsNullOrEmpty(text) ? null : text;

    private static JobError? ToError(string message, string type) =>
        message.Length == 0 ? null : new JobError { Message = message, ExceptionType = NullIfEmpty(type) };

    private static JobAttemptInfo ToAttempt(JobRun run, JobDetails details) =>
        new()
        {
            Number = int.CreateSaturating(run.Number),
            Outcome = run.Outcome switch
            {
                Outcome.Running => JobAttemptOutcome.Running,
                Outcome.Succeeded => JobAttemptOutcome.Succeeded,
                Outcome.Failed or Outcome.Retried => JobAttemptOutcome.Failed,
                Outcome.Canceled => JobAttemptOutcome.Canceled,
                Outcome.Lost => JobAttemptOutcome.Lost,
                _ => JobAttemptOutcome.Interrupted,
            },
            StartedAt = DateTimeOffset.FromUnixTimeMilliseconds(run.StartedMs),
            EndedAt = ToTime(run.EndedMs),
            Duration = TimeSpan.FromMilliseconds(run.DurationMs),
            Host = run.Host,
            Error = ToError(run.Error, run.ErrorType),
            StackTrace = details.StackTraces.GetValueOrDefault(run.StackTraceId),
            TraceId = NullIfEmpty(run.TraceId),
        };

    private static JobKindStatistics ToStatistics(WorkStatus kind, JobReport.Types.Queue sums) =>
        new()
        {
            Kind = ClaimIds.GetName(kind.Work),
            Queue = kind.Queue,
            IsPaused = kind.IsPaused,
            IsQueuePaused = kind.IsQueuePaused,
            Waiting = kind.Waiting,
            Running = kind.Running,
            Failed = kind.Failed,
            OldestDueAt = ToTime(sums.OldestMs),
            PeriodStart = DateTimeOffset.FromUnixTimeMilliseconds(sums.KnownSinceMs),
            SucceededInPeriod = sums.Total.Succeeded,
            FailedInPeriod = sums.Total.Failed,
            CanceledInPeriod = sums.Total.Canceled,
            MeanDuration = TimeSpan.FromMilliseconds(sums.Total.DurationMs) / Math.Max(1, sums.Total.Attempts),
        };

    private JobInfo ToInfo(Claim claim, bool isArchived = false) =>
        new()
        {
            Id = GetId(claim),
            UniqueKey = claim.Key,
            Kind = ClaimIds.GetName(claim.Work),
            Queue = claim.Explanation.Queue,
            State = (JobState)claim.State,
            IsArchived = isArchived,
            WaitReason = (JobWaitReason)claim.Explanation.WaitReason,
            AddedAt = DateTimeOffset.FromUnixTimeMilliseconds(claim.Job.AddedMs),
            StartedAt = ToTime(claim.Job.LastRun?.StartedMs),
            EndedAt = claim.State > State.Running ? ToTime(claim.SinceMs) : null,
            Host = NullIfEmpty(claim.Job.LastRun?.Host),
            Failures = (int)claim.Failures,
            Error = ToError(claim.Error, claim.Job.ErrorType),
            Progress = claim.Explanation.Progress is { } progress
                ? new JobProgress { Fraction = progress.Fraction, Text = progress.Text }
                : null,
            // A tab marks a zero value for the host that reads the job. JSON strings can't contain one.
            ArgumentsJson = NullIfEmpty(claim.Job.Arguments.ToStringUtf8().Replace("\t", "", StringComparison.Ordinal)),
            Result = claim.Job.Result.IsEmpty ? null : connection.CreateResult(claim.Job.Result.ToStringUtf8()),
        };

    private JobResult GetResult(Claim job, bool isArchived) =>
        job.State switch
        {
            State.Succeeded when job.Job is { LastRun.ReturnedResult: true, Result.IsEmpty: true } => throw new SwarmException(
                SwarmErrorCode.NotFound,
                $"{ClaimIds.Describe(job)} succeeded, but its result was not retained. Give the job a UniqueKey, or use EnqueueAndWaitAsync"
            ),
            State.Succeeded => connection.CreateResult(job.Job.Result.ToStringUtf8()),
            State.Canceled => throw new SwarmException(SwarmErrorCode.Aborted, $"{ClaimIds.Describe(job)} was canceled"),
            State.Failed => throw new JobFailedException($"{ClaimIds.Describe(job)} failed: {job.Error}", ToInfo(job, isArchived)),
            _ => throw new JobFailedException($"an attempt of {ClaimIds.Describe(job)} failed: {job.Error}", ToInfo(job)),
        };

    private async Task<JobDetails?> FindDetailsAsync(ClaimCommand target, CancellationToken cancellationToken)
    {
        var request = new GetJobRequest { Work = target.Work, Key = target.Key };
        await _lookups.Writer.WriteAsync(true, cancellationToken);
        try
        {
            return await connection.ReadAsync((invoker, call) => new HistoryClient(invoker).GetJobAsync(request, call), cancellationToken);
        }
        catch (SwarmException e) when (IsMissing(e))
        {
            return null;
        }
        finally
        {
            _lookups.Reader.TryRead(out _);
        }
    }

    private async Task<string[]> SelectWorkAsync(JobListOptions options, CancellationToken cancellationToken)
    {
        string? work = options.Kind is null ? null : ToWork(options.Kind);
        string? queue = options.Queue is null ? null : ToQueue(options.Queue);
        if (work is not null && queue is null)
        {
            return [work];
        }

        List<WorkStatus> kinds = await ListKindsAsync(cancellationToken);
        return [.. kinds.Where(k => (work is null || k.Work == work) && (queue is null || k.Queue == queue)).Select(static k => k.Work)];
    }

    private async Task<List<WorkStatus>> ListKindsAsync(CancellationToken cancellationToken)
    {
        ListWorkResponse all = await connection.ReadAsync(
            static (invoker, call) => new Claims.ClaimsClient(invoker).ListWorkAsync(new ListWorkRequest(), call),
            cancellationToken
        );
        IEnumerable<WorkStatus> kinds = all.Work.Where(static w => ClaimIds.GetKind(w.Work) == WorkKind.Job);
        return [.. kinds.OrderBy(static w => w.Work, StringComparer.Ordinal)];
    }
}
