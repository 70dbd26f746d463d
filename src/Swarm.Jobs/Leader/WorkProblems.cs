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
        ClaimSpace space = ClaimRecords.GetSpace(state, managers);
        ClaimCounters counters = ClaimRecords.GetCounters(state);
        long keys = CountKeys(state);
        foreach (WorkStatus work in ClaimRecords.GetAllWork(state).Where(static work => !work.IsRemoved))
        {
            ClaimRules rules = ClaimRules.Of(work.Work);
            long maxBytes = space.GetLimit(rules.Kind, work.Bytes, ClaimRecords.GetUsed(counters, rules));
            long maxCount = GetMaxCount(space, work, keys);
            bool hasLimits = rules.IsJob || (rules.IsKeySet && work.Bytes > 0);

            // With a small limit, running jobs alone are expected to reach it, so warn only if some are waiting or failed.
            bool isCrowded = (rules.IsKeySet || work.Waiting + work.Failed > 0) && CountOpen(work) >= WarningThreshold * maxCount;
            if (hasLimits && (isCrowded || work.Bytes >= WarningThreshold * maxBytes))
            {
                bool isFull = CountOpen(work) >= maxCount || work.Bytes >= maxBytes;
                bool isByCount = isCrowded && (double)CountOpen(work) / maxCount >= (double)work.Bytes / maxBytes;
                string use = isByCount ? DescribeCount(space, work, maxCount) : DescribeBytes(state, space, work, counters);
                string message = $"is {(isFull ? "full" : "almost full")}: {use}";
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
                yield return Create(
                    work,
                    WorkProblem.Types.Kind.Stuck,
                    $"{problem}. See 'swarmctl work ps {work.Work}' " + "(in C#: IWorkManager.ListClaimsAsync)"
                );
            }
        }
    }

    internal static long CountOpen(WorkStatus work) => (long)work.Waiting + work.Running + work.Failed;

    internal static long CountKeys(IStoreReader state) =>
        ClaimRecords.GetAllWork(state).Where(static work => ClaimRules.Of(work.Work).IsKeySet).Sum(CountOpen);

    /// <summary>Gets the limit on the work's open claims, given the number of keys in all keyed work.</summary>
    internal static long GetMaxCount(ClaimSpace space, WorkStatus work, long keys)
    {
        if (ClaimRules.Of(work.Work).IsKeySet)
        {
            return space.GetKeyLimit(CountOpen(work), keys);
        }

        return work.Limit > 0 ? Math.Min(work.Limit, ClaimLimits.MaxClaims) : ClaimLimits.DefaultMaxClaims;
    }

    /// <summary>Describes the claims that count toward the work's limit, and how to make room.</summary>
    internal static string DescribeCount(ClaimSpace space, WorkStatus work, long maxCount)
    {
        ClaimRules rules = ClaimRules.Of(work.Work);
        string text = $"{DescribeClaims(work)}. The limit is {maxCount}";
        if (!rules.IsJob)
        {
            return space.AddOption($"{text}, of {space.MaxKeys} keys for all keyed work. Remove keys, or use shards");
        }

        text += $". {GetAdvice(work, rules, isByCount: true)}";
        return maxCount < ClaimLimits.MaxClaims ? $"{text}. To store more, raise JobOptions.MaxJobs" : text;
    }

    /// <summary>Describes what is using the work's space, and how to free it.</summary>
    internal static string DescribeBytes(IStoreReader state, ClaimSpace space, WorkStatus work, ClaimCounters counters)
    {
        ClaimRules rules = ClaimRules.Of(work.Work);
        string counts = DescribeClaims(work);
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

        return space.AddAdvice($"{text}. {GetAdvice(work, rules, isByCount: false)}", rules.Kind);
    }

    private static string DescribeClaims(WorkStatus work) =>
        string.Create(CultureInfo.InvariantCulture, $"{work.Waiting} waiting, {work.Running} running and {work.Failed} failed");

    private static string DescribeUnhandled(WorkStatus work) =>
        $"has {(work.Waiting > 0 ? "waiting jobs" : "stored schedules")}, but no host has a handler for it. "
        + $"If it was renamed, add '{ClaimIds.GetName(work.Work)}' to JobOptions.FormerNames. "
        + $"Otherwise deploy a handler, or delete its jobs and schedules with 'swarmctl work rm {work.Work}' "
        + "(in C#: IWorkManager.RemoveAsync)";

    private static string DescribeQuarantine(WorkStatus work, ClaimRules rules)
    {
        string advice = $"Deploy a fix, or run 'swarmctl work retry {work.Work}";
        if (rules.IsSingleton)
        {
            return $"is quarantined because it keeps crashing its host. {advice}' (in C#: IWorkManager.RetryAsync)";
        }

        string keys = string.Join(", ", work.QuarantinedKeys.Select(static key => $"'{key}'"));
        string more = work.Failed > work.QuarantinedKeys.Count ? $" and {work.Failed - work.QuarantinedKeys.Count} more" : "";
        return $"has quarantined keys that keep crashing their hosts: {keys}{more}. {advice} {work.QuarantinedKeys[0]}' "
            + "(in C#: IWorkManager.RetryAsync)";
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
            ? $"Retry the failed jobs, or delete them with 'swarmctl work delete {work.Work} --failed' "
                + "(in C#: IJobManager.DeleteFailedAsync)"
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
