// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Decides whether a new task replaces a task, and when the new task may start.</summary>
/// <remarks>The decisions depend only on the tasks of the slot. So a new leader makes the same decisions.</remarks>
internal static class RestartSupervisor
{
    // The end of the old task causes the next check earlier.
    private static readonly TimeSpan VolumeCheckInterval = TimeSpan.FromHours(1);

    /// <summary>Whether the work of a task ended without a request to stop.</summary>
    public static bool EndedByItself(ClusterTask task) =>
        task.ObservedState() switch
        {
            // When a machine shuts down, many containers exit with 0. A batch job does not run again, because it can really be complete.
            TaskState.Complete => task.JobIteration is not null || !NodeReturn.HasContinued(task),
            TaskState.Failed => !NodeReturn.HasContinued(task),
            TaskState.Rejected => !task.IsRejectedByManager(),
            _ => false,
        };

    /// <summary>
    /// Whether the restart policy of a task requires a replacement. A task that must leave its node counts as failed, but not as a restart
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
            && EndedByItself(task)
        )
        {
            return false;
        }

        return policy is not { MaxAttempts: > 0 } || !EndedByItself(task) || Attempts(task, policy, slot) < policy.MaxAttempts;
    }

    /// <summary>Gets the time when a waiting replacement may start. If this time is in the future, check again then.</summary>
    public static DateTimeOffset GetStartTime(
        ClusterTask waiting,
        SlotTasks slot,
        IStoreReader head,
        ControllerTime time,
        OrchestrationOptions options
    )
    {
        ClusterTask? before = NewestExcept(waiting, slot);
        bool updated = before is not null && !EndedByItself(before) && !Equals(waiting.SpecVersion, before.SpecVersion);
        DateTimeOffset made = time.GetStart(waiting.CreatedAt());

        // A new task that waited for another service replaces no task. So it has no restart delay.
        bool isFirst = before is null && waiting.GetRestarts() == 0 && StartOrderGate.HasWaited(waiting);
        DateTimeOffset due = made.After(isFirst ? TimeSpan.Zero : StartDelay(before, waiting.GetRestartDelay(), updated, head));
        if (due > time.Now)
        {
            return due;
        }

        // Two databases on one volume would damage it. So there is no timeout.
        if (LocalVolumes.GetSources(waiting.Spec).Count > 0 && StopsOnSameNode(waiting, slot, head))
        {
            return time.Now.After(VolumeCheckInterval);
        }

        // Tasks that must stop have a desired state from COMPLETE on.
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
    /// Gets the number of restarts in a row, including the replacement of a task. A task that was healthy for some time ends the row. 0 if
    /// the replacement is not a restart.
    /// </summary>
    public static int CountRestarts(ClusterTask ended)
    {
        if (!EndedByItself(ended))
        {
            return 0;
        }

        int before = ended.GetRestarts();
        TimeSpan waited = before == 0 ? TimeSpan.Zero : ended.GetRestartDelay();
        bool wasHealthy = ended.StatusAt() - ended.CreatedAt() - waited >= RestartBackoff.HealthyTime;
        return wasHealthy ? 1 : before + 1;
    }

    private static TimeSpan StartDelay(ClusterTask? before, TimeSpan delay, bool updated, IStoreReader head)
    {
        // No delay if the task left a drained or stopping node, if its machine was off or its application has ended, or if it was replaced
        // because of a new spec. These are not failures.
        bool leaves =
            before is { NodeId.Length: > 0 }
            && !EndedByItself(before)
            && head.Get<Node>(before.NodeId) is { } node
            && (node.IsDrainedOrLeaving() || node.HasEndedWith(before) || NodeReturn.HasContinued(before));
        bool endedWithHost = before?.Status.HasEndedWithHost() == true;
        return leaves || endedWithHost || updated || delay < TimeSpan.Zero ? TimeSpan.Zero : delay;
    }

    private static bool StopsOnSameNode(ClusterTask waiting, SlotTasks slot, IStoreReader head) =>
        Array.Exists(slot.All, t => t.DesiredState > TaskState.Complete && t.NodeId == waiting.NodeId && MayStillRun(t, head));

    // The next two methods run after each change of a task. They use loops, because a lambda that captures variables needs memory.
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

    // A task that no agent has cannot run. Do not wait for tasks on nodes that are down or removed.
    internal static bool MayStillRun(ClusterTask task, IStoreReader head) =>
        task.ObservedState() is >= TaskState.Assigned and <= TaskState.Running
        && task.NodeId.Length > 0
        && head.Get<Node>(task.NodeId) is { } node
        && !node.HasLost(task);

    // Counts the earlier tasks of the same spec that ended without a request to stop, within the restart window. The restart delay does not
    // count into the window. Otherwise a window shorter than the delay would allow an unlimited number of attempts.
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
                || !EndedByItself(earlier)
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
