// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Store;
using Outcome = Swarm.Api.Ext.JobRun.Types.Outcome;
using State = Swarm.Api.Ext.Claim.Types.State;
using Stop = Swarm.Api.Ext.Claim.Types.Stop;

namespace Swarm.Jobs;

/// <summary>Applies claim state transitions within one transaction. Shared by commands and the controller. Not thread-safe.</summary>
internal sealed partial class ClaimTransaction
{
    private const long MinCanceledKeepMs = TimeSpan.MillisecondsPerMinute;

    private ClaimCounters? _counters;
    private int _bytes;

    private ClaimTransaction(IStoreTransaction tx)
    {
        Store = tx;
        NowMs = tx.Now.ToDateTimeOffset().ToUnixTimeMilliseconds();
    }

    public IStoreTransaction Store { get; }

    /// <summary>Gets the transaction time, in milliseconds since 1970.</summary>
    public long NowMs { get; }

    /// <summary>Gets the counters. Their changes are written at the end of the transaction.</summary>
    public ClaimCounters Counters => _counters ??= ClaimRecords.GetCounters(Store);

    /// <summary>Gets whether the transaction has reached its size limit.</summary>
    public bool IsFull => _bytes >= ClaimLimits.MaxBatchBytes;

    /// <summary>Gets whether any claim, schedule, batch or work status was changed.</summary>
    public bool HasWrites { get; private set; }

    public static void Run(IStoreTransaction tx, Action<ClaimTransaction> change)
    {
        var claims = new ClaimTransaction(tx);
        change(claims);
        claims.WriteCounts();
        claims.WriteHistory();
        if (claims._counters is { } counters && !counters.Equals(ClaimRecords.GetCounters(tx)))
        {
            ClaimRecords.Write(tx, counters);
        }
    }

    /// <summary>Gets a mutable copy of a claim, or null if it does not exist.</summary>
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
        if (claim.Crashes?.CalculateSize() == 0)
        {
            claim.Crashes = null;
        }

