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
/// Keeps a slot's old container running until the new image has been pulled, so that a slow registry or missing image doesn't cause
/// downtime. The state is stored as a label on the old task and survives a leader change.
/// </summary>
internal static class PullBeforeStop
{
    // Pending reasons that stopping the old task would not resolve.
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
    /// Returns the task that can keep running until its replacement is ready, or null if there is none or a replacement has already failed.
    /// </summary>
    public static ClusterTask? FindOldTask(Service service, SlotTasks slot)
    {
        if (
            service.Spec?.Task?.Container is null
            || Array.Exists(slot.All, t => Equals(t.SpecVersion, service.SpecVersion) && RestartSupervisor.TerminatedUnprompted(t))
        )
        {
            return null;
        }

        return Array.FindLast(slot.Runnable, static t => t.ObservedState() == TaskState.Running);
    }

    /// <summary>Determines whether the new task needs more time before the old one can be stopped.</summary>
    public static bool IsPreparing(ClusterTask task)
    {
        TaskState state = task.ObservedState();
        return state.IsTerminal()
            || (state < TaskState.Ready && PendingReason.Of(task).Split(',', StringSplitOptions.RemoveEmptyEntries).All(IsIndependent));
    }

    /// <summary>
    /// Gets the time the old task was told to stop, which starts the stop timeout. This can be long after the new task was created.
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
