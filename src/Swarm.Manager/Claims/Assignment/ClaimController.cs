// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Manager;

/// <summary>Gives waiting claims to hosts, takes back the claims of ended leases, and deletes what has expired. Not thread-safe.</summary>
/// <remarks>Each method whose name begins with Try returns false if the turn has no room for more writes.</remarks>
internal sealed class ClaimController : IController
{
    private const string SpreadingTimer = "spreading";

    // A deployment or an outage must not remove work. Work that was removed from the code must not stay for ever.
    private static readonly TimeSpan UnusedWorkTime = TimeSpan.FromDays(1);

    // So many ended requests are deleted in one log entry.
    private static readonly TimeSpan DeletionDelay = TimeSpan.FromSeconds(1);

    private readonly KeySpreading _spreading = new();
    private readonly ClaimIndex _index;

    public ClaimController() => _index = new ClaimIndex(_spreading);

    public string Name => "claims";

    public void Initialize(IControllerInitContext context) => _index.Initialize(context.Head);

    public void OnChanged(in StoreChange change, IStoreReader head) => _index.OnChanged(change, head);

    public bool Reconcile(IControllerContext context)
    {
        foreach (string timer in context.DueTimers)
        {
            _index.ChangedWork.Add(timer);
        }

        bool isDone =
            _index.TryLoadClaims(context.Head, context.Time)
            && _index.EndedLeases.TryProcessAll(context, TryEndLease)
            && TrySpread(context)
            && TryCheckAllWork(context);
        return !isDone;
    }

    private static bool TryUpdate(IControllerContext context, Action<ClaimTransaction> update) =>
        context.TryUpdate(tx => ClaimTransaction.Run(tx, update));

    // The change must remove each claim from the selection.
    private static bool TryChangeAll(IControllerContext context, IEnumerable<ClaimEntry> selection, Action<ClaimTransaction, Claim> change)
    {
        while (selection.Any())
        {
            if (!TryUpdate(context, ChangeSome))
            {
                return false;
            }
        }

        return true;

        void ChangeSome(ClaimTransaction claims)
        {
            foreach (ClaimEntry entry in selection.TakeWhile(_ => !claims.IsFull))
            {
                change(claims, claims.Find(entry.Id)!);
            }
        }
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
        int wanted = work.Kind == WorkKind.LeaderOnly ? 1 : (int)status.Shards;
        while (work.Total < wanted)
        {
            if (!TryUpdate(context, CreateSome))
            {
                return false;
            }
        }

        return true;

        void CreateSome(ClaimTransaction claims)
        {
            for (int shard = 0; shard < wanted && !claims.IsFull; shard++)
            {
                var claim = new Claim { Work = work.Id, Key = shard.ToString(CultureInfo.InvariantCulture) };
                if (ClaimRecords.FindClaim(claims.Store, ClaimIds.Of(claim)) is null)
                {
                    claims.Enqueue(claim);
                }
            }
        }
    }

    private static bool TryDeleteEnded(IControllerContext context, WorkIndex work)
    {
        bool isDue = work.Ended.Min?.Due <= context.Now - DeletionDelay;
        return !isDue
            || TryChangeAll(context, work.Ended.TakeWhile(entry => entry.Due <= context.Now), static (claims, claim) =>
                claims.Remove(claim)
            );
    }

    private bool TryEndLease(IControllerContext context, string leaseId)
    {
        HostIndex host = _index.Hosts[leaseId];
        if (!TryChangeAll(context, host.Claims, TakeBack))
        {
            return false;
        }

        if (ClaimRecords.FindLease(context.Head, leaseId) is not null && !context.TryUpdate(tx => ClaimRecords.RemoveLease(tx, leaseId)))
        {
            return false;
        }

        _index.Hosts.Remove(leaseId);
        if (!host.Lease.IsReleased)
        {
            string node = ForeignText.Clean(context.Head.Get<Node>(host.Lease.NodeId)?.Description?.Hostname ?? host.Lease.NodeId);
            context.Log($"a lease of the host {node} has expired. Its keys, requests and locks get new holders");
        }

        return true;

        void TakeBack(ClaimTransaction claims, Claim claim)
        {
            if (host.Lease.IsReleased)
            {
                claims.Release(claim);
            }
            else
            {
                claims.ReleaseFromLostHost(claim);
            }
        }
    }

    private bool TrySpread(IControllerContext context)
    {
        while (_spreading.GetMoves(_index.Work.Values, _index.Hosts.Values, context.Now) is { Count: > 0 } moves)
        {
            if (!moves.TrueForAll(move => TryRequestMove(context, move)))
            {
                return false;
            }
        }

        SetTimer(context, SpreadingTimer, _spreading.NextTimer);
        return true;
    }

