// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;
using Swarm.Store;
using static Swarm.Scheduler.PlacementReason;

namespace Swarm.Manager;

/// <summary>
/// Lets the old container of a slot run while the node of the new container pulls its image. Then the old container stops, and the new one
/// starts. So a slow registry or a missing image does not interrupt the service. A label on the old task stores this, so the next leader
/// continues.
/// </summary>
internal static class PullBeforeStop
{
    // If a new task waits only for these reasons, it does not help to stop the old task.
    private static readonly HashSet<string?> _independentReasons =
    [
        PendingReason.NoNodes,
        .. new[]
        {
            NodeNotReady,
            NodeNotDescribed,
            MissingPlugin,
            ConstraintNotMet,
            UnsupportedPlatform,
            NetworkNotReachable,
            DataNotAvailable,
        }.Select(PendingReason.ToLabelValue),
    ];

    /// <summary>
    /// Finds the task that can run until its replacement is ready. Null if the slot has none, or if a replacement already failed.
    /// </summary>
    public static ClusterTask? FindOldTask(Service service, SlotTasks slot)
    {
        if (
            service.Spec?.Task?.Container is null
            || Array.Exists(slot.All, t => Equals(t.SpecVersion, service.SpecVersion) && RestartSupervisor.EndedByItself(t))
        )
        {
            return null;
        }

        return Array.FindLast(slot.Runnable, static t => t.ObservedState() == TaskState.Running);
    }

    /// <summary>Gets whether the new task of a slot still needs time before the old task can stop.</summary>
    public static bool IsPreparing(ClusterTask task)
    {
        TaskState state = task.ObservedState();
        return state.IsTerminal()
            || (state < TaskState.Ready && PendingReason.Of(task).Split(',', StringSplitOptions.RemoveEmptyEntries).All(IsIndependent));
    }

    /// <summary>
    /// Gets the time from which a new task waits for the old task to stop: the time of the request, which can be long after the creation of the
    /// new task.
    /// </summary>
    public static DateTimeOffset GetStopRequest(SlotTasks slot, DateTimeOffset created, ControllerTime time)
    {
        DateTimeOffset latest = created;
        foreach (ClusterTask task in slot.All)
        {
            if (
                task.DesiredState > TaskState.Running
                && task.IsBeingReplaced()
                && task.Meta?.UpdatedAt.ToTime() is { } at
                && time.GetStart(at) > latest
            )
            {
                latest = time.GetStart(at);
            }
        }

        return latest;
    }

    // A reason has the form REASON=NODES.
    private static bool IsIndependent(string reason)
    {
        int equals = reason.IndexOf('=', StringComparison.Ordinal);
        return _independentReasons.Contains(equals < 0 ? reason : reason[..equals]);
    }
}
