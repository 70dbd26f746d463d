// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

// Side effects of job starts and completions: batches, rate limits, failure handlers and schedules.
internal sealed partial class ClaimTransaction
{
    // Starts are grouped into this many buckets per period. Each bucket is one record that expires a period after its last start.
    private const int RateUsesPerPeriod = 32;

    // Many jobs in a transaction update the same record, so buffer it and write it once.
    private SortedDictionary<string, BatchRecord>? _batches;
    private SortedDictionary<string, RateUse>? _rateUses;

    /// <summary>Replaces a waiting job's settings with those of a newer job with the same key.</summary>
    public static void ReplaceSettings(Claim claim, JobSpec later)
    {
        JobClaims.Apply(claim, later);
        claim.Job.Next = null;
        claim.Job.LastRun = null;
        claim.Failures = 0;
        claim.Job.FailingSinceMs = 0;
        claim.Error = "";
        claim.Job.ErrorType = "";
        claim.Job.UnreadableBy.Clear();
        ResetAttempts(claim);
    }

    /// <summary>Makes a waiting job start from scratch, discarding its checkpoint and any late result from a lost host.</summary>
    public static void ResetAttempts(Claim claim)
    {
        claim.NodeId = "";
        claim.Job.Checkpoint = ByteString.Empty;
    }

    /// <summary>Finds a batch. Its changes are written at the end of the transaction.</summary>
    /// <param name="job">The claim id of the batch's final job.</param>
    public BatchRecord? FindBatch(string job)
    {
        _batches ??= new(StringComparer.Ordinal);
        if (!_batches.TryGetValue(job, out BatchRecord? batch) && ReadBatch(job) is { } stored)
        {
            batch = stored;
            _batches.Add(job, batch);
            _bytes += batch.CalculateSize();
        }

        return batch;
    }

    /// <summary>Opens a job's batch. If an earlier batch with this id is unfinished, it is reopened with its jobs.</summary>
    public void OpenBatch(Claim job)
    {
        string id = ClaimIds.Of(job);
        BatchRecord batch = FindBatch(id)
            ?? new BatchRecord
            {
                Job = id,
                Work = job.Work,
                Position = NextNumber(job.Position),
                Ended = new(),
            };
        batch.IsClosed = false;
        batch.SinceMs = NowMs;
        _batches![id] = batch;
    }

    /// <summary>Closes a job's batch if it is open.</summary>
    public void CloseBatch(string job)
    {
        if (FindBatch(job) is { IsClosed: false } batch)
        {
            batch.IsClosed = true;
            HasWrites = true;
        }
    }

    /// <summary>Marks a batch as canceled. The controller then cancels its jobs, in as many turns as it needs.</summary>
    /// <returns>False if the batch does not exist, or was already canceled.</returns>
    public bool CancelBatch(string job)
    {
        if (FindBatch(job) is not { IsCanceled: false } batch)
        {
            return false;
        }

        batch.IsCanceled = true;
        batch.IsClosed = true;
        HasWrites = true;
        return true;
    }

    /// <summary>Cancels a waiting or running job in a canceled batch, along with any batch that the job is waiting for.</summary>
    public void CancelWithBatch(Claim claim)
    {
        if (claim.Job.WaitsForBatch)
        {
            CancelBatch(ClaimIds.Of(claim));
        }

        if (claim.State == State.Running)
        {
            // Unlike Cancel, this keeps a successor with the same key, because it is not part of the batch.
            Write(claim.WithStop(Claim.Types.Stop.Cancel));
        }
        else
        {
            End(claim, State.Canceled);
        }
    }

    /// <summary>Counts a retried job as pending in its batch again, or detaches it if the batch has completed or been canceled.</summary>
    public void ReturnToBatch(Claim claim)
    {
        if (claim.Job.Batch.Length > 0 && FindBatch(claim.Job.Batch) is { IsCanceled: false } batch && batch.Position < claim.Position)
        {
            batch.Open++;
            Count(batch.Ended, claim.State, -1);
        }
        else
        {
            claim.Job.Batch = "";
        }
    }

    /// <summary>
    /// Consumes an attempt's rate limit permit once it has started or never will. It counts toward the limit for one period from now.
    /// </summary>
    public void UsePermit(Claim claim)
    {
        if (claim.Job?.Permit is { } permit)
        {
            claim.Job.Permit = null;
            AddRateUse(claim.Work, partition: null, permit.PeriodMs);
            AddRateUse(claim.Work, claim.Job.Partition, permit.PartitionPeriodMs);
        }
    }

