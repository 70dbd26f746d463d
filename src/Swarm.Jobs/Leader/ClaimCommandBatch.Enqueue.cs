// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc;
using Enqueue = Swarm.Api.Ext.ClaimCommand.Types.Enqueue;
using State = Swarm.Api.Ext.Claim.Types.State;
using Stop = Swarm.Api.Ext.Claim.Types.Stop;
using Uniqueness = Swarm.Api.Ext.ClaimCommand.Types.Uniqueness;

namespace Swarm.Jobs;

// Enqueueing: unique keys, continuations and batches.
internal sealed partial class ClaimCommandBatch
{
    private const int MaxTraceParentLength = 64;
    private const int MaxCycleLength = 10_000;

    private static readonly ClaimResult Replaced = new() { HasReplaced = true };

    // Returns a copy without unknown fields, so that a caller cannot store more than was checked.
    private static JobSpec ValidateJob(JobSpec? sent)
    {
        ClaimErrors.Require(sent is not null, "the command has no job");
        ClaimErrors.Require(sent.Arguments.Length <= ClaimLimits.MaxArgumentBytes, "the data is too large");
        ClaimErrors.Require(sent.Group.Length == 0 || ClaimIds.IsValidKey(sent.Group), "the group is too long or has control characters");
        ValidateDelay(sent.DelayMs);
        ValidateDelay(sent.KeepMs);
        ClaimErrors.Require(sent.Partition.Length == 0 || ClaimIds.IsValidKey(sent.Partition), "the partition is not valid");
        ClaimErrors.Require(sent.Priority is >= -ClaimLimits.MaxPriority and <= ClaimLimits.MaxPriority, "the priority is not valid");
        ClaimErrors.Require(sent.Headers.Length <= ClaimLimits.MaxHeaderBytes, "the headers are too large");
        ClaimErrors.Require(
            sent.RunAtMs >= 0 && sent.RunAtMs <= ClaimLimits.MaxRunAt.ToUnixTimeMilliseconds(),
            "the scheduled time is out of range"
        );
        return new JobSpec
        {
            Group = sent.Group,
            Partition = sent.Partition,
            Priority = sent.Priority,
            Arguments = sent.Arguments,
            Headers = sent.Headers,
            DelayMs = sent.DelayMs,
            RunAtMs = sent.RunAtMs,
            KeepMs = sent.KeepMs,
            AddId = sent.AddId,
            IsKeyGenerated = sent.IsKeyGenerated,
            TraceParent = sent.TraceParent.Length <= MaxTraceParentLength ? sent.TraceParent : "",
        };
    }

    // A canceled job may still be running, and a running job may have a successor. Report the state after these pending changes.
    private static State GetEffectiveState(Claim job) =>
        job switch
        {
            { Job.Next: not null } => State.Waiting,
            { Stop: Stop.Cancel } => State.Canceled,
            _ => job.State,
        };

    private static bool ShouldKeepExisting(Enqueue sent, Claim stored, State state) =>
        state switch
        {
            State.Waiting => !sent.ReplacesWaiting,
            State.Running => sent.UniqueUntil != Uniqueness.Started,
            State.Succeeded => sent.UniqueUntil is Uniqueness.Expired or Uniqueness.Failed,

            // The work was never done, so a job with other arguments is a correction, not a duplicate.
            _ => sent.UniqueUntil == Uniqueness.Expired && sent.Job.Arguments == stored.Job.Arguments,
        };

    private static string ToJobId(string claimId) => claimId.Split('/', 3) is [_, var kind, var key] ? $"{kind}:{key}" : claimId;

