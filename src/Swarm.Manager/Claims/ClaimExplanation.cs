// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Manager;

/// <summary>Adds to a claim what a reader needs, and the store does not contain. Pure.</summary>
internal static class ClaimExplanation
{
    /// <summary>Changes a copy of a stored claim.</summary>
    public static Claim AddTo(Claim claim, WorkStatus? work, DateTimeOffset now)
    {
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

    private static WaitReason FindWaitReason(Claim claim, WorkStatus work, DateTimeOffset now)
    {
        long suspicions = claim.Deaths + claim.LostLeaseIds.Count;
        if (suspicions >= ClaimLimits.MaxDeaths)
        {
            return WaitReason.LostHosts;
        }

        if (work.IsPaused)
        {
            return WaitReason.Paused;
        }

        if (claim.DelayMs > 0 && claim.SinceMs + claim.DelayMs > now.ToUnixTimeMilliseconds())
        {
            return claim.Failures > 0 ? WaitReason.RetryDelay : WaitReason.Delay;
        }

        // If no claim of its kind lacks a host, only its group can hold it up.
        WaitReason shared = suspicions > 0 ? work.SuspectWaitReason : work.WaitReason;
        return shared == WaitReason.None && claim.Group.Length > 0 ? WaitReason.Group : shared;
    }
}
