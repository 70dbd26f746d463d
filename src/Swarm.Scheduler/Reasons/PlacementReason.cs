// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>Specifies why a node cannot run a task.</summary>
public enum PlacementReason
{
    /// <summary>A custom plugin rejected the node.</summary>
    Other,

    /// <summary>The node is not ready or is not accepting new tasks.</summary>
    NodeNotReady,

    /// <summary>The node does not have enough free CPU, memory or generic resources.</summary>
    InsufficientResources,

    /// <summary>The node does not have a driver or runtime that the task needs.</summary>
    MissingPlugin,

    /// <summary>The node does not meet a placement constraint.</summary>
    ConstraintNotMet,

    /// <summary>The task does not support the node's operating system or architecture.</summary>
    UnsupportedPlatform,

    /// <summary>A required host port is in use by another task on the node.</summary>
    HostPortInUse,

    /// <summary>The node has reached the service's per-node replica limit.</summary>
    MaxReplicasReached,

    /// <summary>The node cannot reach the other tasks on a required network.</summary>
    NetworkNotReachable,

    /// <summary>A required cluster volume is in use or unavailable on the node.</summary>
    VolumeNotAvailable,

    /// <summary>
    /// The node has not yet reported its resources, platform and drivers, because it is starting or its container engine is not responding.
    /// </summary>
    NodeNotDescribed,

    /// <summary>The task is pinned to the node that holds its local volume, and that node cannot run it.</summary>
    DataNotAvailable,

    /// <summary>A custom plugin threw an exception. See <see cref="PlacementOptions.OnPluginError"/>.</summary>
    PluginFailed,
}
