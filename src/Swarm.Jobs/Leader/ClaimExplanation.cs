// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Core;
using Outcome = Swarm.Api.Ext.JobRun.Types.Outcome;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

/// <summary>Prepares claims for readers by adding computed details. Does not modify the store.</summary>
internal static class ClaimExplanation
{
    /// <summary>Adds computed details to a claim in place. Pass a copy of the stored claim.</summary>
    public static Claim AddTo(Claim claim, WorkStatus? work, DateTimeOffset now)
    {
        claim.Job?.AddedMs = GetAddedMs(claim);
        claim.Explanation = new() { Cause = JobCauses.Of(claim), Queue = work?.Queue ?? "" };
        if (claim.State == State.Waiting && work is not null)
        {
            claim.Explanation.WaitReason = FindWaitReason(claim, work, now);
        }

        if (claim.Failures > 0 && claim.Error.Length == 0 && claim.State is State.Waiting or State.Failed)
        {
            claim.Error = "the queue was full, so the error was recorded only in the host's log";
        }

        return claim;
    }

    /// <summary>Strips application data from a copy of a claim, so that it can be listed for any reader.</summary>
    public static Claim RemoveData(Claim claim)
    {
        claim.Keyed?.Checkpoint = ByteString.Empty;
        if (claim.Job is { } job)
        {
            job.Arguments = ByteString.Empty;
            job.Headers = ByteString.Empty;
            job.Checkpoint = ByteString.Empty;
            job.Result = ByteString.Empty;
            job.Next = null;
        }

        return claim;
    }

    /// <summary>Strips application data from a copy of a run.</summary>
    public static JobRun RemoveData(JobRun run)
    {
        run.HasData = false;
        run.Arguments = ByteString.Empty;
        run.Headers = ByteString.Empty;
        run.Result = ByteString.Empty;
        return run;
    }

    /// <summary>Strips application data from a copy of a schedule and adds its recent runs.</summary>
    public static JobSchedule RemoveData(JobSchedule schedule, IEnumerable<JobRun> lastRuns)
    {
        schedule.Job.Arguments = ByteString.Empty;
        schedule.Job.Headers = ByteString.Empty;
        schedule.LastRuns.Add(lastRuns);
        return schedule;
    }

    public static long GetAddedMs(Claim claim) => claim.Job.AddedMs > 0 ? claim.Job.AddedMs : claim.SinceMs;

    public static Outcome ToOutcome(State end) =>
        end switch
        {
            State.Succeeded => Outcome.Succeeded,
            State.Failed => Outcome.Failed,
            _ => Outcome.Canceled,
        };

    private static WaitReason FindWaitReason(Claim claim, WorkStatus work, DateTimeOffset now)
    {
        int suspicions = claim.CountLostHosts();
        if (suspicions >= CrashPolicy.MaxCrashes)
        {
            return WaitReason.LostHosts;
        }

        if (claim.Job is not null && (claim.Job.After.Length > 0 || claim.Job.WaitsForBatch))
        {
            return claim.Job.WaitsForBatch ? WaitReason.Batch : WaitReason.Predecessor;
        }

        if (work.IsKindOrQueuePaused())
        {
            return WaitReason.Paused;
        }

        if (claim.Job?.RunAtMs > now.ToUnixTimeMilliseconds())
        {
            return WaitReason.Delay;
        }

        if (claim.DelayMs > 0 && claim.SinceMs + claim.DelayMs > now.ToUnixTimeMilliseconds())
        {
            return claim.Failures > 0 ? WaitReason.RetryDelay : WaitReason.Delay;
        }

        // If nothing is blocking the kind as a whole, the claim can only be waiting for its group.
        WaitReason shared = suspicions > 0 ? work.SuspectWaitReason : work.WaitReason;
        return shared == WaitReason.None && claim.Failures == 0 && ClaimRecords.GetGroup(claim).Length > 0 ? WaitReason.Group : shared;
    }
}