        int size = ClaimRecords.GetSize(ClaimRecords.Write(Store, claim), claim);
        _bytes += size;
        HasWrites = true;
        return size;
    }

    public void Write(WorkStatus work)
    {
        ClaimRecords.Write(Store, work);
        HasWrites = true;
    }

    /// <summary>Removes a claim, even if other jobs depend on it.</summary>
    public void Remove(Claim claim)
    {
        if (claim.State is State.Waiting or State.Running)
        {
            CountInBatch(claim, State.Canceled);
        }

        RemoveRecord(ClaimIds.Of(claim));
    }

    /// <summary>Removes a resource written by <see cref="ClaimRecords"/>.</summary>
    public void RemoveRecord(string resourceId)
    {
        Store.Remove<Resource>(resourceId);
        _bytes += resourceId.Length;
        HasWrites = true;
    }

    /// <summary>Deletes a job that is not running. A job with continuations is first kept in a final state for them to observe.</summary>
    public void Delete(Claim claim)
    {
        if (!claim.Job.HasContinuations)
        {
            Remove(claim);
            return;
        }

        if (claim.State == State.Waiting)
        {
            CountInBatch(claim, State.Canceled);
        }

        claim.Job.KeepMs = 0;
        claim.Job.Next = null;
        ClaimExplanation.RemoveData(claim);
        WriteEnded(claim, claim.State == State.Succeeded ? State.Succeeded : State.Canceled);
    }

    /// <summary>Cancels a waiting claim, or asks a running claim's holder to stop.</summary>
    public void Cancel(Claim claim)
    {
        bool hadNext = claim.Job?.Next is not null;
        claim.Job?.Next = null;
        if (claim.State == State.Waiting || (claim.State == State.Failed && ClaimRules.Of(claim.Work).RunsIndefinitely))
        {
            End(claim, State.Canceled);
        }
        else if (claim.State == State.Running && (claim.Stop != Stop.Cancel || hadNext))
        {
            claim.Stop = Stop.Cancel;
            Write(claim);
        }
    }

    /// <summary>Puts a claim at the end of its queue.</summary>
    /// <returns>Its size in bytes.</returns>
    public int Enqueue(Claim claim)
    {
        claim.Position = NextNumber(claim.Position);
        SetState(claim, State.Waiting);
        claim.IsFailedByLeader = false;
        return Write(claim);
    }

    /// <summary>Assigns a waiting claim to a host with a new fencing token.</summary>
    public void Grant(Claim claim, HostLease lease, Claim.Types.Permit? permit = null)
    {
        if (ClaimRules.Of(claim.Work).IsJob)
        {
            StartRun(claim, lease);
            claim.Job.Permit = permit;
            claim.Job.RunAtMs = 0;
        }

        PrepareSuspect(claim, lease);
        SetState(claim, State.Running);
        claim.DelayMs = 0;
        claim.LeaseId = lease.Id;
        claim.NodeId = lease.NodeId;
        claim.FencingToken = NextNumber(claim.FencingToken);
        claim.CheckpointNumber = 0;
        claim.FailedNodeId = "";
        Write(claim);
    }

    /// <summary>Releases a claim from its holder. It keeps its queue position, unless it is a lock or was canceled.</summary>
    public void Release(Claim claim, long delayMs = 0, JobRun? details = null)
    {
        if (claim.Stop == Stop.Cancel || ClaimRules.Of(claim.Work).IsHeldByCaller)
        {
            End(claim, State.Canceled, details);
            return;
        }

        EndRun(claim, Outcome.Released, details);
        ClearHolder(claim, State.Waiting);
        claim.DelayMs = delayMs;
        if (claim.Job?.Next is { } next)
        {
            // Only one job per key may be waiting. The successor inherits this job's position and crash count.
            ReplaceSettings(claim, next);
            claim.DelayMs = Math.Max(delayMs, next.DelayMs);
        }

        Write(claim);
    }

    /// <summary>Fails a job on the leader's decision, so no host has logged the failure.</summary>
    public void Fail(Claim claim, string reason)
    {
        claim.Error = reason;
        claim.Job.ErrorType = "";
        claim.IsFailedByLeader = true;
        End(claim, State.Failed);
    }

    /// <summary>
    /// Completes a claim. Keys and locks are removed, failed jobs are kept, and other jobs are kept for their retention period.
    /// </summary>
    /// <param name="state">The final state.</param>
    /// <param name="details">Passed to <see cref="EndRun"/>.</param>
    public void End(Claim claim, State state, JobRun? details = null)
    {
        if (claim.Job is not { } job)
        {
            RemoveRecord(ClaimIds.Of(claim));
            return;
        }

        EndRun(claim, ClaimExplanation.ToOutcome(state), details);
        UsePermit(claim);
        CountInBatch(claim, state);
        if (state == State.Failed)
        {
            AddFailureJob(claim);
        }

        if (job.Next is not null)
        {
            Claim next = JobClaims.Create(claim.Work, claim.Key, job.Next);
            next.Job.HasContinuations = job.HasContinuations;
            next.FencingToken = claim.FencingToken;
            Enqueue(next);
            return;
        }

        if (state == State.Canceled)
        {
            // Keep it long enough for callers to observe the cancellation, or to retry the job.
            job.KeepMs = Math.Max(job.KeepMs, MinCanceledKeepMs);
        }

        if (state != State.Failed && job.KeepMs == 0 && !job.HasContinuations)
        {
            RemoveRecord(ClaimIds.Of(claim));
            return;
        }

        WriteEnded(claim, state);
    }

    private void WriteEnded(Claim claim, State state)
    {
        ClearHolder(claim, state);
        claim.NodeId = "";
        claim.DelayMs = 0;
        ForgetLostHosts(claim);
        claim.Job.UnreadableBy.Clear();
        if (state != State.Canceled)
        {
            // Only a canceled job keeps its dependencies, so that a retry waits for them again.
            claim.Job.After = "";
            claim.Job.WaitsForBatch = false;
        }

        claim.Job.FailingSinceMs = 0;
        Write(claim);
    }

    private void ClearHolder(Claim claim, State state)
    {
        UsePermit(claim);
        SetState(claim, state);
        claim.LeaseId = "";
        claim.Stop = Stop.None;
        claim.Keyed?.HasReturned = false;
        claim.IsLong = false;
        claim.Crashes?.MustConfirmStart = false;
    }

    // SinceMs doubles as a job's enqueue time until its first state change, so save it before overwriting it.
    private void SetState(Claim claim, State state)
    {
        if (ClaimRules.Of(claim.Work).IsJob)
        {
            claim.Job.AddedMs = ClaimExplanation.GetAddedMs(claim);
        }

        claim.State = state;
        claim.SinceMs = NowMs;
    }

    // Using the clock keeps numbers increasing even after all state is lost. A busy queue would outrun a millisecond clock.
    public long NextNumber(long above)
    {
        long microseconds = NowMs * TimeSpan.MicrosecondsPerMillisecond;
        Counters.LastNumber = Math.Max(Math.Max(Counters.LastNumber, above) + 1, microseconds);
        return Counters.LastNumber;
    }
}
