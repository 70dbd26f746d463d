// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Moves a slot to another node during a rebalance. The new task starts first and is labeled with the old task's ID, so a new leader can
/// resume the move.
/// </summary>
internal static class RebalancedSlot
{
    /// <summary>Finds the task that will take over from a slot's main task in a move.</summary>
    /// <param name="service">The service that owns the slot.</param>
    /// <param name="slot">The tasks in the slot.</param>
    /// <param name="main">The main task. Updated to the new task once that is running or the old task must leave its node.</param>
    /// <param name="head">The current state.</param>
    /// <returns>The new task to start alongside the main task, or null if there is none. A service update cancels the move.</returns>
    public static ClusterTask? FindSuccessor(Service service, SlotTasks slot, ref ClusterTask main, IStoreReader head)
    {
        if (slot.Runnable.Length == 1)
        {
            return null;
        }

        foreach (ClusterTask task in slot.Runnable)
        {
            if (
                RebalanceLabels.GetReplaced(task) != main.Id
                || task.ObservedState().IsTerminal()
                || NodeDrain.MustLeave(task, head)
                || TaskFreshness.IsDirty(task, service, head.Get<Node>(task.NodeId))
            )
            {
                continue;
            }

            if (task.ObservedState() != TaskState.Running && !NodeDrain.MustLeave(main, head))
            {
                return task;
            }

            main = task;
            return null;
        }

        return null;
    }
}
