// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Store;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

/// <summary>
/// Assigns waiting claims to hosts, recovers claims from expired or released leases, and deletes expired records. Not thread-safe.
/// </summary>
/// <remarks>Methods prefixed with Try return false when the turn's write budget is exhausted.</remarks>
internal sealed partial class ClaimController : IController
{
    private const string RebalanceTimer = "spreading";
    private const int MaxNamedKeys = 3;

    // Long enough to outlast a deployment or outage, while still cleaning up work that was removed from the code.
    private static readonly TimeSpan UnusedWorkTime = TimeSpan.FromDays(1);

    // Delay deletions so that they are batched into one log entry.
    private static readonly TimeSpan DeletionDelay = TimeSpan.FromSeconds(1);

    // Changes in manager status or in other work's storage usage do not trigger a check, so poll for them.
    private static readonly TimeSpan RecheckInterval = TimeSpan.FromSeconds(1);

    // Longer than a deployment or manager replacement takes.
    private static readonly TimeSpan StuckTime = TimeSpan.FromMinutes(5);

    // Long enough for the only host of a job kind to restart.
    private static readonly TimeSpan UnhandledTime = TimeSpan.FromSeconds(30);

    private readonly KeyRebalancer _rebalancer = new();
    private readonly Queue<(Api.IStoreObject Subject, Exception Error)> _unreadable = new();
    private readonly ClaimIndex _index;
    private readonly ReplicaIndex _replicas;
    private readonly ManagerStatusList _managers;

    // The job kinds that were already paused when this leader took over, until they are reported or resumed.
    private readonly HashSet<string> _inheritedPauses = new(StringComparer.Ordinal);

    public ClaimController(ManagerStatusList managers)
    {
        _index = new ClaimIndex(_rebalancer);
        _managers = managers;
        _replicas = new ReplicaIndex(_index.Hosts.Values);
    }

    public string Name => "claims";

    /// <summary>Gets the index, for reports.</summary>
    public ClaimIndex Index => _index;

