// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime.Testing;

/// <summary>The phase of a task, as its caller knows it.</summary>
internal enum Phase
{
    New,
    Prepared,
    Running,

    /// <summary>The task ran and was stopped.</summary>
    Stopped,

    /// <summary>The task was stopped before it ran. It will never run.</summary>
    Idle,
    Removed,

    /// <summary>
    /// The task was removed, but a new controller exists for it. This happens if an agent crashes before it stores the removal.
    /// </summary>
    Gone,
}
