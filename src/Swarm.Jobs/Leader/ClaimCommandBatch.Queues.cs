// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using Action = Swarm.Api.Ext.ClaimCommand.ActionOneofCase;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

// Commands that span job kinds: pausing queues and handling renamed kinds.
internal sealed partial class ClaimCommandBatch
{
    // Callers may use any of a kind's names, whereas host reports always use the stored name.
    private static bool AcceptsAnyName(Action action) =>
        action
            is Action.Get
                or Action.Watch
                or Action.Cancel
                or Action.Retry
                or Action.Delete
                or Action.DeleteIfFailed
                or Action.GetBatch
                or Action.CancelBatch
                or Action.CloseBatch;

    private ClaimResult SetQueuePaused(ClaimCommand command)
    {
        ClaimErrors.Require(
            command.ActionCase is Action.Pause or Action.Resume && command.Work.Length == 0,
            "a queue command must be a pause or resume, and cannot also specify a job kind"
        );
        ClaimErrors.Require(ClaimIds.IsValidName(WorkKind.Job, command.Queue), "the queue name is not valid");
        string queue = command.Queue.ToLowerInvariant();
        bool isPaused = command.ActionCase == Action.Pause;
        bool wasPaused = ClaimRecords.IsQueuePaused(claims.Store, queue);
        List<WorkStatus> kinds = [.. ClaimRecords.GetAllWork(claims.Store).Where(work => !work.IsRemoved && work.Queue == queue)];
        if (kinds.Count == 0 && !wasPaused)
        {
            throw new SwarmException(
                SwarmErrorCode.NotFound,
                $"no job kind uses the queue '{queue}'. Check its name, and start a host that handles its jobs"
            )
            {
                Reason = ClaimReasons.WorkNotFound,
            };
        }

        if (isPaused && !wasPaused)
        {
            if (claims.Store.ResourcesByKind(ClaimRecords.QueuePauseKind).Skip(ClaimLimits.MaxWork - 1).Any())
            {
                throw new SwarmException(SwarmErrorCode.ResourceExhausted, "too many queues are paused. Resume the unused ones");
            }

            ClaimRecords.Write(claims.Store, new QueuePause { Queue = queue });
        }
        else if (wasPaused && !isPaused)
        {
            claims.RemoveRecord(ClaimRecords.GetQueuePauseId(queue));
        }

        foreach (WorkStatus kind in kinds)
        {
            GetWork(kind.Work).IsQueuePaused = isPaused;
        }

        return Success;
    }

    private void SetKindPaused(WorkStatus kind, bool isPaused)
    {
        kind.IsPaused = isPaused;
        foreach (string former in kind.FormerWork)
        {
            FindWork(former)?.IsPaused = isPaused;
        }
    }

    // A unique key holds across all names of a kind. Old hosts still enqueue under the former name during a rollout.
    private ClaimResult AddJobUnderAnyName(ClaimCommand command, Claim? stored)
    {
        if (stored is not null || FindUnderOtherName(command.Work, command.Key) is not { } existing)
        {
            return AddJob(command, stored);
        }

        bool hasDependencies = existing.Job is { } job && (job.HasContinuations || job.WaitsForBatch);
        if (existing.State is State.Waiting or State.Running || hasDependencies)
        {
            return AddJob(command.WithWork(existing.Work), existing).WithWork(existing.Work);
        }

        ClaimErrors.Require(command.Enqueue.After != ClaimIds.Of(existing), "a job cannot be its own continuation");

        // A replacement for a completed job gets the caller's name, so that the former name drains even if the key is reused forever.
        ClaimResult result = AddJob(command, existing);
        if (claims.Find(ClaimIds.Of(command)) is null)
        {
            return result.WithWork(existing.Work);
        }

        claims.Remove(existing);
        return result;
    }

    private ClaimCommand ResolveLinks(ClaimCommand command)
    {
        ClaimCommand.Types.Enqueue sent = command.Enqueue;
        if (sent.After.Length + sent.Batch.Length == 0)
        {
            return command;
        }

        ClaimCommand resolved = command.Clone();
        resolved.Enqueue.After = ResolveId(sent.After);
        resolved.Enqueue.Batch = ResolveId(sent.Batch);
        return resolved;
    }

    private string ResolveId(string id) =>
        id.Split('/', 3) is [var prefix, var kind, var key]
        && FindUnderOtherName($"{prefix}/{kind}", key) is { } job
        && claims.Find(id) is null
            ? ClaimIds.Of(job)
            : id;

    private Claim? FindUnderOtherName(string work, string key)
    {
        foreach (string name in KindDeclarations.GetOtherNames(work, FindWork))
        {
            if (claims.Find(ClaimIds.Of(name, key)) is { } job)
            {
                return job;
            }
        }

        return null;
    }
}
