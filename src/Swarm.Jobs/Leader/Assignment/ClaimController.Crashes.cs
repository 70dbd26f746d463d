// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Store;
using ProcessOutcome = Swarm.Api.Ext.HostLease.Types.ProcessOutcome;

namespace Swarm.Jobs;

// Expired leases, crash suspects and quarantines. See "Lost hosts" in the README.
internal sealed partial class ClaimController : ISuspectSource
{
    // This many quarantined keys suggest a bug that affects all keys. Trying each of them would be a crash loop of its own.
    private const int QuarantinesBeforePause = 3;

    // Leases whose crashes were attributed to failed or quarantined work. Losing this set on failover only leaves the other suspects
    // isolated.
    private readonly HashSet<string> _attributedCrashes = new(StringComparer.Ordinal);

    public bool TryReportSuspects(IControllerContext context, SuspectNodes nodes)
    {
        bool isComplete = false;
        try
        {
            isComplete = TryCatchUp(context) && TryStartSuspectJobs(context);
        }
        catch (SwarmException e)
        {
            // As in Reconcile, a restart would only hit the same record again.
            context.ReportError(e);
        }

        SuspectPlacement.Report(_index.Hosts.Values, nodes);
        return isComplete;
    }

    // Nothing may be placed until it is known which claims are suspects.
    private bool TryCatchUp(IControllerContext context) =>
        _index.TryLoadClaims(context.Head, context.Time)
        && _index.AbandonedLeases.TryProcessAll(context, TryEndLease)
        && TryClearCrashCounts(context);

    private bool TryEndLease(IControllerContext context, string leaseId)
    {
        if (!_index.Hosts.TryGetValue(leaseId, out HostIndex? host))
        {
            return true;
        }

        if (!TryMoveLongClaims(context, host))
        {
            return false;
        }

        if (!host.Lease.IsExpired)
        {
            return true;
        }

        LogLeaseExpiry(context, host);
        HostLoss loss = host.Loss ??= HostLoss.Of(host);
        if (!context.TryChangeAll(host.Claims.Where(claim => !claim.IsLong || host.Lease.IsLongExpired), TakeBack))
        {
            return false;
        }

        ProcessOutcome outcome = GetProcessOutcome(host);
        if (outcome != ProcessOutcome.Unknown && !context.TryChangeAll(host.Lost, Settle))
        {
            return false;
        }

        if (host.Claims.Count + host.Lost.Count > 0)
        {
            return true;
        }

        if (ClaimRecords.FindLease(context.Head, leaseId) is not null && !context.TryUpdate(tx => ClaimRecords.RemoveLease(tx, leaseId)))
        {
            return false;
        }

        _index.Hosts.Remove(leaseId);
        return true;

        void TakeBack(ClaimTransaction claims, Claim claim)
        {
            if (host.ProcessOutcome == ProcessOutcome.Survived)
            {
                claims.Release(claim);
            }
            else
            {
                claims.ReleaseFromLostHost(claim, loss);
            }
        }

        void Settle(ClaimTransaction claims, Claim claim)
        {
            if (outcome == ProcessOutcome.Crashed && claim.Crashes.CrashedLeaseIds.Count + 1 == CrashPolicy.MaxCrashes)
            {
                // A new poison job may have caused the crash that quarantines a key, so that crash does not clear other suspects.
                _attributedCrashes.UnionWith(
                    ClaimRules.Of(claim.Work).IsJob ? [.. claim.Crashes.CrashedLeaseIds, leaseId] : claim.Crashes.CrashedLeaseIds
                );
            }

            claims.ResolveLostLease(claim, leaseId, hasCrashed: outcome == ProcessOutcome.Crashed);
        }
    }

    // If the node is still using an earlier lease, this one came from a copy of its state directory, and no later lease will reveal whether
    // it crashed.
    private ProcessOutcome GetProcessOutcome(HostIndex host) =>
        host.ProcessOutcome == ProcessOutcome.Unknown
        && _index.Hosts.Values.Any(other =>
            other.Lease is { IsExpired: false, IsReplaced: false } && other.Lease.NodeId == host.Lease.NodeId
        )
            ? ProcessOutcome.Survived
            : host.ProcessOutcome;

