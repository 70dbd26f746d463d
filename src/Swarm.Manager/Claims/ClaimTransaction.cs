// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using State = Swarm.Api.Ext.Claim.Types.State;
using Stop = Swarm.Api.Ext.Claim.Types.Stop;

namespace Swarm.Manager;

/// <summary>The changes of the state of claims, in one transaction. Commands and the controller both use them. Not thread-safe.</summary>
internal sealed class ClaimTransaction
{
    private readonly long _nowMs;
    private ClaimCounters? _counters;
    private int _bytes;

    private ClaimTransaction(IStoreTransaction tx)
    {
        Store = tx;
        _nowMs = tx.Now.ToDateTimeOffset().ToUnixTimeMilliseconds();
    }

    public IStoreTransaction Store { get; }

    /// <summary>Gets the counters. Their changes are written at the end of the transaction.</summary>
    public ClaimCounters Counters => _counters ??= ClaimRecords.GetCounters(Store);

    /// <summary>Gets whether more claims must wait for the next transaction.</summary>
    public bool IsFull => _bytes >= ClaimLimits.MaxBatchBytes;

    /// <summary>Gets whether a claim was written or removed.</summary>
    public bool HasWrites { get; private set; }

    public static void Run(IStoreTransaction tx, Action<ClaimTransaction> change)
    {
        var claims = new ClaimTransaction(tx);
        change(claims);
        if (claims._counters is { } counters && !counters.Equals(ClaimRecords.GetCounters(tx)))
        {
            ClaimRecords.Write(tx, counters);
        }
    }

    /// <summary>Gets a copy of a claim, which the caller can change. Null if it does not exist.</summary>
    public Claim? Find(string id)
    {
        Resource? resource = Store.Get<Resource>(id);
        _bytes += resource is null ? 0 : ClaimRecords.GetSize(resource);
        return ClaimRecords.ReadClaim(resource);
    }

    /// <summary>Writes a claim.</summary>
    /// <returns>Its size in bytes.</returns>
    public int Write(Claim claim)
    {
        int size = ClaimRecords.GetSize(ClaimRecords.Write(Store, claim));
        _bytes += size;
        HasWrites = true;
        return size;
    }

    public void Remove(Claim claim)
    {
        Store.Remove<Resource>(ClaimIds.Of(claim));
        HasWrites = true;
    }

    /// <summary>Puts a claim at the end of its queue.</summary>
    /// <returns>Its size in bytes.</returns>
    public int Enqueue(Claim claim)
    {
        claim.Position = NextNumber(claim.Position);
        claim.State = State.Waiting;
        claim.SinceMs = _nowMs;
        claim.IsFailedByLeader = false;
        return Write(claim);
    }

    /// <summary>Gives a waiting claim to a host, with a new fencing token.</summary>
    public void Grant(Claim claim, HostLease lease)
    {
        claim.State = State.Running;
        claim.SinceMs = _nowMs;
        claim.DelayMs = 0;
        claim.LeaseId = lease.Id;
        claim.NodeId = lease.NodeId;
        claim.FencingToken = NextNumber(claim.FencingToken);
        claim.CheckpointNumber = 0;
        claim.FailedNodeId = "";
        Write(claim);
    }

    /// <summary>Takes a claim from its holder. It keeps its place in the queue, unless it is a lock or was cancelled.</summary>
    public void Release(Claim claim, long delayMs = 0)
    {
        if (claim.Stop == Stop.Cancel || ClaimRules.Of(claim.Work).IsHeldByCaller)
        {
            End(claim, State.Cancelled);
            return;
        }

        ClearHolder(claim, State.Waiting);
        claim.DelayMs = delayMs;
        Write(claim);
    }

    /// <summary>Takes a claim from a lease whose process may have died. A job becomes a suspect.</summary>
    public void ReleaseFromLostHost(Claim claim)
    {
        if (ClaimRules.Of(claim.Work).IsJob)
        {
            claim.LostLeaseIds.Add(claim.LeaseId);
        }

        Release(claim);
    }

    /// <summary>Tells a suspect what became of the process of a lost lease.</summary>
    public void Settle(Claim claim, string leaseId, bool hasDied)
    {
        claim.LostLeaseIds.Remove(leaseId);
        if (hasDied)
        {
            claim.Deaths++;
            claim.DeadLeaseIds.Add(leaseId);
        }
        if (claim.Deaths < ClaimLimits.MaxDeaths)
        {
            Write(claim);
            return;
        }

        Fail(
            claim,
            $"{ClaimLimits.MaxDeaths} processes have died while they ran this job. Check whether its handler ends the process, "
                + "or uses up its memory or its stack"
        );
    }

    /// <summary>Takes deaths from a suspect, because another job has caused them.</summary>
    public void Acquit(Claim claim, IReadOnlySet<string> leaseIds)
    {
        foreach (string leaseId in claim.DeadLeaseIds.Where(leaseIds.Contains).ToList())
        {
            claim.DeadLeaseIds.Remove(leaseId);
            claim.Deaths--;
        }

        claim.WasAcquitted = true;

        Write(claim);
    }

    /// <summary>Lets a job fail, although no host has decided and logged this.</summary>
    public void Fail(Claim claim, string reason)
    {
        claim.Error = reason;
        claim.ErrorType = "";
        claim.IsFailedByLeader = true;
        End(claim, State.Failed);
    }

    /// <summary>Ends a claim. A failed job stays. Other jobs stay for the time that their caller has selected.</summary>
    public void End(Claim claim, State state)
    {
        if (state != State.Failed && claim.KeepMs == 0)
        {
            Remove(claim);
            return;
        }

        ClearHolder(claim, state);
        claim.NodeId = "";
        claim.DelayMs = 0;
        claim.LostLeaseIds.Clear();
        claim.DeadLeaseIds.Clear();
        claim.WasAcquitted = false;
        claim.UnreadableBy.Clear();
        Write(claim);
    }

    private void ClearHolder(Claim claim, State state)
    {
        claim.State = state;
        claim.SinceMs = _nowMs;
        claim.LeaseId = "";
        claim.Stop = Stop.None;
        claim.HasReturned = false;
        claim.IsLong = false;
    }

    // The time lets the numbers grow after the loss of all state. With milliseconds, a busy queue would be ahead of the clock.
    public long NextNumber(long above)
    {
        long microseconds = _nowMs * TimeSpan.MicrosecondsPerMillisecond;
        Counters.LastNumber = Math.Max(Math.Max(Counters.LastNumber, above) + 1, microseconds);
        return Counters.LastNumber;
    }
}
