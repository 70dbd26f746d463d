// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.ServiceDiscovery.Selection;

/// <summary>Reads from stored objects what matters for endpoints.</summary>
internal static class EndpointFacts
{
    /// <summary>Gets whether a task can get requests. A task with a health check is RUNNING only while it is healthy.</summary>
    /// <returns>The standing of the task, without its node.</returns>
    public static TaskStanding GetStanding(ClusterTask? task)
    {
        if (task is null || task.ObservedState() != TaskState.Running)
        {
            return TaskStanding.None;
        }

        if (task.DesiredState > TaskState.Complete)
        {
            return TaskStanding.Draining;
        }

        return TaskStanding.Ready;
    }

    /// <summary>Gets whether two versions of a task lead to the same endpoints.</summary>
    /// <param name="before">The earlier version. Null if there is none.</param>
    /// <param name="after">The later version. Null if there is none.</param>
    /// <returns>True if nothing relevant has changed.</returns>
    public static bool AreSame(ClusterTask? before, ClusterTask? after)
    {
        TaskStanding standing = GetStanding(after);
        return GetStanding(before) == standing
            && (
                standing == TaskStanding.None
                || (
                    before!.NodeId == after!.NodeId
                    && Equals(before.Status.PortStatus, after.Status.PortStatus)
                    && Equals(before.Endpoint, after.Endpoint)
                    && before.Networks.Equals(after.Networks)
                )
            );
    }

    /// <summary>Gets whether two versions of a node lead to the same endpoints.</summary>
    /// <param name="before">The earlier version. Null if there is none.</param>
    /// <param name="after">The later version.</param>
    /// <returns>True if nothing relevant has changed.</returns>
    public static bool AreSame(Node? before, Node after) =>
        before is not null
        && IsUp(before) == IsUp(after)
        && before.HasEnded() == after.HasEnded()
        && HasOverlays(before) == HasOverlays(after)
        && AdvertisedAddress.Get(before) == AdvertisedAddress.Get(after);

    /// <summary>Gets whether the tasks of a node can respond. After a change of leader, a node can be UNKNOWN for a time.</summary>
    /// <returns>False if the node is DOWN.</returns>
    public static bool IsUp(Node node) => node.Status?.State != NodeStatus.Types.State.Down;

    /// <summary>Gets whether a node forwards ports that are published on all nodes.</summary>
    /// <returns>True if the node reports the driver for networks of the cluster.</returns>
    public static bool HasOverlays(Node node) => node.HasNetworkDriver(NetworkObjects.Overlay);
}

/// <summary>Whether a task can get requests.</summary>
internal enum TaskStanding
{
    /// <summary>The task does not run.</summary>
    None,

    /// <summary>The task still runs, but will stop. It gets requests only if no other task can.</summary>
    Draining,

    /// <summary>The task is running and healthy.</summary>
    Ready,
}
