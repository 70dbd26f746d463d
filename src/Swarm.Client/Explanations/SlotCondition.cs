// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>The state of a slot, which is one replica of a service or a global service's task on one node.</summary>
public enum SlotCondition
{
    /// <summary>The task is waiting for a node, a network or another service, or for a delay to elapse.</summary>
    Waiting,

    /// <summary>The assigned node is preparing or starting the task.</summary>
    Starting,

    /// <summary>The task is running.</summary>
    Running,

    /// <summary>The slot's tasks keep exiting, and the newest is not healthy yet.</summary>
    CrashLoop,

    /// <summary>The batch job task has completed.</summary>
    Completed,

    /// <summary>The task is being stopped without a replacement.</summary>
    Stopping,

    /// <summary>The task has exited, and the restart policy prevents replacing it.</summary>
    Stopped,
}
