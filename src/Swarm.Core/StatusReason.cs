// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>The reason for the status of a node, a task or an update. <see cref="StatusText"/> writes and reads it.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum StatusReason
{
    /// <summary>The status has no reason that this version knows.</summary>
    None,

    /// <summary>The host of a node is stopping or has stopped.</summary>
    NodeStopping,

    /// <summary>A node stops and starts again soon. Its tasks continue.</summary>
    NodeRestarting,

    /// <summary>The session of a node has ended without an announcement.</summary>
    NodeReconnecting,

    /// <summary>The connection of a node closed, and the node did not connect again at once.</summary>
    NodeEnded,

    /// <summary>A node has missed its heartbeats.</summary>
    NodeSilent,

    /// <summary>A task must leave its node, for example because the node no longer meets its constraints.</summary>
    TaskRejected,

    /// <summary>A task has ended with exit code 0 before the last boot. A shutdown ends most programs in this way.</summary>
    TaskEndedWithMachine,

    /// <summary>A task ran inside an earlier process of its node.</summary>
    TaskEndedWithNode,

    /// <summary>The local volume with the data of a task no longer exists.</summary>
    DataGone,

    /// <summary>The node does not have the image of a task, and cannot pull it.</summary>
    ImageMissing,

    /// <summary>The same as <see cref="ImageMissing"/>, and the registry may require other credentials.</summary>
    ImageDenied,

    /// <summary>The container of a task did not start.</summary>
    ContainerNotStarted,

    /// <summary>The health check of a container has failed.</summary>
    ContainerUnhealthy,

    /// <summary>The canaries of an update do not all run yet, or are still monitored.</summary>
    CanariesStart,

    /// <summary>The canaries of an update run, and wait for their promotion.</summary>
    CanariesWait,

    /// <summary>An update continues after its canaries.</summary>
    CanariesPromoted,

    /// <summary>The service of an update had no replicas. All its tasks count as updated.</summary>
    UpdateFromZero,

    /// <summary>A rollback was complete before a restore. No update has failed in the new cluster.</summary>
    RolledBackBeforeBackup,
}
