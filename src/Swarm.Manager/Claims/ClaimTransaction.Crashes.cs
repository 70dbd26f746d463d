// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Outcome = Swarm.Api.Ext.JobRun.Types.Outcome;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Manager;

// Crash counts, probation and quarantine. See "Lost hosts" in the README.
internal sealed partial class ClaimTransaction
{
    // Lost hosts may never return to say whether they crashed. Endless work must not wait for them forever.
    private const long MaxUndecidedMs = 5 * TimeSpan.MillisecondsPerMinute;

    /// <summary>Clears the crash count of a claim, and ends its probation.</summary>
    public static void ClearCrashes(Claim claim)
    {
        ForgetLostHosts(claim);
        claim.Deaths = 0;
        claim.TrialSize = 0;
        claim.Quarantines = 0;
        claim.SuspectBuild = "";
        claim.CrashedHost = "";
    }

    /// <summary>Takes a claim from a lease whose process may have died. It becomes a suspect, unless it cannot be the cause.</summary>
    public void ReleaseFromLostHost(Claim claim, HostLoss loss)
    {
        ClaimRules rules = ClaimRules.Of(claim.Work);
        bool mayHaveRun = !claim.MustConfirmStart && !claim.HasReturned;
        if (mayHaveRun && rules.IsJob)
        {
            SuspectJob(claim, loss);
        }
        else if (mayHaveRun && rules.IsEndless)
        {
            SuspectEndlessWork(claim, loss);
        }

        EndRun(claim, Outcome.Lost);
        Release(claim, IsUndecided(claim) ? MaxUndecidedMs : 0);
    }

    /// <summary>Tells a suspect what became of the process of a lost lease.</summary>
    public void Settle(Claim claim, string leaseId, bool hasDied)
    {
        if (!hasDied)
        {
            DropLostHost(claim, leaseId);
            if (claim.CountLostHosts() == 0)
            {
                ClearCrashes(claim);
                claim.LastCrashMs = 0;
            }

            Write(claim);
            return;
        }

        claim.LostLeaseIds.Remove(leaseId);
        claim.DeadLeaseIds.Add(leaseId);
        CountDeaths(claim);
        if (claim.DeadLeaseIds.Count < ClaimLimits.MaxDeaths)
        {
            Write(claim);
        }
        else if (ClaimRules.Of(claim.Work).IsEndless)
        {
            Quarantine(claim);
        }
        else
        {
            Fail(
                claim,
                $"{ClaimLimits.MaxDeaths} processes have died while they held this job, and at least {claim.Deaths} had started it. "
                    + "Check whether its handler exits the process, or runs out of memory or stack"
            );
        }
    }

    /// <summary>Removes crashes from a suspect job, because other work has caused them.</summary>
    public void Acquit(Claim claim, IReadOnlySet<string> leaseIds)
    {
        foreach (string leaseId in claim.DeadLeaseIds.Where(leaseIds.Contains).ToList())
        {
            DropLostHost(claim, leaseId);
        }

        claim.WasAcquitted = true;
        Write(claim);
    }

    /// <summary>Gives a quarantined claim one more attempt in isolation. If that crashes too, the next quarantine is longer.</summary>
    public void EndQuarantine(Claim claim)
    {
        DropLostHost(claim, claim.DeadLeaseIds.FirstOrDefault(""));
        claim.Error = "";
        claim.IsFailedByLeader = false;
        Release(claim);
    }

    private static bool IsUndecided(Claim claim) => claim.CountLostHosts() >= ClaimLimits.MaxDeaths && ClaimRules.Of(claim.Work).IsEndless;

    private static void CountDeaths(Claim claim) => claim.Deaths = (uint)claim.DeadLeaseIds.Count(id => id != claim.UnconfirmedLeaseId);

    private static void DropLostHost(Claim claim, string leaseId)
    {
        claim.DelayMs = IsUndecided(claim) ? 0 : claim.DelayMs;
        claim.LostLeaseIds.Remove(leaseId);
        claim.DeadLeaseIds.Remove(leaseId);
        CountDeaths(claim);
    }

    private static void ForgetLostHosts(Claim claim)
    {
        claim.LostLeaseIds.Clear();
        claim.DeadLeaseIds.Clear();
        claim.UnconfirmedLeaseId = "";
        claim.WasAcquitted = false;
        claim.IsOnProbation = false;
    }

    private static void SuspectJob(Claim job, HostLoss loss)
    {
        // Ordinary jobs do not report their start, so one that crashed immediately looks like one that never arrived.
        if (job.CountLostHosts() == 0 && job is { IsLong: false, CheckpointNumber: 0 })
        {
            job.UnconfirmedLeaseId = job.LeaseId;
        }

        if (!loss.HadTrial || job.CountLostHosts() < CrashPolicy.IsolateAfter)
        {
            job.LostLeaseIds.Add(job.LeaseId);
        }
    }

    private void SuspectEndlessWork(Claim claim, HostLoss loss)
    {
        if (!claim.IsOnProbation && !(loss.HadTrial && CrashPolicy.IsRecent(claim.LastCrashMs, NowMs)))
        {
            claim.ProbationDoublings = CrashPolicy.ExtendProbation(claim.ProbationDoublings, claim.LastCrashMs, NowMs);
        }

        // A crash during a trial does not count against bystanders. If several suspects shared the trial, it only splits their group.
        int lost = claim.CountLostHosts();
        if (lost >= CrashPolicy.IsolateAfter ? claim.TrialSize <= 1 : lost == 0 || !loss.HadTrial)
        {
            claim.LostLeaseIds.Add(claim.LeaseId);
        }

        claim.FailedNodeId = lost > 0 ? claim.NodeId : "";
        claim.CrashedHost = lost > 0 ? loss.Hostname : "";
        claim.TrialSize = loss.NextTrialSize;
        claim.IsOnProbation = true;
        claim.LastCrashMs = NowMs;
    }

    private void PrepareSuspect(Claim claim, HostLease lease)
    {
        if (ClaimRules.Of(claim.Work).IsJob)
        {
            claim.IsOnProbation = claim.CountLostHosts() > 0;
            claim.MustConfirmStart = claim.IsOnProbation;
        }
        else if (claim.CountLostHosts() >= CrashPolicy.IsolateAfter)
        {
            if (IsUndecided(claim))
            {
                DropLostHost(claim, claim.LostLeaseIds.FirstOrDefault(""));
            }

            // A first failover needs no confirmation: it can move thousands of keys, and cannot lead to a quarantine.
            claim.MustConfirmStart = true;
            claim.SuspectBuild = CrashPolicy.GetBuild(Store.Get<Node>(lease.NodeId));
        }
    }

    private void Quarantine(Claim claim)
    {
        claim.Quarantines++;
        TimeSpan duration = CrashPolicy.GetQuarantine(claim.Quarantines, claim.ProbationDoublings);
        uint crashes = claim.Deaths + claim.Quarantines - 1;
        ClearHolder(claim, State.Failed);
        claim.NodeId = "";
        claim.DelayMs = (long)duration.TotalMilliseconds;
        claim.IsFailedByLeader = true;
        claim.Error = $"quarantined for {GoDuration.Format(duration)}, because {crashes} processes in a row crashed while running it";
        Write(claim);
    }
}
