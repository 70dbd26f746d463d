// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Evaluates the states of tasks. All packages use these definitions, for example the definition of "active".</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class TaskStates
{
    /// <summary>Gets whether the work of a task has ended: it completed, stopped, failed, was rejected or was lost.</summary>
    /// <param name="state">An observed state.</param>
    /// <returns>True for states above <see cref="TaskState.Running"/>.</returns>
    public static bool IsTerminal(this TaskState state) => state > TaskState.Running;

    /// <summary>
    /// Gets whether a task uses its node, resources and ports. It uses them until its work has ended, also while it is stopping.
    /// </summary>
    /// <param name="task">The task.</param>
    /// <returns>True while the task uses its resources.</returns>
    public static bool HoldsResources(this ClusterTask task) => !task.ObservedState().IsTerminal();

    /// <summary>
    /// Gets whether a task counts as a running copy of its service: its desired state is at most <see cref="TaskState.Complete"/>, and its
    /// work has not ended. The finished task of a batch job is not active. A task that runs only until its replacement is ready is not
    /// active.
    /// </summary>
    /// <param name="task">The task.</param>
    /// <returns>True for an active task.</returns>
    public static bool IsActive(this ClusterTask task) => task.MustRun() && !task.IsBeingReplaced();

    /// <summary>Gets whether a task must run now or later, and has not ended.</summary>
    /// <param name="task">The task.</param>
    /// <returns>True for an active task, and for a task that runs until its replacement is ready.</returns>
    public static bool MustRun(this ClusterTask task) => task.DesiredState <= TaskState.Complete && !task.ObservedState().IsTerminal();

    /// <summary>Gets the observed state of a task. Returns <see cref="TaskState.New"/> if no state was set.</summary>
    /// <param name="task">The task.</param>
    /// <returns>The state.</returns>
    public static TaskState ObservedState(this ClusterTask task) => task.Status?.State ?? TaskState.New;
}
