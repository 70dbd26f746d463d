// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Dashboard.Contract;

/// <summary>The event <c>state</c> of the live stream: the complete state, or the changes since the last event.</summary>
/// <param name="IsComplete">True if the event replaces everything that the page knows. The first event is complete.</param>
/// <param name="Problem">The reason why the state can be outdated, for example because no manager responds. Null if it is current.</param>
/// <param name="Nodes">The new and changed nodes, complete with all fields.</param>
/// <param name="Services">The new and changed services, complete with all fields.</param>
/// <param name="Tasks">The new and changed tasks, complete with all fields.</param>
/// <param name="Removed">The ids of nodes, services and tasks that no longer exist. An id is used only once in a cluster.</param>
internal sealed record ClusterState(
    bool IsComplete,
    string? Problem,
    IReadOnlyList<NodeRow> Nodes,
    IReadOnlyList<ServiceRow> Services,
    IReadOnlyList<TaskRow> Tasks,
    IReadOnlyList<string> Removed
);

/// <summary>A node.</summary>
/// <param name="Name">The name. It is not always unique.</param>
/// <param name="Role">The current role: <c>manager</c> or <c>worker</c>.</param>
/// <param name="State">The state: <c>ready</c>, <c>down</c>, <c>disconnected</c> or <c>unknown</c>.</param>
/// <param name="Availability">The availability: <c>active</c>, <c>pause</c> (no new tasks) or <c>drain</c> (no tasks).</param>
internal sealed record NodeRow(string Id, string Name, string Role, string State, string Availability)
{
    /// <summary>Gets the role that the node must get. Null if it already has this role.</summary>
    public string? NextRole { get; init; }

    /// <summary>Gets whether the node is the leader of the managers.</summary>
    public bool IsLeader { get; init; }

    /// <summary>Gets whether the other managers cannot reach this manager.</summary>
    public bool IsUnreachable { get; init; }

    /// <summary>Gets whether the node has missed its heartbeats.</summary>
    public bool IsSilent { get; init; }

    /// <summary>Gets the time at which a drain stops the remaining tasks. Null if no task waits for its replacement.</summary>
    public DateTimeOffset? DrainDeadline { get; init; }

    /// <summary>Gets the address of the node. Null if it is unknown.</summary>
    public string? Address { get; init; }

    /// <summary>Gets the number of CPUs.</summary>
    public double Cpus { get; init; }

    /// <summary>Gets the size of the memory in bytes.</summary>
    public long MemoryBytes { get; init; }

    /// <summary>Gets the platform, for example <c>linux/x86_64</c>. Null if it is unknown.</summary>
    public string? Platform { get; init; }

    /// <summary>Gets the version of the node's software. Null if it is unknown.</summary>
    public string? Version { get; init; }

    /// <summary>Gets the reason why the node is not ready or gets no new tasks, in words. Null if there is none.</summary>
    public string? Problem { get; init; }

    /// <summary>Gets the labels that users have set, as <c>KEY=VALUE</c>, ordered. Null if there are none.</summary>
    public string? Labels { get; init; }
}

/// <summary>A service with its progress.</summary>
/// <param name="Name">The name. It is unique.</param>
/// <param name="Mode">The mode: <c>replicated</c>, <c>global</c>, <c>replicated-job</c> or <c>global-job</c>.</param>
/// <param name="Work">The image of the containers, the program of the processes, or the kind of other tasks.</param>
/// <param name="Phase">
/// The phase: <c>converging</c>, <c>converged</c>, <c>paused</c> (an update failed), <c>rolledBack</c> (an update failed, and the previous
/// settings are restored), <c>canary</c> (an update waits for its promotion) or <c>stopped</c> (tasks ended and are not restarted).
/// </param>
internal sealed record ServiceRow(string Id, string Name, string Mode, string Work, string Phase)
{
    /// <summary>Gets whether the tasks are containers, so that the service has an image.</summary>
    public bool HasImage { get; init; }

    /// <summary>Gets whether the tasks run inside an application.</summary>
    public bool IsInProcess { get; init; }

    /// <summary>Gets the number of tasks that must run. For a batch job: the number of tasks that must complete.</summary>
    public ulong Desired { get; init; }