    /// <summary>Gets a mutable copy of a schedule, or null if it does not exist.</summary>
    public JobSchedule? FindSchedule(string id)
    {
        Resource? resource = Store.Get<Resource>(ClaimRecords.GetScheduleId(id));
        _bytes += resource is null ? 0 : ClaimRecords.GetSize(resource);
        return ClaimRecords.ReadSchedule(resource);
    }

    /// <summary>Writes a schedule.</summary>
    /// <returns>Its size in bytes.</returns>
    public int Write(JobSchedule schedule)
    {
        int size = ClaimRecords.GetSize(ClaimRecords.Write(Store, schedule));
        _bytes += size;
        HasWrites = true;
        return size;
    }

    /// <summary>Removes a schedule and its recent runs.</summary>
    public void RemoveSchedule(JobSchedule schedule)
    {
        RemoveRecord(ClaimRecords.GetScheduleId(schedule.Id));
        if (Store.Get<Resource>(HistoryRecords.GetScheduleId(schedule.Work, schedule.Id)) is { } runs)
        {
            RemoveRecord(runs.Id);
        }
    }

    private static void Count(BatchRecord.Types.Counts counts, State state, int change)
    {
        switch (state)
        {
            case State.Succeeded:
                counts.Succeeded = Add(counts.Succeeded);
                break;
            case State.Failed:
                counts.Failed = Add(counts.Failed);
                break;
            default:
                counts.Canceled = Add(counts.Canceled);
                break;
        }

        uint Add(uint count) => uint.CreateSaturating((long)count + change);
    }

    private BatchRecord? ReadBatch(string job) => ClaimRecords.ReadBatch(Store.Get<Resource>(ClaimRecords.GetBatchId(job)));

    private void CountInBatch(Claim claim, State end)
    {
        if (claim.Job is { Batch.Length: > 0 } && FindBatch(claim.Job.Batch) is { Open: > 0 } batch)
        {
            batch.Open--;
            Count(batch.Ended, end, 1);
        }
    }

    private void AddRateUse(string work, string? partition, long periodMs)
    {
        if (periodMs == 0)
        {
            return;
        }

        long slot = NowMs / Math.Max(1, periodMs / RateUsesPerPeriod);
        string id = string.Create(
            CultureInfo.InvariantCulture,
            $"rate/{work}/{periodMs}/{slot}{(partition is null ? "" : "/")}{partition}"
        );
        _rateUses ??= new(StringComparer.Ordinal);
        if (!_rateUses.TryGetValue(id, out RateUse? use))
        {
            use = ClaimRecords.ReadRateUse(Store.Get<Resource>(id)) ?? new RateUse { Work = work, PeriodMs = periodMs };
            if (partition is not null)
            {
                use.Partition = partition;
            }

            _rateUses.Add(id, use);
            _bytes += 3 * id.Length;
        }

        use.Count++;
        use.SinceMs = NowMs;
    }

    private void AddFailureJob(Claim failed)
    {
        if (ClaimRecords.FindWork(Store, failed.Work + ClaimIds.FailureSuffix) is { HandlesFailures: true, IsRemoved: false } queue)
        {
            Enqueue(
                new Claim
                {
                    Work = queue.Work,
                    Key = NextNumber(above: 0).ToString(CultureInfo.InvariantCulture),
                    Job = new()
                    {
                        Arguments = failed.Job.Arguments,
                        Headers = failed.Job.Headers,
                        TraceParent = failed.Job.TraceParent,
                        Partition = failed.Job.Partition,
                        Failure = new()
                        {
                            Key = failed.Key,
                            Error = failed.Error,
                            ErrorType = failed.Job.ErrorType,
                        },
                    },
                }
            );
        }
    }

    private void WriteCounts()
    {
        foreach ((string id, BatchRecord batch) in _batches ?? Enumerable.Empty<KeyValuePair<string, BatchRecord>>())
        {
            if (!batch.Equals(ReadBatch(id)))
            {
                ClaimRecords.Write(Store, batch);
            }
        }

        foreach ((string id, RateUse use) in _rateUses ?? Enumerable.Empty<KeyValuePair<string, RateUse>>())
        {
            ClaimRecords.Write(Store, id, use);
        }
    }
}