    public void Initialize(IControllerInitContext context)
    {
        _index.Initialize(context.Head);
        _replicas.Initialize(context.Head);
        IEnumerable<WorkStatus> paused = ClaimRecords.GetAllWork(context.Head).Where(static work => work.IsKindOrQueuePaused());
        _inheritedPauses.UnionWith(paused.Select(static work => work.Work));
    }

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        try
        {
            _index.OnChanged(change, head);
            _replicas.OnChanged(change);
        }
        catch (Exception e)
        {
            _unreadable.Enqueue((change.Subject, e));
        }
    }

    // An escaping exception restarts the controller, which would hit the same record again and hold up every queue.
    public bool Reconcile(IControllerContext context)
    {
        while (_unreadable.TryDequeue(out var skipped))
        {
            _ = context.TrySkip(skipped.Subject, skipped.Error);
        }

        try
        {
            return RunTurn(context);
        }
        catch (SwarmException e)
        {
            context.ReportError(e);
            return false;
        }
    }

    private bool RunTurn(IControllerContext context)
    {
        foreach (string timer in context.DueTimers)
        {
            _index.ChangedWork.Add(timer);
        }

        bool isDone =
            TryWriteStorageLimit(context)
            && TryCatchUp(context)
            && TryRebalance(context)
            && _index.CanceledBatches.TryProcessAll(context, TryCancelBatch)
            && _index.FinishedPredecessors.TryProcessAll(context, TryReleaseContinuations)
            && TryPruneHistory(context)
            && TryCheckAllWork(context)
            && TryPruneHistory(context);
        return !isDone || _index.FinishedPredecessors.Count > 0;
    }

    private static void SetTimer(IControllerContext context, string key, params DateTimeOffset?[] times)
    {
        if (times.Where(time => time > context.Now).Min() is { } next)
        {
            context.SetTimer(key, next);
        }
        else
        {
            context.CancelTimer(key);
        }
    }

    private static bool TryCreateFixedKeys(IControllerContext context, WorkIndex work, WorkStatus status)
    {
        int wanted = work.Rules.IsSingleton ? 1 : (int)status.Shards;
        while (work.Total < wanted)
        {
            if (!context.TryUpdateClaims(CreateSome))
            {
                return false;
            }
        }

        return true;

        void CreateSome(ClaimTransaction claims)
        {
            for (int shard = 0; shard < wanted && !claims.IsFull; shard++)
            {
                var claim = new Claim
                {
                    Work = work.Id,
                    Key = shard.ToString(CultureInfo.InvariantCulture),
                    Keyed = new(),
                };
                if (ClaimRecords.FindClaim(claims.Store, ClaimIds.Of(claim)) is null)
                {
                    claims.Enqueue(claim);
                }
            }
        }
    }

    private bool TryDeleteExpired(IControllerContext context, WorkIndex work, SortedSet<ClaimEntry> ended, TimeSpan? delay)
    {
        if (!(ended.Min?.Due + delay <= context.Now - DeletionDelay))
        {
            return true;
        }

        return context.TryChangeAll(ended.TakeWhile(CanDelete), static (claims, claim) =>
        {
            // A failed job's continuations are still waiting for it.
            if (claim.State == State.Failed)
            {
                claims.Delete(claim);
            }
            else
            {
                claims.Remove(claim);
            }
        });

        // Keep the job until its schedule and continuations have observed its outcome.
        bool CanDelete(ClaimEntry entry) =>
            entry.Due + delay <= context.Now
            && !(entry.ScheduleId is { } id && work.Schedules.Changed.Contains(id))
            && !_index.FinishedPredecessors.Contains(entry.Id);
    }

    private bool TryExpire(IControllerContext context, WorkIndex work)
    {
        _index.PostponeRateUses(work, context.Time);
        while (work.Expiring.Min is { } first && first.Due <= context.Now)
        {
            if (!context.TryUpdateClaims(ExpireSome))
            {
                return false;
            }
        }

        return work.PendingCancellations.Count == 0
            || context.TryChangeAll(work.PendingCancellations, static (claims, job) => claims.End(job, State.Canceled));

        void ExpireSome(ClaimTransaction claims)
        {
            foreach (RecordEntry record in work.Expiring.TakeWhile(record => record.Due <= context.Now && !claims.IsFull))
            {
                if (record is RecordEntry.Batch)
                {
                    JobLinks.CompleteBatch(claims, record.Id);
                }
                else
                {
                    claims.RemoveRecord(record.Id);
                }
            }
        }
    }

    private bool TryWriteStorageLimit(IControllerContext context)
    {
        if (!_index.HaveLeasesChanged)
        {
            return true;
        }

        // Without a live lease the limit stays as it is, so clients can keep enqueueing while the application is down.
        long? highest = _index
            .Hosts.Values.Where(static host => !host.Lease.IsExpired)
            .Max(static host => (long?)ClaimRecords.FromStoredLimit(host.Lease.MaxStorageBytes));
        long stored = ClaimRecords.GetCounters(context.Head).MaxStorageBytes;
        long wanted = highest is null ? stored : ClaimRecords.ToStoredLimit(highest.Value);
        if (wanted != stored && !context.TryUpdateClaims(claims => claims.Counters.MaxStorageBytes = wanted))
        {
            return false;
        }

        _index.HaveLeasesChanged = false;
        return true;
    }

    private bool TryPruneHistory(IControllerContext context)
    {
        if (!_index.HasWrites)
        {
            return true;
        }

        long limit = ClaimRecords.GetSpace(context.Head, _managers.Members).GetHistoryLimit(_index.JobBytes + _index.OtherBytes);
        while (_index.History.FindRecordsToEvict(context.Now, limit) is { Count: > 0 } surplus)
        {
            if (!context.TryUpdateClaims(claims => surplus.ForEach(claims.RemoveRecord)))
            {
                return false;
            }
        }

        _index.HasWrites = false;
        return true;
    }

    private bool TryReleaseContinuations(IControllerContext context, string id) => JobLinks.TryReleaseContinuations(context, _index, id);

    private bool TryCancelBatch(IControllerContext context, string id) => JobLinks.TryCancelBatch(context, _index, id);

    private bool TryRebalance(IControllerContext context)
    {
        while (_rebalancer.GetMoves(_index.Work.Values, _index.Hosts.Values, context.Now) is { Count: > 0 } moves)
        {
            if (!moves.TrueForAll(move => TryRequestMove(context, move)))
            {
                return false;
            }
        }

        SetTimer(context, RebalanceTimer, _rebalancer.NextTimer);
        return true;
    }

    private bool TryRequestMove(IControllerContext context, ClaimEntry move)
    {
        ClaimEntry? current = _index.Claims.GetValueOrDefault(move.Id);
        bool canMove = current is { IsStopping: false, HasReturned: false } && current.LeaseId == move.LeaseId;
        if (canMove && !context.TryUpdateClaims(claims => claims.Write(claims.Find(move.Id)!.WithStop(Claim.Types.Stop.Move))))
        {
            return false;
        }

        _rebalancer.OnRequested(canMove, context.Now);
        return true;
    }

    private bool TryCheckAllWork(IControllerContext context)
    {
        if (_index.ChangedWork.TryProcessAll(context, TryCheck))
        {
            return true;
        }

        // Keep a long queue from starving the others.
        _index.ChangedWork.Rotate();
        return false;
    }

    private bool TryCheck(IControllerContext context, string id)
    {
        if (_index.Work.GetValueOrDefault(id) is not { } work || work.Status is null)
        {
            return true;
        }

        bool isDone = TryUpdateDeclaration(context, work) && TryCheckWork(context, work);
        if (work.Queue is { HasUsageChanged: true, Kinds.Count: > 1 })
        {
            _index.Wake(work.Queue);
        }

        return isDone;
    }

    private bool TryUpdateDeclaration(IControllerContext context, WorkIndex work)
    {
        if (!_index.StaleKinds.Contains(work))
        {
            return true;
        }

        List<HostIndex> hosts = [.. _index.Hosts.Values.Where(host => host.Offers(work))];
        WorkStatus declared = KindDeclarations.Apply(work.Status!, hosts.Select(static host => host.Lease), context.Head);
        if (!declared.Equals(work.Status) && !context.TryUpdate(tx => ClaimRecords.Write(tx, declared)))
        {
            return false;
        }

        bool isContested = hosts.Exists(host => host.GetOffer(work).GetQueueName() != declared.Queue);
        _ = isContested ? _index.ContestedKinds.Add(work) : _index.ContestedKinds.Remove(work);
        _index.StaleKinds.Remove(work);
        return true;
    }

    private bool TryCheckWork(IControllerContext context, WorkIndex work)
    {
        WorkStatus status = work.Status!;
        bool hasHost = _index.Hosts.Values.Any(host => host.Offers(work));
        work.UnusedSince = hasHost ? null : work.UnusedSince ?? context.Now;

        bool hasSpace = work.Schedules.Count == 0 || !IsOverfull(context, work);
        if (work.Rules.IsJob && !status.IsRemoved && !TryPrepareJobs(context, work, hasSpace))
        {
            return false;
        }

        TimeSpan? keepFailed = FindFailedRetention(work);
        if (!TryDeleteExpired(context, work, work.Ended, TimeSpan.Zero) || !TryDeleteExpired(context, work, work.Failed, keepFailed))
        {
            return false;
        }

        bool hasSchedules = work.Schedules.Count > work.Schedules.Declared.Count;
        bool hasNoData = (work.Total == 0 && !hasSchedules) || work.Rules.IsSingleton;
        if (status.IsRemoved || (hasNoData && work.UnusedSince + UnusedWorkTime <= context.Now))
        {
            return TryRemove(context, work);
        }

        work.ExpireDelays(context.Now);
        if (
            !TryEndQuarantines(context, work)
            || (work is { Rules.RunsIndefinitely: true, Suspects.Count: > 0 } && !TryStartSuspectJobs(context))
            || !TryCreateFixedKeys(context, work, status)
            || !TryGrant(context, work)
        )
        {
            return false;
        }

        ReportInheritedPause(context, work, status);
        bool needsHost = work.Rules.IsJob && !status.IsKindOrQueuePaused() && (work.Count(State.Waiting) > 0 || hasSchedules);
        work.UnhandledSince = needsHost && !hasHost ? work.UnhandledSince ?? context.Now : null;

        WorkStatus next = work.Status!.Clone();
        SetWaitReasons(context, work, next);
        bool needsRecheck = work.Suspects.Count + work.Quarantined.Count > 0 || next.WaitReason == WaitReason.NoSpace || !hasSpace;
        SetTimer(
            context,
            work.Id,
            work.Schedules.NextDue,
            work.Expiring.Min?.Due,
            work.GroupBlockedSince + StuckTime,
            work.NextDelayEnd,
            work.Ended.Min?.Due + DeletionDelay,
            work.Failed.Min?.Due + keepFailed + DeletionDelay,
            work.UnusedSince + UnusedWorkTime,
            work.BlockedSince + StuckTime,
            work.UnhandledSince + UnhandledTime,
            needsRecheck ? context.Now + RecheckInterval : null
        );
        bool hasMoreSchedules = work.Schedules.Changed.Count > 0 || (hasSpace && work.Schedules.NextDue <= context.Now);
        return TryWriteStatus(context, work, next) && !hasMoreSchedules;
    }

    // A pause survives restarts, so it is easily forgotten. It is deliberate, though, and must not degrade the health check.
    private void ReportInheritedPause(IControllerContext context, WorkIndex work, WorkStatus status)
    {
        if (!status.IsKindOrQueuePaused())
        {
            _inheritedPauses.Remove(work.Id);
        }
        else if (work.Rules.IsJob && work.Count(State.Waiting) > 0 && _inheritedPauses.Remove(work.Id))
        {
            string prefix = $"{ClaimIds.Describe(work.Id)} has waiting jobs, but";
            if (status.IsQueuePaused)
            {
                context.Log($"{prefix} its queue '{status.Queue}' is still paused. Resume it in the dashboard or with ResumeQueueAsync");
            }

            if (status.IsPaused)
            {
                context.Log($"{prefix} is still paused. Resume it in the dashboard or with ResumeKindAsync");
            }
        }
    }

    private bool TryPrepareJobs(IControllerContext context, WorkIndex work, bool hasSpace)
    {
        return JobScheduler.TryDeclare(context, work, _index.Hosts.Values)
            && JobScheduler.TryAdvance(context, work, hasSpace)
            && TryExpire(context, work);
    }

    private TimeSpan? FindFailedRetention(WorkIndex work)
    {
        HostIndex? newest =
            work.Failed.Count == 0 ? null : _index.Hosts.Values.Where(host => host.Offers(work)).MaxBy(static host => host.Lease.Position);
        return newest?.GetOffer(work).KeepFailedMs is > 0 and var keep ? TimeSpan.FromMilliseconds(keep) : null;
    }

    // Running jobs add data only through results and failures. Both drain eventually: results expire, and failures are handled.
    private bool LacksSpace(IControllerContext context, WorkIndex work) =>
        (work.ResultBytes > work.Bytes / 10 && IsOverfull(context, work))
        || (_index.Work.GetValueOrDefault(work.FailureQueue) is { Status.HandlesFailures: true } failures && IsOverfull(context, failures));

    private bool IsOverfull(IControllerContext context, WorkIndex work) =>
        ClaimRecords.GetSpace(context.Head, _managers.Members).IsOverfull(work.Bytes, _index.JobBytes);

    private void SetWaitReasons(IControllerContext context, WorkIndex work, WorkStatus status)
    {
        status.WaitReason = work.Ready.Count == 0 ? WaitReason.None : Explain(work.Ready.First);
        status.SuspectWaitReason = work.Suspects.Count == 0 ? WaitReason.None : Explain(work.Suspects.Min);
        WaitReason[] reasons = [status.WaitReason, status.SuspectWaitReason, work.Undecided.Count > 0 ? WaitReason.LostHosts : default];
        WaitReason lasting = Array.Find(reasons, reason => work.Rules.IsJob ? MayNeverEnd(reason) : reason == WaitReason.Quorum);
        work.BlockedSince = lasting == WaitReason.None ? null : work.BlockedSince ?? context.Now;

        // A new leader restarts the timers but keeps any stored warning.
        WaitReason stored = status.StuckReason;
        bool wasStuck = stored is not (WaitReason.None or WaitReason.Group or WaitReason.NoHost);
        status.StuckReason = wasStuck || work.BlockedSince + StuckTime <= context.Now ? lasting : WaitReason.None;
        if (work.UnhandledSince is { } since && (stored == WaitReason.NoHost || since + UnhandledTime <= context.Now))
        {
            status.StuckReason = WaitReason.NoHost;
        }
        else if (status.StuckReason == WaitReason.None && work.GroupBlockedSince + StuckTime <= context.Now)
        {
            status.StuckReason = WaitReason.Group;
        }

        WaitReason Explain(ClaimEntry? first)
        {
            if (status.IsKindOrQueuePaused())
            {
                return WaitReason.Paused;
            }

            return LacksSpace(context, work)
                ? WaitReason.NoSpace
                : ClaimPlacement.FindWaitReason(
                    work,
                    first,
                    _index.Hosts.Values,
                    first?.Suspicions > 0 ? CreateSuspectPlacement(context, work) : null
                );
        }

        static bool MayNeverEnd(WaitReason reason) =>
            reason is WaitReason.NoHost or WaitReason.NoReadyHost or WaitReason.Quorum or WaitReason.LostHosts or WaitReason.Quarantined;
    }

    private bool TryGrant(IControllerContext context, WorkIndex work)
    {
        if (work.Rules.IsHeldByCaller)
        {
            IEnumerable<ClaimEntry> ready = work.Queue.GetReady([work]);
            return context.TryChangeAll(ready, (claims, claim) => claims.Grant(claim, _index.Hosts[claim.LeaseId].Lease))
                && context.TryChangeAll(work.OnlyIfFree, static (claims, claim) => claims.Write(claim.WithState(State.Busy)));
        }

        while (CanStart(context, work) && PlanQueue(context, work) is { Count: > 0 } plan)
        {
            if (!context.TryUpdateClaims(claims => Grant(claims, plan)))
            {
                return false;
            }
        }

        return true;
    }

    private bool CanStart(IControllerContext context, WorkIndex work) =>
        work.HasReadyClaims
        && work.Status is { } status
        && !status.IsRemoved
        && !status.IsKindOrQueuePaused()
        && !LacksSpace(context, work)
        && ClaimPlacement.HasRoom(work, _index.Hosts.Values);

    // Free capacity goes to the jobs at the head of the shared queue, regardless of which kind is being checked.
    private List<(ClaimEntry Claim, HostIndex Host)> PlanQueue(IControllerContext context, WorkIndex work)
    {
        work.Queue.Kinds.ForEach(kind => kind.ExpireDelays(context.Now));
        List<WorkIndex> kinds = work.Queue.Kinds.FindAll(kind => kind == work || CanStart(context, kind));
        return ClaimPlacement.Plan(kinds, _index.Hosts.Values, kind => CreateSuspectPlacement(context, kind), context);
    }

    private static void Grant(ClaimTransaction claims, List<(ClaimEntry Claim, HostIndex Host)> plan)
    {
        foreach ((ClaimEntry entry, HostIndex host) in plan.TakeWhile(_ => !claims.IsFull))
        {
            claims.Grant(claims.Find(entry.Id)!, host.Lease, entry.Work.Queue.Permit);
        }
    }

    private bool TryWriteStatus(IControllerContext context, WorkIndex work, WorkStatus status)
    {
        // A request for a busy lock counts toward the lock limit until its host has seen the answer.
        status.Waiting = work.Count(State.Waiting) + work.Count(State.Busy);
        status.Running = work.Count(State.Running);
        status.Failed = work.Count(State.Failed);
        status.QuarantinedKeys.Clear();
        foreach (ClaimEntry claim in work.Quarantined.Take(MaxNamedKeys))
        {
            status.QuarantinedKeys.Add(claim.Id[(work.Id.Length + 1)..]);
        }

        status.Retained = (uint)work.Ended.Count;
        status.Bytes = work.Bytes;
        status.Schedules = (uint)work.Schedules.Count;
        status.ScheduleProblem = work.Schedules.DescribeProblems();
        ClaimCounters counters = ClaimRecords.GetCounters(context.Head);
        bool hasNewBacklog = work.Rules.IsJob && status.Waiting != (status.Minute?.Waiting ?? 0);
        if (
            !hasNewBacklog
            && status.Equals(work.Status)
            && counters.JobBytes == _index.JobBytes
            && counters.OtherBytes == _index.OtherBytes
        )
        {
            return true;
        }

        return context.TryUpdateClaims(claims =>
        {
            WorkStatus next = status.Clone();
            if (hasNewBacklog)
            {
                JobPeriod minute = JobPeriods.Advance(claims.Store, next, claims.NowMs);
                minute.Waiting = next.Waiting;
                minute.MaxWaiting = Math.Max(minute.MaxWaiting, next.Waiting);
            }

            ClaimRecords.Write(claims.Store, next);
            SetBytes(claims.Counters);
        });
    }

    private void SetBytes(ClaimCounters counters)
    {
        counters.JobBytes = _index.JobBytes;
        counters.OtherBytes = _index.OtherBytes;
    }

    private bool TryRemove(IControllerContext context, WorkIndex work)
    {
        IEnumerable<ClaimEntry> all = _index.Claims.Values.Where(entry => entry.Work == work);
        IEnumerable<RecordEntry> records = _index.Records.Values.Where(record => record.Work == work);
        if (
            !_index.GetPredecessors(work).TrueForAll(id => JobLinks.TryCancelContinuations(context, _index, id))
            || !context.TryChangeAll(all, static (claims, claim) => claims.Remove(claim))
            || !context.TryProcessAll(records, static (claims, record) => claims.RemoveRecord(record.Id))
            || (
                work.Rules.IsJob
                && !context.TryProcessAll(_index.History.GetRecords(work.Id), static (claims, id) => claims.RemoveRecord(id))
            )
            || !context.TryUpdateClaims(RemoveRecords)
        )
        {
            return false;
        }

        _index.Work.Remove(work.Id);
        context.CancelTimer(work.Id);
        return true;

        void RemoveRecords(ClaimTransaction claims)
        {
            ClaimRecords.RemoveWork(claims.Store, work.Id);
            SetBytes(claims.Counters);
        }
    }
}