    private bool TryClearCrashCounts(IControllerContext context)
    {
        if (_replicas.HasNewQuarantine)
        {
            // Replicas do not track their hosts' leases. Clearing too many jobs is safe, because each can be cleared only once.
            _attributedCrashes.UnionWith(_index.JobsWithCrashes.SelectMany(static claim => claim.CrashedLeaseIds));
            _replicas.HasNewQuarantine = false;
        }

        if (_attributedCrashes.Count == 0)
        {
            return true;
        }

        IEnumerable<ClaimEntry> innocent = _index.JobsWithCrashes.Where(claim => _attributedCrashes.Overlaps(claim.CrashedLeaseIds));
        if (!context.TryChangeAll(innocent, (claims, claim) => claims.ClearAttributedCrashes(claim, _attributedCrashes)))
        {
            return false;
        }

        _attributedCrashes.Clear();
        return true;
    }

    // A process that has reconnected is either still running its long jobs or will report their results.
    private bool TryMoveLongClaims(IControllerContext context, HostIndex host)
    {
        HostLease lost = host.Lease;
        HostLease? next = _index
            .Hosts.Values.Select(static other => other.Lease)
            .Where(lease =>
                !lease.IsExpired
                && !lease.IsStarting
                && lease.NodeId == lost.NodeId
                && lease.ProcessId == lost.ProcessId
                && lease.Number > lost.Number
            )
            .MaxBy(static lease => lease.Number);
        return next is null
            || context.TryChangeAll(host.Claims.Where(static claim => claim.IsLong), (claims, claim) =>
                claims.Write(claim.WithLeaseId(next.Id))
            );
    }

    private static void LogLeaseExpiry(IControllerContext context, HostIndex host)
    {
        if (!host.IsEndKnown && !host.Lease.IsReleased && host.Lost.Count == 0 && !(host.Lease.IsStopping && host.Claims.Count == 0))
        {
            string node = UntrustedText.Sanitize(context.Head.Get<Node>(host.Lease.NodeId)?.Description?.Hostname ?? host.Lease.NodeId);
            context.Log($"a lease held by host {node} expired. Its keys, jobs and locks will be reassigned");
        }

        host.IsEndKnown = true;
    }

    // Suspect jobs and isolation trials are mutually exclusive. Jobs go first because most finish quickly, whereas trials run back to back.
    private bool TryStartSuspectJobs(IControllerContext context) =>
        _index
            .Work.Values.Where(static work => work is { Rules.IsJob: true, Suspects.Count: > 0 })
            .ToList()
            .TrueForAll(work => TryCheck(context, work.Id));

    private bool TryEndQuarantines(IControllerContext context, WorkIndex work)
    {
        return work.Quarantined.Count == 0
            || context.TryChangeAll(work.Quarantined.Where(IsOver), static (claims, claim) => claims.EndQuarantine(claim));

        bool IsOver(ClaimEntry claim) =>
            claim.Due <= context.Now
            || (
                SuspectNodes.IsReplaced(
                    ClaimRecords.FindClaim(context.Head, claim.Id)?.Crashes?.SuspectBuild ?? "",
                    context.Head.All<Node>()
                )
                && _index.Hosts.Values.Any(host =>
                    host.Offers(work) && SuspectNodes.GetBuild(context.Head.Get<Node>(host.Lease.NodeId)).Length > 0
                )
            );
    }

    private SuspectPlacement? CreateSuspectPlacement(IControllerContext context, WorkIndex work) =>
        work.Suspects.Count == 0
            ? null
            : new SuspectPlacement(_index.Hosts.Values, _replicas.OnProbation, context.Head, _managers.Members)
            {
                HasOtherNodes = _index
                    .Hosts.Values.Where(host => host.HasOffer(work))
                    .DistinctBy(static host => host.Lease.NodeId)
                    .Skip(1)
                    .Any(),
                AreTrialsPaused =
                    work.Quarantined.Count >= QuarantinesBeforePause
                    && work.Quarantined.Any(claim => CrashPolicy.IsRecent(claim.SinceMs, context.Now.ToUnixTimeMilliseconds())),
            };
}
