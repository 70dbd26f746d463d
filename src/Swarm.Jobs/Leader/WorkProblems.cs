// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.Jobs;

/// <summary>Finds work that is nearly full or stuck. Stateless.</summary>
internal static class WorkProblems
{
    private const double WarningThreshold = 0.8;

    /// <summary>Gets all problems, ordered by work id.</summary>
    public static IEnumerable<WorkProblem> Find(IStoreReader state, IEnumerable<ManagerMember> managers)
    {
        MemoryBudget space = ClaimRecords.GetSpace(state, managers);
        ClaimCounters counters = ClaimRecords.GetCounters(state);
        foreach (WorkStatus work in ClaimRecords.GetAllWork(state).Where(static work => !work.IsRemoved))
        {
            ClaimRules rules = ClaimRules.Of(work.Work);
            long maxBytes = space.GetLimit(rules.Kind, work.Bytes, ClaimRecords.GetUsed(counters, rules));
            bool hasLimits = rules.IsJob || (rules.IsKeySet && work.Bytes > 0);

            // With a small limit, running jobs alone are expected to reach it, so warn only if some are waiting or failed.
            bool isCrowded = work.Waiting + work.Failed > 0 && CountOpen(work) >= WarningThreshold * GetMaxCount(work);
            if (hasLimits && (isCrowded || work.Bytes >= WarningThreshold * maxBytes))
            {
                bool isFull = CountOpen(work) >= GetMaxCount(work) || work.Bytes >= maxBytes;
                bool isByCount = isCrowded && (double)CountOpen(work) / GetMaxCount(work) >= (double)work.Bytes / maxBytes;
                string message = $"is {(isFull ? "full" : "almost full")}: {DescribeUse(state, space, work, counters, isByCount)}";
                yield return Create(work, WorkProblem.Types.Kind.Full, message);
            }

            if (work.QuarantinedKeys.Count > 0)
            {
                yield return Create(work, WorkProblem.Types.Kind.Quarantined, DescribeQuarantine(work, rules));
            }

            if (work.StuckReason == WaitReason.NoHost)
            {
                yield return Create(work, WorkProblem.Types.Kind.Stuck, DescribeUnhandled(work));
            }
            else if (work.StuckReason != WaitReason.None)
            {
                string waiter = rules.IsJob ? "a job" : "it";
                string problem =
                    work.StuckReason == WaitReason.Group
                        ? "has a job that has been failing for several minutes and is blocking the rest of its group"
                        : $"is stuck: {waiter} has been waiting several minutes for {WaitReasons.Describe(work.StuckReason)}";
                yield return Create(work, WorkProblem.Types.Kind.Stuck, $"{problem}. See 'swarmctl work ps {work.Work}'");
            }
        }
    }

    internal static long CountOpen(WorkStatus work) => (long)work.Waiting + work.Running + work.Failed;

    internal static long GetMaxCount(WorkStatus work) =>
        work.Limit > 0 ? Math.Min(work.Limit, ClaimLimits.MaxClaims) : ClaimLimits.DefaultMaxClaims;

    /// <summary>Describes what is using the work's capacity and how to free it.</summary>
    internal static string DescribeUse(IStoreReader state, MemoryBudget space, WorkStatus work, ClaimCounters counters, bool isByCount)
    {
        ClaimRules rules = ClaimRules.Of(work.Work);
        string counts = string.Create(
            CultureInfo.InvariantCulture,
            $"{work.Waiting} waiting, {work.Running} running and {work.Failed} failed"
        );
        string advice = GetAdvice(work, rules, isByCount);
        if (isByCount)
        {
            return $"{counts}. The limit is {GetMaxCount(work)}. {advice}";
        }

        long used = ClaimRecords.GetUsed(counters, rules);
        string text =
            $"{(work.Schedules > 1 ? $"{work.Schedules} schedules, " : "")}{(work.Retained > 0 ? $"{work.Retained} retained, " : "")}{counts} use {ClaimSpace.Format(work.Bytes)} "
            + $"of {ClaimSpace.Format(space.GetLimit(rules.Kind, work.Bytes, used))}";
        WorkStatus? other = ClaimRecords
            .GetAllWork(state)
            .Where(other => other.Work != work.Work && ClaimRules.Of(other.Work) == rules)
            .MaxBy(static other => other.Bytes);
        if (other?.Bytes > space.GetPool(rules.Kind) / 10)
        {
            text += $", and {ClaimIds.Describe(other.Work)} uses {ClaimSpace.Format(other.Bytes)}";
        }

        return space is { IsLimitedByMemory: true, Memory: { } memory }
            ? $"{text}. {advice}. Adding memory raises the limit: the smallest manager can use {ClaimSpace.Format(memory)}"
            : $"{text}. {advice}";
    }

    private static string DescribeUnhandled(WorkStatus work) =>
        $"has {(work.Waiting > 0 ? "waiting jobs" : "stored schedules")}, but no host has a handler for it. "
        + $"If it was renamed, add '{ClaimIds.GetName(work.Work)}' to JobOptions.FormerNames. "
        + $"Otherwise deploy a handler, or delete its jobs and schedules in code or with 'swarmctl work rm {work.Work}'";

    private static string DescribeQuarantine(WorkStatus work, ClaimRules rules)
    {
        string advice = $"Deploy a fix, or run 'swarmctl work retry {work.Work}";
        if (rules.IsSingleton)
        {
            return $"is quarantined because it keeps crashing its host. {advice}'";
        }

        string keys = string.Join(", ", work.QuarantinedKeys.Select(static key => $"'{key}'"));
        string more = work.Failed > work.QuarantinedKeys.Count ? $" and {work.Failed - work.QuarantinedKeys.Count} more" : "";
        return $"has quarantined keys that keep crashing their hosts: {keys}{more}. {advice} {work.QuarantinedKeys[0]}'";
    }

    private static string GetAdvice(WorkStatus work, ClaimRules rules, bool isByCount)
    {
        if (!rules.IsJob)
        {
            return "Remove keys, or store less data";
        }

        if (!isByCount && work.Retained > CountOpen(work))
        {
            return "Shorten JobOptions.Retention, store smaller results, or enqueue more slowly";
        }

        return work.Failed > work.Waiting
            ? $"Retry the failed jobs, or delete them with 'swarmctl work delete {work.Work} --failed'"
            : "Enqueue more slowly, or run more jobs concurrently";
    }

    private static WorkProblem Create(WorkStatus work, WorkProblem.Types.Kind kind, string message) =>
        new()
        {
            Work = work.Work,
            Kind = kind,
            Message = $"{ClaimIds.Describe(work.Work)} {message}",
        };
}
