// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Moves a slot to another node on request. The new task starts first, and has a label with the id of the old task. So the next leader
/// continues the move.
/// </summary>
internal static class RebalancedSlot
{
    /// <summary>Finds the task that will replace the main task of a slot, because the slot moves.</summary>
    /// <param name="service">The service of the slot.</param>
    /// <param name="slot">The tasks of the slot.</param>
    /// <param name="main">
    /// The main task. It becomes the new task if that runs, or if the old task cannot stay on its node. Then the old task is no longer
    /// necessary.
    /// </param>
    /// <param name="head">The current state.</param>
    /// <returns>The new task, which must start beside the main task. Null if there is none. An update of the service ends the move.</returns>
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
