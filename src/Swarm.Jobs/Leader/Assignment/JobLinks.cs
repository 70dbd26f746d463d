// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

/// <summary>Handles continuations and batches for <see cref="ClaimController"/>.</summary>
internal static class JobLinks
{
    /// <summary>Releases a job's continuations if it succeeded, or cancels them if it was canceled.</summary>
    /// <returns>False if the turn's write budget is exhausted.</returns>
    public static bool TryReleaseContinuations(IControllerContext context, ClaimIndex index, string id) =>
        index.Claims.GetValueOrDefault(id)?.State switch
        {
            State.Succeeded => context.TryChangeAll(index.GetContinuations(id), static (claims, claim) =>
                claims.Enqueue(claim.WithJob(claim.Job.WithAfter("")))
            ),
            State.Canceled => TryCancelContinuations(context, index, id),
            _ => true,
        };

    /// <returns>False if the turn's write budget is exhausted.</returns>
    public static bool TryCancelContinuations(IControllerContext context, ClaimIndex index, string id) =>
        context.TryChangeAll(index.GetContinuations(id), static (claims, job) => claims.Cancel(job));

    /// <summary>Cancels the jobs of a canceled batch, unless a new batch has since taken its id.</summary>
    /// <returns>False if the turn's write budget is exhausted.</returns>
    public static bool TryCancelBatch(IControllerContext context, ClaimIndex index, string id) =>
        ClaimRecords.ReadBatch(context.Head.Get<Resource>(ClaimRecords.GetBatchId(id))) is not { IsCanceled: true }
        || context.TryChangeAll(index.GetBatchMembers(id), static (claims, job) => claims.CancelWithBatch(job));

    /// <summary>Removes a batch and releases its final job in one transaction, so that the job is released only once.</summary>
    public static void CompleteBatch(ClaimTransaction claims, string resourceId)
    {
        BatchRecord batch = ClaimRecords.ReadBatch(claims.Store.Get<Resource>(resourceId))!;
        claims.RemoveRecord(resourceId);
        if (claims.Find(batch.Job) is not { Job.WaitsForBatch: true } claim)
        {
            return;
        }

        claim.Job.WaitsForBatch = false;
        claim.Job.BatchCounts = batch.Ended;
        if (claim.State == State.Canceled)
        {
            claims.Write(claim);
            return;
        }

        if (batch.IsClosed)
        {
            claims.Enqueue(claim);
            return;
        }

        claims.Fail(
            claim,
            $"its batch received no new jobs for {GoDuration.Describe(ClaimLimits.MaxOpenBatchTime)} "
                + "and was never closed, so it may be incomplete. "
                + "Call CloseAsync after the last job. To run this job anyway, retry it"
        );
    }
}