    /// <summary>Gets the number of tasks that run.</summary>
    public ulong Running { get; init; }

    /// <summary>
    /// Gets the number of running tasks that have the newest settings: the progress of an update. For a batch job: the number of completed
    /// tasks.
    /// </summary>
    public ulong Updated { get; init; }

    /// <summary>Gets whether an update or a rollback is in progress.</summary>
    public bool IsUpdating { get; init; }

    /// <summary>Gets the time when the last update or rollback ended, or started if it has not ended. Null if there was none.</summary>
    public DateTimeOffset? UpdateAt { get; init; }

    /// <summary>Gets whether the service has previous settings, so that a rollback is possible.</summary>
    public bool CanRollBack { get; init; }

    /// <summary>Gets the reason why the service has not converged, in words. Null if there is none.</summary>
    public string? Reason { get; init; }

    /// <summary>Gets the name of the stack. Null if the service belongs to none.</summary>
    public string? Stack { get; init; }

    /// <summary>Gets the published ports, for example <c>8080→80/tcp</c>. Null if there are none.</summary>
    public string? Ports { get; init; }

    /// <summary>Gets the host names of the service in the gateway, separated by a comma and a space. Null if there are none.</summary>
    public string? Hosts { get; init; }

    /// <summary>Gets whether autoscaling has stopped all tasks, and starts one again on demand.</summary>
    public bool IsSleeping { get; init; }

    /// <summary>Gets whether a task cannot start, because the node with its local volume cannot run it.</summary>
    public bool WaitsForData { get; init; }
}

/// <summary>
/// A current task: it runs, will run, is stopping, or ended without a replacement. The story of a slot contains the earlier tasks.
/// </summary>
/// <param name="State">
/// The state: <c>new</c>, <c>pending</c>, <c>assigned</c>, <c>accepted</c>, <c>preparing</c>, <c>ready</c>, <c>starting</c>,
/// <c>running</c>, <c>complete</c>, <c>shutdown</c>, <c>failed</c>, <c>rejected</c> or <c>orphaned</c>.
/// </param>
internal sealed record TaskRow(string Id, string State)
{
    /// <summary>Gets the id of the service. Null if the task belongs to none, for example the container of a user on a network.</summary>
    public string? Service { get; init; }

    /// <summary>Gets the kind of a standalone task, such as <c>run</c> or <c>sandbox</c>. Null for other tasks.</summary>
    public string? Kind { get; init; }

    /// <summary>Gets the id of the node. Null if the task has no node yet.</summary>
    public string? Node { get; init; }

    /// <summary>Gets the number of the slot, from 1. The name of the task is SERVICE.SLOT. Omitted for a global service.</summary>
    public ulong Slot { get; init; }

    /// <summary>Gets whether the task has the new spec, while the update waits for its promotion.</summary>
    public bool IsCanary { get; init; }

    /// <summary>Gets whether the task must stop.</summary>
    public bool IsStopping { get; init; }

    /// <summary>Gets the time since when the task is in its state. Null if it is unknown.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>
    /// Gets the number of restarts in a row. With 3 or more, the slot is in a crash loop, until the task has run for 10 minutes.
    /// </summary>
    public int Restarts { get; init; }

    /// <summary>Gets the reason why the task waits, or how the previous task of its slot failed, in words. Null if there is none.</summary>
    public string? Reason { get; init; }
}

/// <summary>The event <c>usage</c> of the live stream. It contains all nodes and services whose use is known.</summary>
/// <param name="Nodes">The use of each node: of its complete machine if it measures this, otherwise of its tasks.</param>
/// <param name="Services">The use of each service.</param>
internal sealed record UsageState(IReadOnlyList<UsageRow> Nodes, IReadOnlyList<UsageRow> Services);

/// <summary>The use of CPUs and memory.</summary>
/// <param name="Id">The id of the node, service or task.</param>
/// <param name="Cpus">The number of CPUs in use, for example 1.5.</param>
/// <param name="MemoryBytes">The memory in use, in bytes.</param>
internal sealed record UsageRow(string Id, double Cpus, long MemoryBytes);
