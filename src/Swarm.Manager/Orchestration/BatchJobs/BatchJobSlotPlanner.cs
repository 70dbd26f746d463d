// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Plans the next change to a batch job slot. Tasks from earlier runs must stop first, and then one task from the current run must
/// complete. The result depends only on the store and the time.
/// </summary>
internal static class BatchJobSlotPlanner
{
    private static readonly TimeSpan RestartTimeout = TimeSpan.FromMinutes(2);

    /// <summary>Plans the next change to a slot.</summary>
    /// <param name="batchJob">The batch job that owns the slot.</param>
    /// <param name="slot">The slot's tasks across all runs.</param>
    /// <param name="mayReplace">Whether new tasks are allowed in the slot.</param>
    /// <param name="head">The current state.</param>
    /// <param name="time">The current time.</param>
    /// <param name="options">The timeouts.</param>
    /// <returns>The next change, with a state of <c>Empty</c> if the slot needs a new task.</returns>
    public static SlotDecision Plan(
        Service batchJob,
        SlotKey key,
        SlotTasks slot,
        bool mayReplace,
        IStoreReader head,
        ControllerTime time,
        OrchestrationOptions options
    )
    {
        SlotTasks current = slot.OfRun(batchJob.GetRun());
        if (current.All.Length < slot.All.Length && PlanEarlierRuns(batchJob, slot, head, time, options) is { } step)
        {
            return step;
        }

        if (Array.Find(current.All, static t => t.ObservedState() == TaskState.Complete) is not { } completed)
        {
            return WaitForRestart(current, head, time) ?? SlotPlanner.Plan(batchJob, key, current, mayReplace, head, time, options);
        }

        // A lost node may report completion after its task was replaced. Stop the replacement to avoid doing the work twice.
        ClusterTask? surplus = Array.Find(current.Runnable, static t => t.ObservedState() != TaskState.Complete);
        return new SlotDecision(
            new SlotInfo(SlotState.Finished, completed.NodeId, false),
            completed,
            surplus is null ? null : SlotPlanner.Write(surplus, TaskState.Shutdown),
            null
        );
    }

    // A node is DOWN while its application restarts. Giving up right away would fail a job whose task is still running.
    private static SlotDecision? WaitForRestart(SlotTasks slot, IStoreReader head, ControllerTime time)
    {
        if (slot.Runnable is not [var task] || !task.MustRun() || !TaskSettings.OutlivesNode(task))
        {
            return null;
        }

        Node? node = head.Get<Node>(task.NodeId);
        if (node?.Status?.State != NodeStatus.Types.State.Down || !NodeDrain.SurvivesRestart(task, node))
        {
            return null;
        }

        DateTimeOffset limit = time.GetStart(node.Meta.UpdatedAt.ToTime() ?? DateTimeOffset.UnixEpoch).After(RestartTimeout);
        return limit <= time.Now ? null : new SlotDecision(new SlotInfo(SlotState.Active, task.NodeId, false), task, null, limit);
    }

    // Runs must not overlap, so the slot stays occupied until tasks from earlier runs have stopped.
    private static SlotDecision? PlanEarlierRuns(
        Service batchJob,
        SlotTasks slot,
        IStoreReader head,
        ControllerTime time,
        OrchestrationOptions options
    )
    {
        ulong run = batchJob.GetRun();
        foreach (ClusterTask task in slot.Runnable)
        {
            if (task.GetRun() != run && task.ObservedState() != TaskState.Complete)
            {
                return new SlotDecision(
                    new SlotInfo(SlotState.Active, task.NodeId, false),
                    task,
                    SlotPlanner.Write(task, TaskState.Shutdown),
                    null
                );
            }
        }

        DateTimeOffset started = batchJob.JobStatus?.LastExecution.ToTime() ?? DateTimeOffset.UnixEpoch;
        DateTimeOffset limit = time.GetStart(started).After(options.OldTaskStopTimeout);
        ClusterTask? stopping = Array.Find(slot.All, t => t.GetRun() != run && RestartSupervisor.MayStillRun(t, head));
        return stopping is null || limit <= time.Now
            ? null
            : new SlotDecision(new SlotInfo(SlotState.Active, stopping.NodeId, false), stopping, null, limit);
    }
}
