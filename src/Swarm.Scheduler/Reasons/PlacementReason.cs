// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>The reasons why a node cannot run a task, for programs.</summary>
public enum PlacementReason
{
    /// <summary>A plugin of the application rejected the node.</summary>
    Other,

    /// <summary>The node is not ready or does not accept new tasks.</summary>
    NodeNotReady,

    /// <summary>The node does not have enough free CPU, memory or generic resources.</summary>
    InsufficientResources,

    /// <summary>The node does not have a driver or runtime that the task needs.</summary>
    MissingPlugin,

    /// <summary>The node does not meet a placement constraint.</summary>
    ConstraintNotMet,

    /// <summary>The task cannot run on the operating system or CPU of the node.</summary>
    UnsupportedPlatform,

    /// <summary>Another task on the node uses a host port that the task needs.</summary>
    HostPortInUse,

    /// <summary>The node already has the maximum number of tasks of the service.</summary>
    MaxReplicasReached,

    /// <summary>The node cannot reach the other tasks of a network.</summary>
    NetworkNotReachable,

    /// <summary>A cluster volume of the task is in use, or is not available on the node.</summary>
    VolumeNotAvailable,

    /// <summary>The node has not reported its resources, platform and drivers yet, because its container engine does not respond.</summary>
    NodeNotDescribed,

    /// <summary>The task stays with its local volume, and the node with this volume cannot run it.</summary>
    DataNotAvailable,

    /// <summary>A custom plugin threw an exception. See <see cref="PlacementOptions.OnPluginError"/>.</summary>
    PluginFailed,
}