    private ClaimResult AddJob(ClaimCommand command, Claim? stored)
    {
        Enqueue sent = command.Enqueue;
        ClaimErrors.Require(command.Key.Length > 0, "the key is empty");
        ClaimErrors.Require(Enum.IsDefined(sent.UniqueUntil), "the leader does not support this UniqueUntil value. Upgrade all managers");
        JobSpec job = ValidateJob(sent.Job);
        WorkStatus work = GetQueue(command.Work);
        bool hasReplaced = false;
        if (stored is not null)
        {
            if (job.AddId != 0 && job.AddId == (stored.Job.Next?.AddId ?? stored.Job.AddId))
            {
                return Success;
            }

            State state = GetEffectiveState(stored);

            bool isDeleted = IsDeleted(stored);
            if (!isDeleted && ShouldKeepExisting(sent, stored, state))
            {
                if (
                    state is State.Waiting or State.Running
                    && sent.WaitsForBatch
                    && stored.Job is { WaitsForBatch: false, BatchCounts: null }
                )
                {
                    throw WrongState(stored, "already exists and is not a batch continuation. Use a different unique key");
                }

                if (state is State.Waiting or State.Running && sent.Batch.Length > 0 && sent.Batch != stored.Job.Batch)
                {
                    AddToBatch(stored, command);
                }

                return KeepExisting(stored, state, sent.UniqueUntil);
            }

            hasReplaced = state != State.Running && !isDeleted;
        }

        work.Limit = sent.Limit > 0 && caller.Role != CallerRole.RestrictedClient ? sent.Limit : work.Limit;
        bool isOneMore = stored?.State is null or State.Succeeded or State.Canceled;
        if ((isOneMore ? GetLimitError(work, ClaimRules.Of(work.Work)) : GetReplacementLimitError(work, stored!, job)) is { } limit)
        {
            return ToResult(limit);
        }

        if (stored?.State is State.Waiting or State.Running)
        {
            ReplaceOpenJob(work, stored, job, sent);
        }
        else
        {
            Claim added = JobClaims.Create(command.Work, command.Key, job);
            AddNewJob(work, command, added, stored);
            if (sent is { IsRelayed: true, After.Length: > 0 } && claims.Find(sent.After)?.State == State.Canceled)
            {
                // Storing it as canceled lets its own continuations in the outbox be canceled too.
                claims.Cancel(added);
                return new ClaimResult { IsCanceled = true };
            }

            if (IsOrphanToFail(sent))
            {
                FailOrphan(added, sent.After);
                work.Failed += isOneMore ? 1U : 0;
                return new ClaimResult { IsOrphaned = true };
            }

            work.Waiting += isOneMore ? 1U : 0;
        }

        return hasReplaced ? Replaced : Success;
    }

    private bool IsOrphanToFail(Enqueue sent) =>
        sent is { FailsIfOrphaned: true, After.Length: > 0 }
        && ClaimIds.GetKind(sent.After) == WorkKind.Job
        && JobId.TryParse(ToJobId(sent.After), out _, out _)
        && claims.Find(sent.After) is null
        && !claims.HasSucceeded(sent.After);

    private void FailOrphan(Claim job, string after)
    {
        claims.Fail(job, $"its predecessor '{ToJobId(after)}' expired or never existed. To run it anyway, delete it and enqueue it again");

        // Keep the link, so that a retry cannot bypass the predecessor.
        job.Job.After = after;
        claims.Write(job);
    }

    private WorkStatus GetQueue(string id)
    {
        if (FindWork(id) is null)
        {
            _work.Add(id, LeaseWrites.CreateQueue(claims.Store, id, caller.NodeId));
        }

        return GetWork(id);
    }

    private ClaimResult KeepExisting(Claim stored, State state, Uniqueness rule)
    {
        // UniqueUntil.Started guarantees a full attempt that starts after this call.
        if (rule == Uniqueness.Started && stored.State == State.Waiting && stored.NodeId.Length + stored.Job.Checkpoint.Length > 0)
        {
            ClaimTransaction.ResetAttempts(stored);
            claims.Write(stored);
        }

        return new ClaimResult { ExistingState = state };
    }

