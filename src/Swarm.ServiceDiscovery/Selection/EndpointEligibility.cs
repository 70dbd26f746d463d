// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.ServiceDiscovery.Selection;

/// <summary>Inspects the node and task properties that affect endpoints.</summary>
internal static class EndpointEligibility
{
    /// <summary>Determines whether a task can receive requests. A task with a health check is RUNNING only while it is healthy.</summary>
    /// <returns>The task's readiness, regardless of its node's state.</returns>
    public static TaskReadiness GetReadiness(ClusterTask? task)
    {
        if (task is null || task.ObservedState() != TaskState.Running)
        {
            return TaskReadiness.None;
        }

        if (task.DesiredState > TaskState.Complete)
        {
            return TaskReadiness.Draining;
        }

        return TaskReadiness.Ready;
    }

    /// <summary>Determines whether two versions of a task yield the same endpoints.</summary>
    /// <param name="before">The earlier version, if any.</param>
    /// <param name="after">The later version, if any.</param>
    /// <returns>True if nothing relevant has changed.</returns>
    public static bool AreSame(ClusterTask? before, ClusterTask? after)
    {
        TaskReadiness standing = GetReadiness(after);
        return GetReadiness(before) == standing
            && (
                standing == TaskReadiness.None
                || (
                    before!.NodeId == after!.NodeId
                    && Equals(before.Status.PortStatus, after.Status.PortStatus)
                    && Equals(before.Endpoint, after.Endpoint)
                    && before.Networks.Equals(after.Networks)
                )
            );
    }

    /// <summary>Determines whether two versions of a node yield the same endpoints.</summary>
    /// <param name="before">The earlier version, if any.</param>
    /// <param name="after">The later version.</param>
    /// <returns>True if nothing relevant has changed.</returns>
    public static bool AreSame(Node? before, Node after) =>
        before is not null
        && IsUp(before) == IsUp(after)
        && before.HasExited() == after.HasExited()
        && HasOverlays(before) == HasOverlays(after)
        && before.GetAdvertisedAddress() == after.GetAdvertisedAddress()
        && ReportedAddress.FindDirect(before) == ReportedAddress.FindDirect(after);

    /// <summary>
    /// Determines whether a node's tasks may be reachable. UNKNOWN counts as up, because nodes can be in that state briefly after a leader
    /// change.
    /// </summary>
    /// <returns>False if the node is DOWN.</returns>
    public static bool IsUp(Node node) => node.Status?.State != NodeStatus.Types.State.Down;

    /// <summary>Determines whether a node participates in the routing mesh.</summary>
    /// <returns>True if the node advertises the overlay network driver.</returns>
    public static bool HasOverlays(Node node) => node.HasNetworkDriver(NetworkObjects.Overlay);
}

/// <summary>Specifies whether a task can receive requests.</summary>
internal enum TaskReadiness
{
    /// <summary>The task is not running.</summary>
    None,

    /// <summary>The task is shutting down and receives requests only if no other task can.</summary>
    Draining,

    /// <summary>The task is running and healthy.</summary>
    Ready,
}