    private bool TryRequestMove(IControllerContext context, ClaimEntry move)
    {
        ClaimEntry? current = _index.Claims.GetValueOrDefault(move.Id);
        bool canMove = current is { IsStopping: false, HasReturned: false } && current.LeaseId == move.LeaseId;
        if (canMove && !TryUpdate(context, claims => claims.Write(claims.Find(move.Id)!.WithStop(Claim.Types.Stop.Move))))
        {
            return false;
        }

        _spreading.OnRequested(canMove, context.Now);
        return true;
    }

    private bool TryCheckAllWork(IControllerContext context)
    {
        if (_index.ChangedWork.TryProcessAll(context, TryCheck))
        {
            return true;
        }

        // A long queue must not use all turns.
        _index.ChangedWork.Rotate();
        return false;
    }

    private bool TryCheck(IControllerContext context, string id)
    {
        if (_index.Work.GetValueOrDefault(id) is not { Status: { } status } work)
        {
            return true;
        }

        bool hasHost = _index.Hosts.Values.Any(host => host.Offers(work));
        work.UnusedSince = hasHost ? null : work.UnusedSince ?? context.Now;

        // The schedule must see the end of its run before the request is deleted.
        DateTimeOffset? planned = null;
        if (work.Kind == WorkKind.Job && !ScheduledQueue.TryAdvance(context, work, _index.Hosts.Values, out planned))
        {
            return false;
        }

        if (!TryDeleteEnded(context, work))
        {
            return false;
        }

        bool hasNoData = work.Total == 0 || work.Kind == WorkKind.LeaderOnly;
        if (status.IsRemoved || (hasNoData && work.UnusedSince + UnusedWorkTime <= context.Now))
        {
            return TryRemove(context, work);
        }

        work.EndDelays(context.Now);
        DateTimeOffset? start = work.Kind == WorkKind.LeaderOnly ? PreviousVersionLeases.GetEnd(context.Head, id, context.Time) : null;
        SetTimer(context, id, start, planned, work.NextDelayEnd, work.Ended.Min?.Due + DeletionDelay, work.UnusedSince + UnusedWorkTime);
        bool mustWait = status.IsPaused || start > context.Now;
        return TryCreateFixedKeys(context, work, status)
            && (mustWait || TryGrant(context, work))
            && TryWriteCounts(context, work, work.Status);
    }

    private bool TryGrant(IControllerContext context, WorkIndex work)
    {
        if (work.Kind == WorkKind.Lock)
        {
            return TryChangeAll(context, work.Ready, (claims, claim) => claims.Grant(claim, _index.Hosts[claim.LeaseId].Lease))
                && TryChangeAll(context, work.OnlyIfFree, static (claims, claim) => claims.Write(claim.WithState(State.Failed)));
        }

        while (work.Ready.Count + work.Suspects.Count > 0 && ClaimPlacement.Plan(work, _index.Hosts.Values, context) is { Count: > 0 } plan)
        {
            if (!TryUpdate(context, claims => Grant(claims, plan)))
            {
                return false;
            }
        }

        return true;
    }

    private static void Grant(ClaimTransaction claims, List<(ClaimEntry Claim, HostIndex Host)> plan)
    {
        foreach ((ClaimEntry entry, HostIndex host) in plan.TakeWhile(_ => !claims.IsFull))
        {
            Claim claim = claims.Find(entry.Id)!;
            if (entry.Work.Kind == WorkKind.LeaderOnly)
            {
                PreviousVersionLeases.Grant(claims, claim, host.Lease);
            }
            else
            {
                claims.Grant(claim, host.Lease);
            }
        }
    }

    private bool TryWriteCounts(IControllerContext context, WorkIndex work, WorkStatus stored)
    {
        WorkStatus status = stored.Clone();
        status.Waiting = work.Count(State.Waiting);
        status.Running = work.Count(State.Running);
        status.Failed = work.Count(State.Failed);
        status.Bytes = work.Bytes;
        if (status.Equals(stored) && ClaimRecords.GetCounters(context.Head).Bytes == _index.Bytes)
        {
            return true;
        }

        return TryUpdate(context, claims =>
        {
            ClaimRecords.Write(claims.Store, status);
            claims.Counters.Bytes = _index.Bytes;
        });
    }

    private bool TryRemove(IControllerContext context, WorkIndex work)
    {
        IEnumerable<ClaimEntry> all = _index.Claims.Values.Where(entry => entry.Work == work);
        if (!TryChangeAll(context, all, static (claims, claim) => claims.Remove(claim)) || !TryUpdate(context, RemoveRecords))
        {
            return false;
        }

        _index.Work.Remove(work.Id);
        context.CancelTimer(work.Id);
        return true;

        void RemoveRecords(ClaimTransaction claims)
        {
            ClaimRecords.RemoveWork(claims.Store, work.Id);
            claims.Counters.Bytes = _index.Bytes;
            if (work.Kind == WorkKind.LeaderOnly)
            {
                PreviousVersionLeases.Remove(claims.Store, work.Id);
            }
        }
    }
}
