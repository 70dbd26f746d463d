// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Jobs;

/// <summary>Creates and inspects job claims. Thread-safe.</summary>
internal static class JobClaims
{
    /// <summary>Creates a waiting job that shares no mutable state with its spec.</summary>
    public static Claim Create(string work, string id, JobSpec spec)
    {
        var claim = new Claim
        {
            Work = work,
            Key = id,
            Job = new(),
        };
        Apply(claim, spec);
        return claim;
    }

    /// <summary>Overwrites all of a job's caller-supplied settings.</summary>
    public static void Apply(Claim claim, JobSpec spec)
    {
        claim.DelayMs = spec.DelayMs;
        JobRecord job = claim.Job;
        job.Arguments = spec.Arguments;
        job.Headers = spec.Headers;
        job.Group = spec.Group;
        job.Partition = spec.Partition;
        job.Priority = spec.Priority;
        job.RunAtMs = spec.RunAtMs;
        job.KeepMs = spec.KeepMs;
        job.TraceParent = spec.TraceParent;
        job.AddId = spec.AddId;
        job.IsKeyGenerated = spec.IsKeyGenerated;
    }

    /// <summary>Returns true if no group, batch, schedule or other job depends on this job's completion.</summary>
    public static bool IsIndependent(this Claim claim) =>
        claim.Job is { Group: "", Batch: "", HasContinuations: false, Next: null, Occurrence: null };

    /// <summary>Gets the name of the queue in which a host runs a job kind.</summary>
    public static string GetQueueName(this WorkOffer offer) => offer.Queue.Length > 0 ? offer.Queue : ClaimIds.GetName(offer.Work);

    public static bool IsKindOrQueuePaused(this WorkStatus kind) => kind.IsPaused || kind.IsQueuePaused;

    /// <summary>Counts the confirmed and possible process crashes that occurred while the claim was held.</summary>
    public static int CountLostHosts(this Claim claim) =>
        claim.Crashes is { } crashes ? crashes.CrashedLeaseIds.Count + crashes.LostLeaseIds.Count : 0;
}
