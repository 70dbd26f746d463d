// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using Outcome = Swarm.Api.Ext.JobRun.Types.Outcome;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Manager;

/// <summary>Adds to a claim what a reader needs, and the store does not contain. Pure.</summary>
internal static class ClaimExplanation
{
    /// <summary>Changes a copy of a stored claim.</summary>
    public static Claim AddTo(Claim claim, WorkStatus? work, DateTimeOffset now)
    {
        claim.AddedMs = GetAddedMs(claim);
        claim.Cause = JobCauses.Of(claim);
        if (claim.State == State.Waiting && work is not null)
        {
            claim.WaitReason = FindWaitReason(claim, work, now);
        }

        if (claim is { Failures: > 0, Error: "", State: State.Waiting or State.Failed })
        {
            claim.Error = "the queue was full, so only the log of the host has the error";
        }

        return claim;
    }

    /// <summary>Removes the data of the application from a copy of a stored claim. Lists do not contain it, so each reader may see them.</summary>
    public static Claim RemoveData(Claim claim)
    {
        claim.Data = ByteString.Empty;
        claim.Headers = ByteString.Empty;
        claim.Checkpoint = ByteString.Empty;
        claim.Next = null;
        return claim;
    }

    /// <summary>Does the same for a copy of a run.</summary>
    public static JobRun RemoveData(JobRun run)
    {
        run.HasData = false;
        run.Arguments = ByteString.Empty;
        run.Headers = ByteString.Empty;
        run.Result = ByteString.Empty;
        return run;
    }

    /// <summary>Prepares a copy of a stored schedule for a list.</summary>
    public static JobSchedule RemoveData(JobSchedule schedule, IEnumerable<JobRun> lastRuns)
    {
        RemoveData(schedule.Job);
        schedule.LastRuns.Add(lastRuns);
        return schedule;
    }

    public static long GetAddedMs(Claim job) => job.AddedMs > 0 ? job.AddedMs : job.SinceMs;

    public static Outcome ToOutcome(State end) =>
        end switch
        {
            State.Succeeded => Outcome.Succeeded,
            State.Failed => Outcome.Failed,
            _ => Outcome.Cancelled,
        };

    private static WaitReason FindWaitReason(Claim claim, WorkStatus work, DateTimeOffset now)
    {
        int suspicions = claim.CountLostHosts();
        if (suspicions >= ClaimLimits.MaxDeaths)
        {
            return WaitReason.LostHosts;
        }

        if (claim.After.Length > 0 || claim.WaitsForBatch)
        {
            return claim.WaitsForBatch ? WaitReason.Batch : WaitReason.Predecessor;
        }

        if (work.IsPaused)
        {
            return WaitReason.Paused;
        }

        if (claim.RunAtMs > now.ToUnixTimeMilliseconds())
        {
            return WaitReason.Delay;
        }

        if (claim.DelayMs > 0 && claim.SinceMs + claim.DelayMs > now.ToUnixTimeMilliseconds())
        {
            return claim.Failures > 0 ? WaitReason.RetryDelay : WaitReason.Delay;
        }

        // If no claim of its kind lacks a host, only its group can hold it up.
        WaitReason shared = suspicions > 0 ? work.SuspectWaitReason : work.WaitReason;
        return shared == WaitReason.None && claim is { Group.Length: > 0, Failures: 0 } ? WaitReason.Group : shared;
    }
}
