// SPDX-License-Identifier: Apache-2.0
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Tasks;

/// <summary>The next step of a task.</summary>
/// <param name="Kind">The kind of step.</param>
/// <param name="Operation">The operation, for <see cref="TaskStepKind.Operate"/>.</param>
/// <param name="Until">The wake-up time for <see cref="TaskStepKind.Wait"/>, or null to wait for the next input.</param>
/// <param name="Value">The task, for <see cref="TaskStepKind.Save"/> and <see cref="TaskStepKind.Update"/>.</param>
internal readonly record struct TaskStep(
    TaskStepKind Kind,
    TaskOperation Operation = TaskOperation.None,
    DateTimeOffset? Until = null,
    StoredTask? Value = null
);

/// <summary>The kinds of step that <see cref="TaskManagerMachine"/> can request.</summary>
internal enum TaskStepKind
{
    /// <summary>Wait for the next input, or until the given time.</summary>
    Wait,

    /// <summary>Write the task to the state store, then report its status.</summary>
    Save,

    /// <summary>Send the changed task to its controller.</summary>
    Update,

    /// <summary>Wait until new connections are no longer routed to the task.</summary>
    Drain,

    /// <summary>Execute a task lifecycle operation.</summary>
    Operate,

    /// <summary>Detach the task from its networks.</summary>
    Release,

    /// <summary>Have the controller clean up the task's remaining resources.</summary>
    Remove,

    /// <summary>Delete the task from the state store.</summary>
    Delete,

    /// <summary>The task needs no further steps.</summary>
    Done,
}
