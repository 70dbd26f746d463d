// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.Jobs;

/// <summary>
/// Restores work and claims into a live cluster, whose hosts have already created their work and fixed keys, and start each claim as soon
/// as it appears. Stateless.
/// </summary>
internal static class ClaimRestore
{
    /// <summary>
    /// Gets the restore order: queue pauses, then continuations and batches (which must exist before their jobs complete), then jobs in
    /// queue order, and finally schedules, which refer to jobs.
    /// </summary>
    public static long GetOrder(Resource resource)
    {
        if (ClaimRecords.ReadClaim(resource) is { } claim)
        {
            return claim.Job is { } job && (job.After.Length > 0 || job.WaitsForBatch) ? 1 : claim.Position;
        }

        return resource.Kind switch
        {
            ClaimRecords.BatchKind => 2,
            ClaimRecords.ScheduleKind when ClaimRecords.ReadSchedule(resource) is not null => long.MaxValue,
            _ => 0,
        };
    }

    /// <summary>Decides how to restore a resource whose id already exists.</summary>
    public static RestoreMerge Merge(Resource stored, Resource restored)
    {
        if (ClaimRecords.ReadWork(stored) is { } work && ClaimRecords.ReadWork(restored) is { } restoredWork)
        {
            return Merge(work, restoredWork);
        }

        if (ClaimRecords.ReadSchedule(stored) is { } schedule && ClaimRecords.ReadSchedule(restored) is { } restoredSchedule)
        {
            return Merge(schedule, restoredSchedule);
        }

        return ClaimRecords.ReadClaim(stored) is { } claim && ClaimRecords.ReadClaim(restored) is { } restoredClaim
            ? Merge(claim, restoredClaim)
            : RestoreMerge.None;
    }

    /// <summary>Keeps fencing tokens and positions ahead of the backup's, even if this cluster's clock is behind.</summary>
    public static void AdvanceCounters(IStoreTransaction tx, IStoreReader backup)
    {
        ClaimCounters counters = ClaimRecords.GetCounters(tx);
        long last = ClaimRecords.GetCounters(backup).LastNumber;
        if (last > counters.LastNumber)
        {
            ClaimRecords.Write(tx, counters.WithLastNumber(last));
        }
    }

    private static RestoreMerge Merge(WorkStatus stored, WorkStatus restored)
    {
        if (stored.Shards != restored.Shards)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{ClaimIds.Describe(stored.Work)} has {restored.Shards} shards in the backup, but {stored.Shards} in this cluster. "
                    + "Start a new cluster with the same number. Nothing was restored"
            );
        }

        WorkStatus merged = stored.Clone();
        merged.IsPaused |= restored.IsPaused;
        merged.HandlesFailures |= restored.HandlesFailures;
        string? difference = stored.IsPaused && !restored.IsPaused ? $"{ClaimIds.Describe(stored.Work)} is paused" : null;
        return new RestoreMerge(merged.Equals(stored) ? null : tx => ClaimRecords.Write(tx, merged), difference);
    }

    // The hosts have already declared or set their schedules.
    private static RestoreMerge Merge(JobSchedule stored, JobSchedule restored)
    {
        JobSchedule merged =
            stored.Runs == 0
                ? ScheduledJobs.Change(restored, stored.Id, stored.Rule, stored.Work, stored.Job, stored.ChangedMs)
                : stored.Clone();
        merged.IsDeclared = stored.IsDeclared;
        merged.CreatedMs = Math.Min(stored.CreatedMs, restored.CreatedMs);
        merged.IsPaused = stored.IsPaused || restored.IsPaused;
        bool isSame =
            stored.IsDeclared || (stored.Rule.Equals(restored.Rule) && stored.Work == restored.Work && stored.Job.Equals(restored.Job));
        return new RestoreMerge(
            merged.Equals(stored) ? null : tx => ClaimRecords.Write(tx, merged),
            isSame ? null : $"the schedule '{stored.Id}' has a different cron expression, options or job"
        );
    }

    private static RestoreMerge Merge(Claim stored, Claim restored)
    {
        if (stored.Job?.Arguments != restored.Job?.Arguments || stored.Job?.Result != restored.Job?.Result)
        {
            return new RestoreMerge(difference: $"{ClaimIds.Describe(stored)} has different arguments or a different result");
        }

        if (stored.Keyed is not { } key || restored.Keyed is not { } restoredKey || key.Checkpoint == restoredKey.Checkpoint)
        {
            return RestoreMerge.None;
        }

        if (!key.Checkpoint.IsEmpty)
        {
            return new RestoreMerge(difference: $"{ClaimIds.Describe(stored)} has saved a different checkpoint");
        }

        Claim merged = stored.WithKeyed(key.WithCheckpoint(restoredKey.Checkpoint));
        if (merged.State == Claim.Types.State.Running && merged.Stop == Claim.Types.Stop.None)
        {
            merged.Stop = Claim.Types.Stop.Move;
        }

        // The owner started without the restored checkpoint, so block it from overwriting that until it restarts.
        merged.CheckpointNumber = ulong.MaxValue;
        return new RestoreMerge(tx => ClaimRecords.Write(tx, merged));
    }
}
