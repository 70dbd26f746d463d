// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager;
using Outcome = Swarm.Api.Ext.JobRun.Types.Outcome;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

// Crash counts, probation and quarantine. See "Lost hosts" in the README.
internal sealed partial class ClaimTransaction
{
    // Lost hosts may never return to report whether they crashed. Keyed and leader-only work must not wait forever.
    private const long MaxUndecidedMs = 5 * TimeSpan.MillisecondsPerMinute;

    /// <summary>Clears a claim's crash count and probation.</summary>
    public static void ClearCrashes(Claim claim)
    {
        if (claim.Crashes is not { } crashes)
        {
            return;
        }

        ForgetLostHosts(claim);
        crashes.CrashCount = 0;
        crashes.TrialSize = 0;
        crashes.Quarantines = 0;
        crashes.SuspectBuild = "";
        crashes.CrashedHost = "";
    }

    /// <summary>Releases a claim from a host that may have crashed, marking it as a suspect unless it cannot be the cause.</summary>
    public void ReleaseFromLostHost(Claim claim, HostLoss loss)
    {
        ClaimRules rules = ClaimRules.Of(claim.Work);
        bool mayHaveRun = claim.Crashes?.MustConfirmStart != true && claim.Keyed?.HasReturned != true;
        if (mayHaveRun && rules.IsJob)
        {
            SuspectJob(claim, loss);
        }
        else if (mayHaveRun && rules.RunsIndefinitely)
        {
            SuspectIndefiniteWork(claim, loss);
        }

        EndRun(claim, Outcome.Lost);
        Release(claim, IsUndecided(claim) ? MaxUndecidedMs : 0);
    }

    /// <summary>Updates a suspect once it is known whether a lost lease's process crashed.</summary>
    public void ResolveLostLease(Claim claim, string leaseId, bool hasCrashed)
    {
        CrashRecord crashes = claim.Crashes;
        if (!hasCrashed)
        {
            DropLostHost(claim, leaseId);
            if (claim.CountLostHosts() == 0)
            {
                ClearCrashes(claim);
                crashes.LastCrashMs = 0;
            }

            Write(claim);
            return;
        }

        crashes.LostLeaseIds.Remove(leaseId);
        crashes.CrashedLeaseIds.Add(leaseId);
        UpdateCrashCount(crashes);
        if (crashes.CrashedLeaseIds.Count < CrashPolicy.MaxCrashes)
        {
            Write(claim);
        }
        else if (ClaimRules.Of(claim.Work).RunsIndefinitely)
        {
            Quarantine(claim);
        }
        else
        {
            Fail(
                claim,
                $"{CrashPolicy.MaxCrashes} processes died while holding this job, and at least {crashes.CrashCount} had started it. "
                    + "Check whether its handler exits the process, runs out of memory or overflows the stack"
            );
        }
    }

    /// <summary>Clears a suspect job of crashes that were attributed to other work.</summary>
    public void ClearAttributedCrashes(Claim claim, IReadOnlySet<string> leaseIds)
    {
        foreach (string leaseId in claim.Crashes.CrashedLeaseIds.Where(leaseIds.Contains).ToList())
        {
            DropLostHost(claim, leaseId);
        }

        claim.Crashes.WereCrashesCleared = true;
        Write(claim);
    }

    /// <summary>Gives a quarantined claim one more attempt in isolation. If that crashes too, the next quarantine is longer.</summary>
    public void EndQuarantine(Claim claim)
    {
        DropLostHost(claim, claim.Crashes.CrashedLeaseIds.FirstOrDefault(""));
        claim.Error = "";
        claim.IsFailedByLeader = false;
        Release(claim);
    }

    private static bool IsUndecided(Claim claim) =>
        claim.CountLostHosts() >= CrashPolicy.MaxCrashes && ClaimRules.Of(claim.Work).RunsIndefinitely;

    private static void UpdateCrashCount(CrashRecord crashes) =>
        crashes.CrashCount = (uint)crashes.CrashedLeaseIds.Count(id => id != crashes.UnconfirmedLeaseId);

    private static void DropLostHost(Claim claim, string leaseId)
    {
        claim.DelayMs = IsUndecided(claim) ? 0 : claim.DelayMs;
        claim.Crashes.LostLeaseIds.Remove(leaseId);
        claim.Crashes.CrashedLeaseIds.Remove(leaseId);
        UpdateCrashCount(claim.Crashes);
    }

