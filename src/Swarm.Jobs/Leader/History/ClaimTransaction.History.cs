// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Outcome = Swarm.Api.Ext.JobRun.Types.Outcome;

namespace Swarm.Jobs;

// Job history. Runs in the same transaction share a record, which keeps the per-run cost low for a busy queue.
internal sealed partial class ClaimTransaction
{
    private const int MaxRunsPerSchedule = 10;
    private const int MaxScheduleErrorLength = 200;

    // Searching the history counts toward the transaction size limit, at a discount. This bounds the work per transaction.
    private const int SearchDiscount = 16;
    private const int RawSearchDiscount = 64;

    // Stack traces are evicted oldest first, so one that is still in use is rewritten at this interval.
    private static readonly TimeSpan StackTraceRefresh = TimeSpan.FromHours(1);

    private SortedDictionary<string, List<JobRun>>? _runs;
    private Dictionary<string, (IEnumerator<Resource> Unread, HashSet<string> Keys)>? _successes;

    /// <summary>Checks whether the history proves that a job that is no longer stored succeeded.</summary>
    /// <remarks>Only generated keys qualify: a unique key may since have been reused by a job that was canceled or deleted.</remarks>
    public bool HasSucceeded(string claimId)
    {
        if (ClaimIds.GetKind(claimId) != WorkKind.Job || claimId.Split('/', 3) is not [_, var kind, var key])
        {
            return false;
        }

        string work = ClaimIds.OfWork(WorkKind.Job, kind);
        if (_runs?.GetValueOrDefault(work)?.Exists(run => run.Key == key && IsProof(run)) == true)
        {
            return true;
        }

        _successes ??= new(StringComparer.Ordinal);
        if (!_successes.TryGetValue(work, out var search))
        {
            string prefix = HistoryRecords.GetPrefix(HistorySeries.Successes, work);
            search.Unread = Store.ResourcesByKind(HistoryRecords.Kind, prefix).GetEnumerator();
            search.Keys = new(StringComparer.Ordinal);
            _successes.Add(work, search);
        }

        // The newest record comes first, and is usually the only one needed. A transaction parses each record at most once.
        while (!search.Keys.Contains(key) && search.Unread.MoveNext())
        {
            _bytes += ClaimRecords.GetSize(search.Unread.Current) / SearchDiscount;
            search.Keys.UnionWith(HistoryRecords.Read(search.Unread.Current)?.Runs.Where(IsProof).Select(static run => run.Key) ?? []);
        }

        return search.Keys.Contains(key);

        static bool IsProof(JobRun run) => run.Outcome == Outcome.Succeeded && run.IsKeyGenerated;
    }

    /// <summary>Erases the arguments, headers and results that the history keeps for a key. Its attempts remain.</summary>
    /// <returns>Whether there were any.</returns>
    public bool EraseData(string work, string key)
    {
        bool hasErased = Erase(_runs?.GetValueOrDefault(work) ?? []);
        byte[] bytes = Encoding.UTF8.GetBytes(key);
        foreach (
            Resource resource in Store
                .ResourcesByKind(HistoryRecords.Kind, HistoryRecords.GetPrefix(HistorySeries.Successes, work))
                .ToArray()
        )
        {
            // Searching the raw record is much cheaper than parsing it.
            _bytes += ClaimRecords.GetSize(resource) / RawSearchDiscount;
            if (resource.Payload.Value.Span.IndexOf(bytes) >= 0 && HistoryRecords.Read(resource) is { } record && Erase(record.Runs))
            {
                HistoryRecords.Write(Store, resource.Id, record);
                _bytes += ClaimRecords.GetSize(resource);
                hasErased = true;
            }
        }

        HasWrites |= hasErased;
        return hasErased;

        bool Erase(IEnumerable<JobRun> runs)
        {
            List<JobRun> found = [.. runs.Where(run => run.HasData && run.Key == key)];
            found.ForEach(static run => ClaimExplanation.RemoveData(run));
            return found.Count > 0;
        }
    }

