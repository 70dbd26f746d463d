// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>The conditions of a slot: one replica of a service, or its task on one node.</summary>
public enum SlotCondition
{
    /// <summary>The task waits for a node, for networks, for another service, or for the end of a delay.</summary>
    Waiting,

    /// <summary>The task has a node, and the node prepares or starts it.</summary>
    Starting,

    /// <summary>The task is running.</summary>
    Running,

    /// <summary>The tasks of this slot end again and again. The newest task is not healthy yet.</summary>
    CrashLoop,

    /// <summary>The task of a batch job has completed.</summary>
    Completed,

    /// <summary>The task must end, and no other task replaces it.</summary>
    Stopping,

    /// <summary>The task has ended, and the restart policy does not allow a replacement.</summary>
    Stopped,
}
