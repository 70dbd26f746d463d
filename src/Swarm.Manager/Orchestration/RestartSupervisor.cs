// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Decides whether to replace a task and when its replacement may start.</summary>
/// <remarks>Decisions are derived from the slot's tasks rather than in-memory state, so a new leader reaches the same ones.</remarks>
internal static class RestartSupervisor
{
    // Only a fallback: the slot is rechecked as soon as the old task stops.
    private static readonly TimeSpan VolumeCheckInterval = TimeSpan.FromHours(1);

    /// <summary>Determines whether a task terminated without being asked to stop.</summary>
    public static bool TerminatedUnprompted(ClusterTask task) =>
        task.ObservedState() switch
        {
            // Many containers exit with code 0 when their machine shuts down. Batch jobs aren't rerun in that case, since they may really
            // have completed.
            TaskState.Complete => task.JobIteration is not null || !NodeReturn.HasContinued(task),
            TaskState.Failed => !NodeReturn.HasContinued(task),
            TaskState.Rejected => !task.IsRejectedByManager(),
            _ => false,
        };

    /// <summary>
    /// Determines whether a task's restart policy calls for a replacement. An evicted task counts as failed but doesn't use up a restart
    /// attempt.
    /// </summary>
    public static bool ShouldRestart(ClusterTask task, SlotTasks slot)
    {
        RestartPolicy? policy = task.Spec?.Restart;
        RestartPolicy.Types.RestartCondition condition = policy?.Condition ?? RestartPolicy.Types.RestartCondition.Any;
        if (condition == RestartPolicy.Types.RestartCondition.None)
        {
            return false;
        }

        if (
            condition == RestartPolicy.Types.RestartCondition.OnFailure
            && task.ObservedState() == TaskState.Complete
            && TerminatedUnprompted(task)
        )
        {
            return false;
        }

        return policy is not { MaxAttempts: > 0 } || !TerminatedUnprompted(task) || Attempts(task, policy, slot) < policy.MaxAttempts;
    }

    /// <summary>
    /// Gets the earliest time a waiting replacement may start. If it is in the future, the caller should check again at that time.
    /// </summary>
    public static DateTimeOffset GetStartTime(
        ClusterTask waiting,
        SlotTasks slot,
        IStoreReader head,
        ControllerTime time,
        OrchestrationOptions options
    )
    {
        ClusterTask? before = NewestExcept(waiting, slot);
        bool updated = before is not null && !TerminatedUnprompted(before) && !Equals(waiting.SpecVersion, before.SpecVersion);
        DateTimeOffset made = time.GetStart(waiting.CreatedAt());

        // A first task that was waiting on another service isn't a replacement, so the restart delay doesn't apply.
        bool isFirst = before is null && waiting.GetRestarts() == 0 && StartOrderGate.HasWaited(waiting);
        DateTimeOffset due = made.After(isFirst ? TimeSpan.Zero : StartDelay(before, waiting.GetRestartDelay(), updated, head));
        if (due > time.Now)
        {
            return due;
        }

        // Wait indefinitely, because two database instances sharing a volume would corrupt it.
        if (LocalVolumes.GetSources(waiting.Spec).Count > 0 && StopsOnSameNode(waiting, slot, head))
        {
            return time.Now.After(VolumeCheckInterval);
        }

        // A desired state of COMPLETE or later marks the tasks that must stop.
        return MayAnyRun(slot, TaskState.Complete, head)
            ? PullBeforeStop.GetStopRequest(slot, made, time).After(options.OldTaskStopTimeout)
            : due;
    }

    /// <summary>
    /// Gets the initial desired state of a task that replaces all other tasks of a slot: READY if it must wait, otherwise RUNNING.
    /// </summary>
    public static TaskState GetInitialState(SlotTasks slot, RestartPolicy? policy, bool updated, IStoreReader head) =>
        StartDelay(slot.Newest, (policy?.Delay).OrDefault(SwarmDefaults.RestartDelay), updated, head) > TimeSpan.Zero
        || MayAnyRun(slot, TaskState.New, head)
            ? TaskState.Ready
            : slot.Goal;

