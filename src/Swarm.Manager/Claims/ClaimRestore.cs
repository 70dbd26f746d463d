// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Restores work and claims into a cluster whose hosts run. These have already created their work and their fixed keys, and they start each
/// claim as soon as it exists. Pure.
/// </summary>
internal static class ClaimRestore
{
    /// <summary>The pause of a job must exist before its requests, and each request before the next one of its queue.</summary>
    public static long GetOrder(Resource resource) => ClaimRecords.ReadClaim(resource)?.Position ?? 0;

    /// <inheritdoc cref="ManagerFeature.Merge"/>
    public static RestoreMerge Merge(IStoreReader state, Resource stored, Resource restored)
    {
        RestoreMerge result = default;
        if (ClaimRecords.ReadWork(stored) is { } work && ClaimRecords.ReadWork(restored) is { } restoredWork)
        {
            result = Merge(work, restoredWork);
        }
        else if (ClaimRecords.ReadClaim(stored) is { } claim && ClaimRecords.ReadClaim(restored) is { } restoredClaim)
        {
            result = Merge(claim, restoredClaim);
        }

        // After its first restore, the cluster is no longer new. An operator may have resumed a job.
        return result.Write is not null && ClaimRecords.GetCounters(state).IsRestored
            ? new RestoreMerge(Difference: $"{stored.Id} has changed since the backup")
            : result;
    }

    /// <summary>Lets the hosts start that wait for a restore.</summary>
    public static void Complete(IStoreTransaction tx, IStoreReader backup)
    {
        if (ClaimRecords.GetAllWork(backup).Any() || ClaimRecords.GetAllWork(tx).Any())
        {
            // The clock of this cluster can be behind, but its fencing tokens and positions must not.
            ClaimCounters counters = ClaimRecords.GetCounters(tx);
            foreach (Claim claim in backup.ResourcesByKind(ClaimRecords.ClaimKind).Select(ClaimRecords.ReadClaim).OfType<Claim>())
            {
                counters.LastNumber = Math.Max(counters.LastNumber, Math.Max(claim.Position, claim.FencingToken));
            }

            counters.IsRestored = true;
            ClaimRecords.Write(tx, counters);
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
        if (stored.PlannedRuns == 0 && restored.PlannedRuns > 0)
        {
            merged.PlannedRuns = restored.PlannedRuns;
            merged.Schedule = restored.Schedule;
        }

        string? difference = stored.IsPaused && !restored.IsPaused ? $"{ClaimIds.Describe(stored.Work)} is paused" : null;
        return new RestoreMerge(merged.Equals(stored) ? null : tx => ClaimRecords.Write(tx, merged), difference);
    }

    private static RestoreMerge Merge(Claim stored, Claim restored)
    {
        if (stored.Data == restored.Data)
        {
            return default;
        }

        if (ClaimIds.GetKind(stored.Work) != WorkKind.Keyed)
        {
            return new RestoreMerge(Difference: $"{ClaimIds.Describe(stored)} has another argument, or a result");
        }

        if (!stored.Data.IsEmpty)
        {
            return new RestoreMerge(Difference: $"{ClaimIds.Describe(stored)} has saved another checkpoint");
        }

        Claim merged = stored.WithData(restored.Data);
        if (merged is { State: Claim.Types.State.Running, Stop: Claim.Types.Stop.None })
        {
            merged.Stop = Claim.Types.Stop.Move;
        }

        // The owner has started without this checkpoint. So it must not replace it before it starts again.
        merged.CheckpointNumber = ulong.MaxValue;
        return new RestoreMerge(tx => ClaimRecords.Write(tx, merged));
    }
}