    /// <summary>Stores a stack trace unless it is already in the queue's history.</summary>
    /// <returns>The stack trace id, or 0 if the trace is empty.</returns>
    public ulong AddStackTrace(string work, string text)
    {
        if (text.Length == 0)
        {
            return 0;
        }

        ulong id = BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(text))) | 1;
        string resourceId = HistoryRecords.GetStackTraceId(work, id);
        Resource? stored = Store.Get<Resource>(resourceId);
        if (stored is null || Store.Now.ToDateTimeOffset() - stored.Meta?.UpdatedAt?.ToDateTimeOffset() > StackTraceRefresh)
        {
            HistoryRecords.Write(Store, resourceId, new JobHistoryRecord { StackTrace = text });
            _bytes += text.Length;
        }

        return id;
    }

    /// <summary>Completes a job's current attempt and adds it to the history. If there is none, records only the job's outcome.</summary>
    /// <param name="claim">The job, with this attempt's error set.</param>
    /// <param name="details">Optional details stored only in the history: the full error or the job's data.</param>
    public void EndRun(Claim claim, Outcome outcome, JobRun? details = null)
    {
        if (claim.Job is not { } job)
        {
            return;
        }

        JobRun? attempt = job.LastRun is { Outcome: Outcome.Running } running ? running : null;
        attempt?.Outcome = outcome;
        attempt?.EndedMs = NowMs;
        if (outcome == Outcome.Released && attempt is null && details is null)
        {
            return;
        }

        JobRun run = details ?? new JobRun();
        run.MergeFrom(attempt);
        run.Key = claim.Key;
        run.IsKeyGenerated = job.IsKeyGenerated;
        run.Outcome = outcome;
        run.AddedMs = ClaimExplanation.GetAddedMs(claim);
        run.EndedMs = NowMs;
        run.Failures = claim.Failures;
        run.Partition = job.Partition;
        run.Occurrence = job.Occurrence;
        run.Batch = job.Batch;
        if (outcome is Outcome.Failed or Outcome.Retried)
        {
            run.Error = run.Error.Length > 0 ? run.Error : claim.Error;
            run.ErrorType = job.ErrorType;
        }

        _runs ??= new(StringComparer.Ordinal);
        if (!_runs.TryGetValue(claim.Work, out List<JobRun>? runs))
        {
            runs = [];
            _runs.Add(claim.Work, runs);
        }

        runs.Add(run);
        _bytes += run.CalculateSize();
    }

    private void StartRun(Claim claim, HostLease lease)
    {
        long due = Math.Max(claim.SinceMs + claim.DelayMs, claim.Job.RunAtMs);
        string name = Store.Get<Node>(lease.NodeId)?.Description?.Hostname ?? "";
        string host = name.Length is > 0 and <= ClaimLimits.MaxKeyLength ? name : lease.NodeId;
        claim.Job.Attempts++;
        claim.Job.LastRun = new JobRun
        {
            Number = claim.Job.Attempts,
            StartedMs = NowMs,
            WaitedMs = Math.Max(0, NowMs - due),
            Host = host,
        };

        // The key only differs if the schedule's jobs overlap or queue up, so most starts need no extra write.
        JobSchedule? schedule = claim.Job.Occurrence is { } occurrence ? FindSchedule(occurrence.ScheduleId) : null;
        if (schedule is not null && schedule.Work == claim.Work && schedule.LastJobKey != claim.Key)
        {
            schedule.LastJobKey = claim.Key;
            Write(schedule);
        }
    }

    private void WriteHistory()
    {
        foreach ((string work, List<JobRun> runs) in _runs ?? Enumerable.Empty<KeyValuePair<string, List<JobRun>>>())
        {
            if (ClaimRecords.FindWork(Store, work) is not { IsRemoved: false } status)
            {
                continue;
            }

            JobPeriod minute = JobPeriods.Advance(Store, status, NowMs);
            runs.ForEach(run => JobPeriods.Count(minute, run));
            ClaimRecords.Write(Store, status);
            WriteRuns(work, HistorySeries.Releases, runs.FindAll(static run => run.Outcome == Outcome.Released));
            runs.RemoveAll(static run => run.Outcome == Outcome.Released);
            WriteRuns(work, HistorySeries.Successes, runs.FindAll(static run => run.Outcome == Outcome.Succeeded));
            WriteRuns(work, HistorySeries.Failures, runs.FindAll(static run => run.Outcome != Outcome.Succeeded));
            IEnumerable<JobRun> finalRuns = runs.Where(static run => run.Outcome is not (Outcome.Retried or Outcome.Lost));
            foreach (JobRun run in finalRuns.Where(static run => run.Occurrence is not null))
            {
                AddToSchedule(work, run);
            }
        }
    }

    private void WriteRuns(string work, HistorySeries series, List<JobRun> runs)
    {
        if (runs.Count > 0)
        {
            HistoryRecords.Write(Store, HistoryRecords.GetId(series, work, NextNumber(above: 0)), new JobHistoryRecord { Runs = { runs } });
        }
    }

    // Keep runs per schedule, so that a frequent schedule cannot evict a nightly one's last run.
    private void AddToSchedule(string work, JobRun run)
    {
        if (Store.Get<Resource>(ClaimRecords.GetScheduleId(run.Occurrence.ScheduleId)) is null)
        {
            return;
        }

        string id = HistoryRecords.GetScheduleId(work, run.Occurrence.ScheduleId);
        var record = new JobHistoryRecord { Runs = { HistoryRecords.Find(Store, id)?.Runs.TakeLast(MaxRunsPerSchedule - 1) ?? [] } };
        JobRun brief = ClaimExplanation.RemoveData(run.Clone());
        brief.Error = UntrustedText.Truncate(brief.Error, MaxScheduleErrorLength);
        record.Runs.Add(brief);
        HistoryRecords.Write(Store, id, record);
    }
}