    /// <summary>
    /// Gets the number of consecutive restarts, including this task's replacement, or 0 if the replacement isn't a restart. The count
    /// resets once a task has stayed healthy long enough.
    /// </summary>
    public static int CountRestarts(ClusterTask ended)
    {
        if (!TerminatedUnprompted(ended))
        {
            return 0;
        }

        int before = ended.GetRestarts();
        TimeSpan waited = before == 0 ? TimeSpan.Zero : ended.GetRestartDelay();
        bool wasHealthy = ended.StatusAt() - ended.CreatedAt() - waited >= TaskReplacement.HealthyTime;
        return wasHealthy ? 1 : before + 1;
    }

    private static TimeSpan StartDelay(ClusterTask? before, TimeSpan delay, bool updated, IStoreReader head)
    {
        // Skip the delay when the task didn't fail: its node was drained or stopping, its machine or host application went down, or the
        // spec changed.
        bool leaves =
            before is { NodeId.Length: > 0 }
            && !TerminatedUnprompted(before)
            && head.Get<Node>(before.NodeId) is { } node
            && (node.IsDrainedOrLeaving() || node.HasExitedWith(before) || NodeReturn.HasContinued(before));
        bool endedWithHost = before?.Status.HasExitedWithHost() == true;
        return leaves || endedWithHost || updated || delay < TimeSpan.Zero ? TimeSpan.Zero : delay;
    }

    private static bool StopsOnSameNode(ClusterTask waiting, SlotTasks slot, IStoreReader head) =>
        Array.Exists(slot.All, t => t.DesiredState > TaskState.Complete && t.NodeId == waiting.NodeId && MayStillRun(t, head));

    // The next two methods run on every task change, so they use loops to avoid closure allocations.
    private static ClusterTask? NewestExcept(ClusterTask task, SlotTasks slot)
    {
        for (int i = slot.All.Length - 1; i >= 0; i--)
        {
            if (slot.All[i].Id != task.Id)
            {
                return slot.All[i];
            }
        }

        return null;
    }

    private static bool MayAnyRun(SlotTasks slot, TaskState minDesired, IStoreReader head)
    {
        for (int i = 0; i < slot.All.Length; i++)
        {
            if (slot.All[i].DesiredState >= minDesired && MayStillRun(slot.All[i], head))
            {
                return true;
            }
        }

        return false;
    }

    // An unassigned task can't be running. Don't wait for tasks on nodes that are down or removed.
    internal static bool MayStillRun(ClusterTask task, IStoreReader head) =>
        task.ObservedState() is >= TaskState.Assigned and <= TaskState.Running
        && task.NodeId.Length > 0
        && head.Get<Node>(task.NodeId) is { } node
        && !node.HasLost(task);

    // Counts earlier tasks with the same spec that terminated on their own within the restart window. Restart delays don't count toward the
    // window; otherwise, a window shorter than the delay would allow unlimited attempts.
    private static ulong Attempts(ClusterTask task, RestartPolicy policy, SlotTasks slot)
    {
        TimeSpan window = policy.Window.OrDefault(TimeSpan.Zero);
        TimeSpan passed = TimeSpan.Zero;
        ClusterTask next = task;
        ulong attempts = 0;
        foreach (ClusterTask earlier in slot.All.Reverse())
        {
            if (
                earlier.Id == task.Id
                || !TerminatedUnprompted(earlier)
                || !Equals(earlier.SpecVersion, task.SpecVersion)
                || SlotTasks.ByAge(earlier, task) > 0
            )
            {
                continue;
            }

            TimeSpan gap = next.StatusAt() - earlier.StatusAt() - next.GetRestartDelay();
            passed += gap > TimeSpan.Zero ? gap : TimeSpan.Zero;
            if (window > TimeSpan.Zero && passed > window)
            {
                break;
            }

            next = earlier;
            attempts++;
        }

        return attempts;
    }
}
