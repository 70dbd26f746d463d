// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Swarm.Api.Ext;

namespace Swarm.Jobs;

/// <summary>Tracks local calls that have been waiting a long time for a job or lock, and detects deadlocks among them.</summary>
internal sealed class LongWaits
{
    /// <summary>The threshold for tracking a wait. Shorter waits are normal.</summary>
    public static readonly TimeSpan MinTime = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<object, (ClaimRun? Caller, Claim Wanted)> _waits = new();

    /// <summary>Records the latest state of a wait. Thread-safe.</summary>
    /// <param name="call">Identifies the call.</param>
    /// <param name="caller">The job whose handler is waiting, or null outside a job handler.</param>
    /// <param name="wanted">The claim being awaited.</param>
    public void Set(object call, ClaimRun? caller, Claim wanted) => _waits[call] = (caller, wanted);

    /// <summary>Stops tracking a wait. Thread-safe.</summary>
    public void Remove(object call) => _waits.TryRemove(call, out _);

    /// <summary>Describes the waits that are deadlocked on this host. Must be called on the runner's mailbox.</summary>
    public IEnumerable<(string Key, string Text)> FindDeadlocks(
        IEnumerable<ClaimWork> work,
        IReadOnlyCollection<ClaimRun> executing,
        bool isStarting
    )
    {
        if (_waits.IsEmpty)
        {
            yield break;
        }

        (ClaimRun? Caller, Claim Wanted)[] all = [.. _waits.Values];
        if (
            isStarting
            && all.Select(static w => w.Wanted).Where(static c => c.Explanation?.WaitReason == WaitReason.NoReadyHost).MinBy(ClaimIds.Of)
                is { } early
        )
        {
            yield return (
                "early",
                $"the application is waiting for {ClaimIds.Describe(early)} during startup, but jobs run only after startup completes. "
                    + "Use EnqueueAsync in StartAsync, or wait in a BackgroundService"
            );
        }

        List<(ClaimRun Caller, Claim Wanted)> waits =
        [
            .. all.Where(static w => w.Caller is not null && w.Caller.Stage != RunStage.Ended)
                .Select(static w => (w.Caller!, w.Wanted))
                .OrderBy(static w => w.Item1.Id, StringComparer.Ordinal),
        ];
        Dictionary<string, string> queues = work.Where(static w => w.Rules.IsJob)
            .ToDictionary(static w => w.Offer.Work, static w => w.Offer.GetQueueName(), StringComparer.Ordinal);
        if (
            waits.Find(wait =>
                WaitsForItself(wait.Caller, wait.Wanted, waits, executing, queues) || WaitsForOwnLimit(wait.Caller, wait.Wanted, work)
            ) is
            ({ } caller, { } wanted)
        )
        {
            string cause =
                wanted.Work == ClaimIds.Locks
                    ? "which it holds itself, or whose holder is waiting for one of its locks. Locks are not reentrant"
                    : "which cannot finish until it does";
            yield return (
                $"self {caller.Claim.Work}",
                $"{ClaimIds.Describe(caller.Claim)} is waiting for {ClaimIds.Describe(wanted)}, {cause}"
            );
        }

        foreach (WorkOffer offer in FindBlockedQueues(waits.FindAll(static wait => wait.Wanted.Work != ClaimIds.Locks), queues))
        {
            yield return (
                $"places {offer.GetQueueName()}",
                $"all {offer.Concurrency} handlers of the queue '{offer.GetQueueName()}' on this host are waiting for jobs that need "
                    + "the same capacity. If the other hosts do the same, the queue will deadlock. Do not wait in a handler, "
                    + "or move the awaited jobs to a separate queue"
            );
        }
    }

    private static bool WaitsForOwnLimit(ClaimRun caller, Claim wanted, IEnumerable<ClaimWork> work) =>
        caller.Work.Offer.MaxConcurrency == 1
        && wanted.Explanation?.WaitReason == WaitReason.Limit
        && work.Any(kind => kind.Offer.Work == wanted.Work && GetCurrentName(kind.Offer) == GetCurrentName(caller.Work.Offer));

    private static string GetCurrentName(WorkOffer offer) => offer.RenamedTo.Length > 0 ? offer.RenamedTo : offer.Work;

    private static bool WaitsForItself(
        ClaimRun caller,
        Claim wanted,
        List<(ClaimRun Caller, Claim Wanted)> waits,
        IReadOnlyCollection<ClaimRun> executing,
        Dictionary<string, string> queues
    )
    {
        Claim own = caller.Claim;
        if (wanted.Work != ClaimIds.Locks)
        {
            bool hasOnlyPlace =
                wanted.Explanation.WaitReason == WaitReason.Limit
                && queues.GetValueOrDefault(wanted.Work) == caller.Work.Offer.GetQueueName()
                && caller.Work.Offer.Limits is { } limits
                && (limits.Total == 1 || (limits.PerPartition == 1 && wanted.Job.Partition == own.Job.Partition));
            bool isInSameGroup = own.Job.Group.Length > 0 && wanted.Job.Group == own.Job.Group;
            return wanted.Job.After == ClaimIds.Of(own)
                || hasOnlyPlace
                || (wanted.Work == own.Work && (wanted.Key == own.Key || isInSameGroup));
        }

        var seen = new HashSet<ClaimRun>();
        for (Claim? next = wanted; next is not null && FindHolder(next) is { } holder && seen.Add(holder); )
        {
            next = waits.Find(wait => wait.Caller == holder && wait.Wanted.Work == ClaimIds.Locks).Wanted;
        }

        return seen.Contains(caller);

        ClaimRun? FindHolder(Claim waiter) =>
            executing.FirstOrDefault(run => run.Work.Rules.IsHeldByCaller && run.Claim.Lock.Name == waiter.Lock.Name)?.Caller;
    }

    // Finds queues in which every handler is waiting, and the awaited jobs need a slot in that same queue, directly or through other
    // queues.
    private static IEnumerable<WorkOffer> FindBlockedQueues(List<(ClaimRun Caller, Claim Wanted)> waits, Dictionary<string, string> queues)
    {
        ILookup<string, Claim> wantedBy = waits.ToLookup(wait => GetQueue(wait.Caller.Claim), static wait => wait.Wanted);
        return waits
            .Select(static wait => wait.Caller)
            .Distinct()
            .GroupBy(run => GetQueue(run.Claim), static run => run.Work.Offer)
            .Where(queue => queue.Count() >= queue.First().Concurrency && NeedsOwnPlace(queue.Key))
            .Select(static queue => queue.First());

        // A kind that this host does not run needs none of its concurrency.
        string GetQueue(Claim job) => queues.GetValueOrDefault(job.Work, job.Work);

        bool NeedsOwnPlace(string queue)
        {
            List<string> reached = [queue];
            for (int i = 0; i < reached.Count; i++)
            {
                reached.AddRange([.. wantedBy[reached[i]].Select(GetQueue).Except(reached)]);
            }

            return reached
                .SelectMany(other => wantedBy[other])
                .Any(claim => GetQueue(claim) == queue && claim.Explanation.WaitReason == WaitReason.NoCapacity);
        }
    }
}