    private SwarmException? GetReplacementLimitError(WorkStatus work, Claim stored, JobSpec job)
    {
        JobRecord old = stored.Job;
        int? replacedBytes =
            stored.State == State.Running
                ? old.Next?.Arguments.Length + old.Next?.Headers.Length
                : old.Arguments.Length + old.Headers.Length;
        bool grows = replacedBytes is null || job.Arguments.Length + job.Headers.Length > replacedBytes;
        return grows ? GetByteLimitError(work, ClaimRules.Of(work.Work)) : null;
    }

    private void ReplaceOpenJob(WorkStatus work, Claim stored, JobSpec job, Enqueue sent)
    {
        if (sent.After.Length + sent.Batch.Length > 0 || sent.WaitsForBatch)
        {
            throw WrongState(stored, "has not finished, so a job that uses After or a batch cannot replace it. Use a different unique key");
        }

        int before = stored.CalculateSize();
        if (stored.State == State.Running)
        {
            stored.Job.Next = job;
            claims.Write(stored);
        }
        else
        {
            ClaimTransaction.ReplaceSettings(stored, job);
            stored.Stop = Stop.None;
            claims.Enqueue(stored);
        }

        AddBytes(work, stored.CalculateSize() - before);
    }

    private void AddNewJob(WorkStatus work, ClaimCommand command, Claim claim, Claim? ended)
    {
        Enqueue sent = command.Enqueue;
        claim.Job.HasContinuations = ended?.Job.HasContinuations == true;
        claim.FencingToken = ended?.FencingToken ?? 0;
        Claim? predecessor = FindPredecessor(command, claim);
        if (sent.WaitsForBatch && claims.FindBatch(ClaimIds.Of(claim)) is { IsCanceled: true })
        {
            throw WrongState(claim, "has a canceled batch whose jobs are still stopping. Try again later, or use a different unique key");
        }

        BatchRecord? batch = FindOpenBatch(command);
        if (batch is not null)
        {
            RequireNoCycle(batch.Job, predecessor);
        }

        if (predecessor is not null)
        {
            claim.Job.After = sent.After;
            if (!predecessor.Job.HasContinuations)
            {
                predecessor.Job.HasContinuations = true;
                claims.Write(predecessor);
            }
        }

        if (batch is not null)
        {
            claim.Job.Batch = batch.Job;
            if (ended?.State is State.Failed or State.Canceled && ended.Job.Batch == batch.Job && batch.Position < ended.Position)
            {
                // Take the replaced job's place in the batch counts.
                claims.ReturnToBatch(ended);
            }
            else
            {
                batch.Open++;
            }

            batch.SinceMs = claims.NowMs;
        }

        claim.Job.WaitsForBatch = sent.WaitsForBatch;
        AddBytes(work, claims.Enqueue(claim));
        if (claim.Job.WaitsForBatch)
        {
            claims.OpenBatch(claim);
        }
    }

    // Returns null if the job need not wait.
    private Claim? FindPredecessor(ClaimCommand command, Claim claim)
    {
        Enqueue sent = command.Enqueue;
        if (sent.After.Length == 0)
        {
            return null;
        }

        ClaimErrors.Require(
            !claim.Job.HasContinuations && sent.After != ClaimIds.Of(claim) && sent.After != sent.Batch && !sent.WaitsForBatch,
            "this job cannot be a continuation, because it could end up waiting for itself"
        );
        if (IsOrphanToFail(sent))
        {
            return null;
        }

        Claim? predecessor = claims.Find(sent.After);
        if (predecessor is null ? !claims.HasSucceeded(sent.After) : !ClaimRules.Of(predecessor.Work).IsJob)
        {
            string id = ToJobId(sent.After);
            throw new SwarmException(
                SwarmErrorCode.NotFound,
                $"{ClaimIds.Describe(claim)} cannot run after '{UntrustedText.Sanitize(id)}': that job does not exist, "
                    + "and there is no record that it succeeded. Enqueue it first, with a UniqueKey and a long enough Retention"
            );
        }

        return predecessor?.State switch
        {
            null or State.Succeeded => null,
            State.Canceled when !sent.IsRelayed => throw WrongState(predecessor, "was canceled, so it cannot have continuations"),
            _ => predecessor,
        };
    }

