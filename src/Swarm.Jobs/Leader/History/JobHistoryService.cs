// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Store;
using Cause = Swarm.Api.Ext.ListJobCausesResponse.Types.Cause;
using Host = Swarm.Api.Ext.ListHostsResponse.Types.Host;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

/// <summary>The gRPC service that reports current and past queue activity. Runs only on the leader. Thread-safe.</summary>
/// <param name="claims">Provides job progress and limits concurrent calls.</param>
/// <param name="feature">Provides the clock and the controller.</param>
/// <param name="mailbox">Runs all searches, so that they use at most one thread and never delay writes.</param>
/// <param name="read">Gets an up-to-date view of the store.</param>
internal sealed class JobHistoryService(
    ClaimService claims,
    FeatureContext feature,
    Mailbox mailbox,
    Func<CancellationToken, Task<StoreView>> read
) : JobHistory.JobHistoryBase
{
    private const int MaxOffset = 10_000;
    private const int ShortList = 10;

    private readonly IndexReader _index = new(feature, mailbox.Time);

    private DateTimeOffset Now => feature.Time.GetUtcNow();

    public override Task<JobReport> GetReport(GetJobReportRequest request, ServerCallContext context) =>
        RunAsync(context, async (state, search) =>
        {
            int max = request.ByHour ? ClaimLimits.MaxHistoryHours : ClaimLimits.MaxHistoryMinutes;
            ClaimErrors.Require(request.Periods > 0 && request.Periods <= max, $"the number of periods must be between 1 and {max}");
            Dictionary<string, WorkStatus> queues = SelectQueues(state, request.Work).ToDictionary(static queue => queue.Work);
            long now = Now.ToUnixTimeMilliseconds();
            JobReport report = await _index.ReadAsync(
                (index, head) => ReadIndex(index, head, queues, now, withPartitions: request.Work.Length > 0)
            );

            var sums = new PeriodSums(request.ByHour, (int)request.Periods, now);
            foreach (JobReport.Types.Queue queue in report.Queues)
            {
                (queue.Total, queue.KnownSinceMs) = sums.Add(state, queues[queue.Work]);
                await search.StepAsync((int)request.Periods);
            }

            report.Periods.Add(sums.Known);
            report.KnownSinceMs = sums.KnownSinceMs;
            return report;
        });

    public override Task<ListJobCausesResponse> ListCauses(ListJobCausesRequest request, ServerCallContext context) =>
        RunAsync(context, async (state, _) =>
        {
            RequireLimit(request.Limit);
            ClaimErrors.Require(request.Offset <= MaxOffset, $"the offset cannot exceed {MaxOffset}. Search by error text instead");
            string[] queues = [.. SelectQueues(state, request.Work).Select(static queue => queue.Work)];
            ListJobCausesResponse response = await _index.ReadAsync((index, head) => ReadCauses(index, head, queues, request));
            foreach (Cause cause in response.Causes)
            {
                cause.Example = ClaimExplanation.AddTo(ClaimExplanation.RemoveData(cause.Example), work: null, Now);
            }

            return response;
        });

    public override Task<ListJobsResponse> ListJobs(ListJobsRequest request, ServerCallContext context) =>
        RunAsync(context, async (state, search) =>
        {
            RequireLimit(request.Limit);
            ClaimErrors.Require(Enum.IsDefined(request.List), "the leader does not support this job list. Upgrade all managers");
            WorkStatus queue = GetQueue(state, request.Work);
            ListJobsResponse response = await search.ListAsync(request, queue, Now.ToUnixTimeMilliseconds());
            await ExplainAsync(response.Jobs, queue);
            return response;
        });

    public override Task<JobDetails> GetJob(GetJobRequest request, ServerCallContext context) => RunAsync(context, async (state, search) =>
        {
            ClaimErrors.Require(ClaimIds.IsValidKey(request.Key), "the job ID is not valid");
            request = request.WithWork(await ResolveKindAsync(state, search, request));
            WorkStatus queue = GetQueue(state, request.Work);
            Claim? stored = ClaimRecords.FindClaim(state, ClaimIds.Of(request.Work, request.Key));
            stored = stored is not null && (request.AddedMs == 0 || request.AddedMs == ClaimExplanation.GetAddedMs(stored)) ? stored : null;
            List<JobRun> runs = await search.FindRunsAsync(
                request.Work,
                request.Key,
                stored is null ? request.AddedMs : ClaimExplanation.GetAddedMs(stored)
            );
            JobDetails details = Describe(state, request, stored, runs);
            await ExplainAsync([details.Job], queue);
            if (request.WithMembers && stored is not null && (stored.Job.WaitsForBatch || stored.Job.BatchCounts is not null))
            {
                details.Members.Add(await search.FindMembersAsync(stored));
            }

            if (FeatureCaller.From(context).Role == CallerRole.ReadOnlyClient)
            {
                ClaimExplanation.RemoveData(details.Job);
                details.HasData = false;
            }

            return details;
        });

    public override Task<ListMatchesResponse> ListMatches(ListMatchesRequest request, ServerCallContext context) =>
        RunAsync(context, async (_, search) =>
        {
            ClaimErrors.Require(ClaimIds.IsValidKey(request.Text), $"the search text must be 1 to {ClaimLimits.MaxKeyLength} characters");
            return new ListMatchesResponse { Matches = { await search.FindMatchesAsync(request.Text) } };
        });

    public override Task<ListHostsResponse> ListHosts(ListHostsRequest request, ServerCallContext context) =>
        RunAsync(context, (_, _) =>
            _index.ReadAsync(
                static (index, _) =>
                    new ListHostsResponse
                    {
                        Hosts = { index.Hosts.Values.Where(static host => !host.Lease.IsExpired).Select(host => Describe(index, host)) },
                    }
            )
        );

    // A key identifies one job across all names of a renamed kind: the stored job, or else the newest one in the history.
    private static async Task<string> ResolveKindAsync(StoreView state, JobSearch search, GetJobRequest request)
    {
        string[] names = [request.Work, .. KindDeclarations.GetOtherNames(request.Work, work => ClaimRecords.FindWork(state, work))];
        if (names.Length == 1 || request.AddedMs != 0)
        {
            return request.Work;
        }

        if (Array.Find(names, work => ClaimRecords.FindClaim(state, ClaimIds.Of(work, request.Key)) is not null) is { } stored)
        {
            return stored;
        }

        string newest = request.Work;
        long newestMs = 0;
        foreach (string name in names)
        {
            if (await search.FindRunsAsync(name, request.Key, 0) is [var run, ..] && run.AddedMs > newestMs)
            {
                newest = name;
                newestMs = run.AddedMs;
            }
        }

        return newest;
    }

    private static void RequireLimit(uint limit) =>
        ClaimErrors.Require(limit is > 0 and <= ClaimLimits.MaxBatch, $"the limit must be between 1 and {ClaimLimits.MaxBatch}");

    private static WorkStatus GetQueue(StoreView state, string work) =>
        ClaimRules.Of(work).IsJob && ClaimRecords.FindWork(state, work) is { IsRemoved: false } queue
            ? queue
            : throw new SwarmException(
                SwarmErrorCode.NotFound,
                $"there is no job kind '{UntrustedText.Truncate(UntrustedText.Sanitize(work), ClaimLimits.MaxKeyLength)}'"
            )
            {
                Reason = ClaimReasons.WorkNotFound,
            };

    private static IEnumerable<WorkStatus> SelectQueues(StoreView state, string work) =>
        work.Length > 0 ? [GetQueue(state, work)] : ClaimRecords.GetAllWork(state).Where(IsReported);

    // Include a kind's former name if it has job history.
    private static bool IsReported(WorkStatus work) =>
        ClaimRules.Of(work.Work).IsJob && (KindDeclarations.IsListed(work) || (!work.IsRemoved && work.Minute is not null));

    private static JobReport ReadIndex(
        ClaimIndex index,
        IStoreReader head,
        Dictionary<string, WorkStatus> queues,
        long nowMs,
        bool withPartitions
    )
    {
        WorkIndex[] selected = [.. index.Work.Values.Where(work => queues.ContainsKey(work.Id))];
        return new JobReport
        {
            NowMs = nowMs,
            Queues =
            {
                selected.Select(work => new JobReport.Types.Queue
                {
                    Work = work.Id,
                    OldestMs = work.Backlog.FindOldestMs(nowMs),
                    Retrying = (uint)work.Backlog.Retrying.Count,
                }),
            },
            Partitions =
            {
                (withPartitions ? selected : [])
                    .SelectMany(static work => work.Backlog.Partitions)
                    .OrderByDescending(static partition => partition.Value)
                    .Take(ShortList)
                    .Select(static partition => new JobReport.Types.Partition { Name = partition.Key, Waiting = (uint)partition.Value }),
            },
            NextSchedules =
            {
                selected
                    .SelectMany(static work => work.Schedules.Due.Take(ShortList))
                    .OrderBy(static schedule => schedule.Due)
                    .Take(ShortList)
                    .Select(schedule => ScheduledJobs.AddLastJob(head, ClaimRecords.FindSchedule(head, schedule.Id)!))
                    .Select(schedule => ClaimExplanation.RemoveData(schedule, HistoryRecords.FindRuns(head, schedule))),
            },
        };
    }

    private static ListJobCausesResponse ReadCauses(ClaimIndex index, IStoreReader head, string[] queues, ListJobCausesRequest request)
    {
        WorkIndex[] selected = [.. queues.Select(id => index.Work.GetValueOrDefault(id)).OfType<WorkIndex>()];
        IEnumerable<Cause> causes = selected
            .SelectMany(static work => work.Backlog.Causes, static (work, cause) => (work.Id, cause.Key, Jobs: cause.Value))
            .OrderByDescending(static cause => (cause.Jobs.Count, cause.Key.Cause))
            .Skip((int)request.Offset)
            .Take((int)request.Limit)
            .Select(cause => new Cause
            {
                Work = cause.Id,
                Id = cause.Key.Cause,
                IsRetrying = cause.Key.IsRetrying,
                Count = (uint)cause.Jobs.Count,
                FirstMs = cause.Jobs.Max.SinceMs,
                LastMs = cause.Jobs.Min.SinceMs,
                Example = ClaimRecords.FindClaim(head, cause.Jobs.Min.Id),
            });
        return new ListJobCausesResponse { Causes = { causes }, Total = (uint)selected.Sum(static work => work.Backlog.Causes.Count) };
    }

    private static Host Describe(ClaimIndex index, HostIndex host)
    {
        var described = new Host { Lease = host.Lease.Clone(), Offers = (uint)host.Lease.Offers.Count };
        described.Lease.Offers.Clear();
        foreach (WorkIndex work in host.Lease.Offers.Select(offer => index.Work.GetValueOrDefault(offer.Work)).OfType<WorkIndex>())
        {
            bool holdsOnlyClaim =
                work.Rules.IsSingleton && index.Claims.GetValueOrDefault(ClaimIds.Of(work.Id, "0"))?.LeaseId == host.Lease.Id;
            if ((holdsOnlyClaim ? 1 : host.GetLoad(work.Id)) is > 0 and var count)
            {
                described.Running[work.Id] = (uint)count;
            }
        }

        return described;
    }

    private static JobDetails Describe(StoreView state, GetJobRequest request, Claim? stored, List<JobRun> runs)
    {
        // A released attempt can outlive the record of the job's completion, and says nothing about its outcome.
        if (stored is null && runs.TrueForAll(static run => run.Outcome == JobRun.Types.Outcome.Released))
        {
            throw new SwarmException(
                SwarmErrorCode.NotFound,
                $"{ClaimIds.Describe(request.Work)} has no job '{request.Key}'. "
                    + "It was never enqueued, was deleted, or is older than the history"
            )
            {
                Reason = ClaimReasons.ClaimNotFound,
            };
        }

        Claim claim = stored ?? JobSearch.ToClaim(request.Work, runs[0]);
        var details = new JobDetails
        {
            Job = claim,
            IsStored = stored is not null,
            HasData = stored is not null && stored.State != State.Succeeded,
        };
        if (claim.State == State.Succeeded)
        {
            JobRun kept = runs.Find(static run => run.HasData) ?? new();
            claim.Job.Result = stored?.Job.Result ?? kept.Result;
            details.HasData = kept.HasData;
            claim.Job.Arguments = kept.Arguments;
            claim.Job.Headers = kept.Headers;
        }

        // The job retains its last attempt even after it is pruned from the history.
        if (stored?.Job.LastRun is { } last && !runs.Exists(run => (run.StartedMs, run.Outcome) == (last.StartedMs, last.Outcome)))
        {
            bool hasError = last.Outcome is JobRun.Types.Outcome.Failed or JobRun.Types.Outcome.Retried;
            details.Runs.Add(hasError ? last.WithError(claim.Error).WithErrorType(claim.Job.ErrorType) : last);
        }

        details.Runs.Add(runs.Select(ClaimExplanation.RemoveData));
        foreach (ulong id in details.Runs.Select(static run => run.StackTraceId).Distinct())
        {
            if (HistoryRecords.Find(state, HistoryRecords.GetStackTraceId(request.Work, id)) is { } record)
            {
                details.StackTraces[id] = record.StackTrace;
            }
        }

        string batch = claim.Job.WaitsForBatch ? ClaimIds.Of(claim) : claim.Job.Batch;
        details.Batch = ClaimRecords.ReadBatch(state.Get<Resource>(ClaimRecords.GetBatchId(batch)));
        return details;
    }

    private Task ExplainAsync(IList<Claim> jobs, WorkStatus queue)
    {
        foreach (Claim job in jobs)
        {
            ClaimExplanation.AddTo(job, queue, Now);
        }

        return claims.ExplainAsync(jobs);
    }

    private async Task<T> RunAsync<T>(ServerCallContext context, Func<StoreView, JobSearch, Task<T>> run)
    {
        using ClaimService.CallSlot slot = claims.Enter($"history {FeatureCaller.From(context).NodeId}");
        StoreView state = await read(context.CancellationToken);
        return await mailbox.RunAsync(() => run(state, new JobSearch(state, _index, mailbox, context.CancellationToken)));
    }
}