    private static void ForgetLostHosts(Claim claim)
    {
        if (claim.Crashes is not { } crashes)
        {
            return;
        }

        crashes.LostLeaseIds.Clear();
        crashes.CrashedLeaseIds.Clear();
        crashes.UnconfirmedLeaseId = "";
        crashes.WereCrashesCleared = false;
        crashes.SharedCrashes = 0;
        crashes.IsOnProbation = false;
    }

    private static void SuspectJob(Claim job, HostLoss loss)
    {
        CrashRecord crashes = job.Crashes ??= new();

        // Ordinary jobs do not report their start, so one that crashed immediately looks like one that never arrived.
        if (job.CountLostHosts() == 0 && !job.IsLong && job.CheckpointNumber == 0)
        {
            crashes.UnconfirmedLeaseId = job.LeaseId;
        }

        if (loss.HadSeveralSuspectJobs && !loss.HadTrial && job.CountLostHosts() >= CrashPolicy.IsolateAfter)
        {
            // The job that started last is the likeliest culprit, so it is the first that must run alone.
            crashes.SharedCrashes += crashes.IsOnProbation ? ClaimEntry.MaxSharedCrashes : 1;
        }
        else if (!loss.HadTrial || job.CountLostHosts() < CrashPolicy.IsolateAfter)
        {
            crashes.LostLeaseIds.Add(job.LeaseId);
        }
    }

    private void SuspectIndefiniteWork(Claim claim, HostLoss loss)
    {
        CrashRecord crashes = claim.Crashes ??= new();
        if (!crashes.IsOnProbation && !(loss.HadTrial && CrashPolicy.IsRecent(crashes.LastCrashMs, NowMs)))
        {
            crashes.ProbationDoublings = CrashPolicy.ExtendProbation(crashes.ProbationDoublings, crashes.LastCrashMs, NowMs);
        }

        // A crash during a trial does not count against bystanders. If several suspects shared the trial, it only splits their group.
        int lost = claim.CountLostHosts();
        if (lost >= CrashPolicy.IsolateAfter ? crashes.TrialSize <= 1 : lost == 0 || !loss.HadTrial)
        {
            crashes.LostLeaseIds.Add(claim.LeaseId);
        }

        claim.FailedNodeId = lost > 0 ? claim.NodeId : "";
        crashes.CrashedHost = lost > 0 ? loss.Hostname : "";
        crashes.TrialSize = loss.NextTrialSize;
        crashes.IsOnProbation = true;
        crashes.LastCrashMs = NowMs;
    }

    private void PrepareSuspect(Claim claim, HostLease lease)
    {
        if (claim.Crashes is not { } crashes)
        {
            return;
        }

        if (ClaimRules.Of(claim.Work).IsJob)
        {
            crashes.IsOnProbation = claim.CountLostHosts() > 0;
            crashes.MustConfirmStart = crashes.IsOnProbation;
        }
        else if (claim.CountLostHosts() >= CrashPolicy.IsolateAfter)
        {
            if (IsUndecided(claim))
            {
                DropLostHost(claim, crashes.LostLeaseIds.FirstOrDefault(""));
            }

            // A first failover needs no confirmation: it can move thousands of keys, and cannot lead to a quarantine.
            crashes.MustConfirmStart = true;
            crashes.SuspectBuild = SuspectNodes.GetBuild(Store.Get<Node>(lease.NodeId));
        }
    }

    private void Quarantine(Claim claim)
    {
        claim.Crashes.Quarantines++;
        TimeSpan duration = CrashPolicy.GetQuarantine(claim.Crashes.Quarantines, claim.Crashes.ProbationDoublings);
        uint crashes = claim.Crashes.CrashCount + claim.Crashes.Quarantines - 1;
        ClearHolder(claim, State.Failed);
        claim.NodeId = "";
        claim.DelayMs = (long)duration.TotalMilliseconds;
        claim.IsFailedByLeader = true;
        claim.Error = $"quarantined for {GoDuration.Describe(duration)}, because {crashes} processes in a row crashed while running it";
        Write(claim);
    }
}