    private void RelinkToPredecessor(Claim canceled)
    {
        if (canceled.Job.After.Length == 0)
        {
            return;
        }

        if (claims.Find(canceled.Job.After) is not { } predecessor)
        {
            if (!claims.HasSucceeded(canceled.Job.After))
            {
                throw WrongState(
                    canceled,
                    "is a continuation of a job that no longer exists. To run it anyway, delete it and enqueue it again"
                );
            }

            canceled.Job.After = "";
            return;
        }

        switch (predecessor.State)
        {
            case State.Canceled:
                throw WrongState(predecessor, "was canceled, so it cannot have continuations. Retry it first");
            case State.Succeeded:
                canceled.Job.After = "";
                break;
            default:
                predecessor.Job.HasContinuations = true;
                claims.Write(predecessor);
                break;
        }
    }

    private void RequireNoCycle(string batch, Claim? predecessor)
    {
        for (int step = 0; step < MaxCycleLength && predecessor is not null; step++)
        {
            ClaimErrors.Require(
                ClaimIds.Of(predecessor) != batch,
                "this job would run after its own batch completes, so it would wait for itself"
            );

            // Stop at members of this batch, whose predecessors were checked when they were added.
            predecessor = predecessor.Job.After.Length == 0 || predecessor.Job.Batch == batch ? null : claims.Find(predecessor.Job.After);
        }
    }

    // The existing job must join the batch, or the batch could complete before it does.
    private void AddToBatch(Claim existing, ClaimCommand command)
    {
        if (existing.Job.Batch.Length > 0)
        {
            throw WrongState(existing, "is in another batch and has not finished. Use a different unique key");
        }

        BatchRecord batch = FindOpenBatch(command)!;
        RequireNoCycle(batch.Job, existing);
        existing.Job.Batch = batch.Job;
        batch.Open++;
        batch.SinceMs = claims.NowMs;
        claims.Write(existing);
    }

    private BatchRecord? FindOpenBatch(ClaimCommand command)
    {
        Enqueue sent = command.Enqueue;
        if (sent.Batch.Length == 0)
        {
            return null;
        }

        ClaimErrors.Require(sent.Batch != ClaimIds.Of(command), "a job cannot be part of the batch that it waits for");
        if (claims.FindBatch(sent.Batch) is { } stored && (!stored.IsClosed || (stored.Open > 0 && !stored.IsCanceled)))
        {
            return stored;
        }

        string id = ToJobId(sent.Batch);
        throw new SwarmException(
            SwarmErrorCode.FailedPrecondition,
            $"the batch '{UntrustedText.Sanitize(id)}' has completed, was canceled, or never existed. "
                + "Add jobs before closing the batch, or from one of its jobs"
        );
    }

    // Once a batch completes, only its final job has the counts.
    private BatchRecord? ReadBatch(string id, Claim? final)
    {
        BatchRecord? completed = final?.Job.BatchCounts is { } counts ? new BatchRecord { Ended = counts, IsClosed = true } : null;
        return claims.FindBatch(id)?.Clone() ?? completed;
    }

    private ClaimResult CancelBatch(string id, Claim? final)
    {
        if (ReadBatch(id, final) is null)
        {
            return new ClaimResult { Change = ClaimResult.Types.Change.NotFound };
        }

        bool hasChanged = claims.CancelBatch(id);

        // An unrelated job may have reused the key.
        if (
            final?.Job is not null
            && final.State is State.Waiting or State.Running
            && final.Stop != Stop.Cancel
            && (final.Job.WaitsForBatch || final.Job.BatchCounts is not null)
        )
        {
            claims.CancelWithBatch(final);
            hasChanged = true;
        }

        return hasChanged ? Success : new ClaimResult { Change = ClaimResult.Types.Change.Unchanged };
    }
}
