// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Carries an in-process slot's host crash count from one task to the next. Has no side effects.</summary>
internal static class SlotCrashes
{
    /// <summary>Gives a new task the crash record of the task that it replaces. A new or forced spec starts without one.</summary>
    public static ClusterTask Inherit(ClusterTask task, ClusterTask? replaced, IStoreTransaction tx)
    {
        if (
            replaced is null
            || RuntimeNames.Get(task.Spec) != RuntimeNames.InProcess
            || !Equals(task.Spec, replaced.Spec)
            || GetNextRecord(replaced, tx) is not { } crashes
        )
        {
            return task;
        }

        return crashes.AddTo(crashes.IsHeld ? task.WithDesiredState(TaskState.Ready) : task);
    }

    private static ReplicaCrashes? GetNextRecord(ClusterTask replaced, IStoreTransaction tx)
    {
        ReplicaCrashes? before = ReplicaCrashes.Of(replaced);
        if (before is { IsHeld: true })
        {
            return before;
        }

        long nowMs = tx.Now.ToDateTimeOffset().ToUnixTimeMilliseconds();
        ReplicaCrashes next = before ?? new(SuspectPhase.Cleared, 0, 0, 0, "", "");
        Node? node = tx.Get<Node>(replaced.NodeId);
        if (WasLostWithHost(replaced, node))
        {
            uint doublings = next.Count > 0 ? next.Doublings : CrashPolicy.ExtendProbation(next.Doublings, next.LastCrashMs, nowMs);
            next = next with
            {
                Count = next.Count + 1,
                Doublings = doublings,
                LastCrashMs = nowMs,
                LastHost = node?.Description?.Hostname ?? "",
            };
            if (next.Count >= CrashPolicy.MaxCrashes)
            {
                return next with { Phase = SuspectPhase.Quarantined };
            }
        }
        else if (!CrashPolicy.IsRecent(next.LastCrashMs, nowMs))
        {
            return null;
        }
        else if (next.Phase == SuspectPhase.Cleared)
        {
            return before;
        }

        bool mustWait = next.NeedsIsolation || tx.All<Node>().Any(static node => node.Role == NodeRole.Manager && node.IsEphemeral());
        return next with { Phase = mustWait ? SuspectPhase.Waiting : SuspectPhase.Probation };
    }

    // A task that crashes in its first instruction may never report that it is running.
    private static bool WasLostWithHost(ClusterTask task, Node? node) =>
        task.Status.HasExitedWithHost()
        || (
            task.ObservedState() is >= TaskState.Assigned and <= TaskState.Running
            && task.DesiredState > TaskState.Ready
            && node?.HasAnnouncedStop() != true
            && (node is null || node.HasLost(task) || (task.DesiredState == TaskState.Shutdown && NodeReturn.WasLost(task)))
        );
}
