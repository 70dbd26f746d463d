// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>The reason for a node, task or update status. <see cref="StatusText"/> encodes it in the status message.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum StatusReason
{
    /// <summary>The reason is missing or unknown to this version.</summary>
    None,

    /// <summary>The node's host is stopping or has stopped.</summary>
    NodeStopping,

    /// <summary>The node is restarting. Its tasks keep running.</summary>
    NodeRestarting,

    /// <summary>The node's session closed unexpectedly.</summary>
    NodeReconnecting,

    /// <summary>The node's connection closed, and it did not reconnect promptly.</summary>
    NodeExited,

    /// <summary>The node has missed its heartbeats.</summary>
    HeartbeatTimeout,

    /// <summary>The task was evicted, for example because its node no longer satisfies its constraints.</summary>
    TaskRejected,

    /// <summary>The task exited with code 0 before the last boot, as most processes do during a system shutdown.</summary>
    TaskExitedWithMachine,

    /// <summary>The task was running inside a node process that has since restarted.</summary>
    TaskExitedWithNode,

    /// <summary>The local volume that held the task's data no longer exists.</summary>
    DataGone,

    /// <summary>The task's image is not on the node and cannot be pulled.</summary>
    ImageMissing,

    /// <summary>Like <see cref="ImageMissing"/>, but the registry may require different credentials.</summary>
    ImageDenied,

    /// <summary>The node cannot run the task until it is set up differently, for example with a newer engine or as root.</summary>
    Unsupported,

    /// <summary>The task's container failed to start.</summary>
    ContainerNotStarted,

    /// <summary>The container failed its health check.</summary>
    ContainerUnhealthy,

    /// <summary>The update's canaries are still starting or being monitored.</summary>
    CanariesStarting,

    /// <summary>The canaries are running and awaiting promotion.</summary>
    CanariesAwaitingPromotion,

    /// <summary>The canaries have been promoted and the update is proceeding.</summary>
    CanariesPromoted,

    /// <summary>The service had no replicas when the update began, so all of its tasks count as updated.</summary>
    UpdateFromZero,

    /// <summary>The rollback completed before a backup was restored, so no update has failed in the new cluster.</summary>
    RolledBackBeforeBackup,

    /// <summary>Like <see cref="ImageMissing"/>, but not because of an outage: the registry has no such image, or pulls are off.</summary>
    ImageNotFound,

    /// <summary>The task's program does not exist or is not executable.</summary>
    CommandNotFound,
}
