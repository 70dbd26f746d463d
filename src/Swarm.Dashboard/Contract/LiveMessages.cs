// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Dashboard.Contract;

/// <summary>The live stream's <c>state</c> event: either a full snapshot or the changes since the previous event.</summary>
/// <param name="IsComplete">Whether this is a full snapshot that replaces the UI's state. Always true for the first event.</param>
/// <param name="Problem">Why the state may be stale (for example, no manager is responding), or null if it is current.</param>
/// <param name="Nodes">The full rows of added and changed nodes.</param>
/// <param name="Services">The full rows of added and changed services.</param>
/// <param name="Tasks">The full rows of added and changed tasks.</param>
/// <param name="Removed">The IDs of removed nodes, services and tasks. IDs are unique across the cluster.</param>
internal sealed record ClusterState(
    bool IsComplete,
    string? Problem,
    IReadOnlyList<NodeRow> Nodes,
    IReadOnlyList<ServiceRow> Services,
    IReadOnlyList<TaskRow> Tasks,
    IReadOnlyList<string> Removed
)
{
    /// <summary>Gets when the state was last known to be current. Null if there is no problem, or if it never was.</summary>
    public DateTimeOffset? CurrentAt { get; init; }
}

/// <summary>A node.</summary>
/// <param name="Name">The node name, which is not necessarily unique.</param>
/// <param name="Role">The current role: <c>manager</c> or <c>worker</c>.</param>
/// <param name="State">The state: <c>ready</c>, <c>down</c>, <c>disconnected</c> or <c>unknown</c>.</param>
/// <param name="Availability">The availability: <c>active</c>, <c>pause</c> (no new tasks) or <c>drain</c> (no tasks).</param>
internal sealed record NodeRow(string Id, string Name, string Role, string State, string Availability)
{
    /// <summary>Gets the role the node is transitioning to, if any.</summary>
    public string? NextRole { get; init; }

    /// <summary>Gets whether the node is the Raft leader.</summary>
    public bool IsLeader { get; init; }

    /// <summary>Gets whether this manager is unreachable from the other managers.</summary>
    public bool IsUnreachable { get; init; }

    /// <summary>Gets whether the node has missed its heartbeats.</summary>
    public bool IsSilent { get; init; }

    /// <summary>Gets the time when the drain will stop the remaining tasks, or null if none is waiting for a replacement.</summary>
    public DateTimeOffset? DrainDeadline { get; init; }

    /// <summary>Gets the node's address, if known.</summary>
    public string? Address { get; init; }

    /// <summary>Gets the number of CPUs.</summary>
    public double Cpus { get; init; }

    /// <summary>Gets the total memory in bytes.</summary>
    public long MemoryBytes { get; init; }

    /// <summary>Gets the platform, such as <c>linux/x86_64</c>, if known.</summary>
    public string? Platform { get; init; }

    /// <summary>Gets the node's software version, if known.</summary>
    public string? Version { get; init; }

    /// <summary>Gets why the node is not ready or not receiving new tasks, or null if there is no problem.</summary>
    public string? Problem { get; init; }

    /// <summary>Gets the user-defined labels as sorted <c>KEY=VALUE</c> pairs, or null if there are none.</summary>
    public string? Labels { get; init; }
}

/// <summary>A service and its rollout progress.</summary>
/// <param name="Name">The unique service name.</param>
/// <param name="Mode">The mode: <c>replicated</c>, <c>global</c>, <c>replicated-job</c> or <c>global-job</c>.</param>
/// <param name="Work">The container image, the process executable or, for other tasks, the task kind.</param>
/// <param name="Phase">
/// The phase: <c>converging</c>, <c>converged</c>, <c>paused</c> (an update failed), <c>rolledBack</c> (an update failed and was reverted),
/// <c>canary</c> (an update is awaiting promotion) or <c>stopped</c> (tasks exited and will not be restarted).
/// </param>
internal sealed record ServiceRow(string Id, string Name, string Mode, string Work, string Phase)
{
    /// <summary>Gets whether the service runs a container image.</summary>
    public bool HasImage { get; init; }

    /// <summary>Gets whether the tasks run inside an application.</summary>
    public bool IsInProcess { get; init; }

    /// <summary>Gets the desired task count or, for a batch job, the required number of completions.</summary>
    public ulong Desired { get; init; }

    /// <summary>Gets the number of running tasks.</summary>
    public ulong Running { get; init; }

    /// <summary>Gets the number of tasks running the latest spec or, for a batch job, the number of completed tasks.</summary>
    public ulong Updated { get; init; }

    /// <summary>Gets whether an update or a rollback is in progress.</summary>
    public bool IsUpdating { get; init; }

    /// <summary>Gets the time when the last update or rollback, if any, finished, or when it started if it is unfinished.</summary>
    public DateTimeOffset? UpdateAt { get; init; }

    /// <summary>Gets whether the service has a previous spec to roll back to.</summary>
    public bool CanRollBack { get; init; }

    /// <summary>Gets why the service has not converged, if applicable.</summary>
    public string? Reason { get; init; }

    /// <summary>Gets the name of the service's stack, if any.</summary>
    public string? Stack { get; init; }

    /// <summary>Gets the published ports, such as <c>8080→80/tcp</c>, or null if there are none.</summary>
    public string? Ports { get; init; }

    /// <summary>Gets the service's gateway host names joined with ", ", or null if there are none.</summary>
    public string? Hosts { get; init; }

    /// <summary>Gets whether the service has scaled to zero and will start a task on demand.</summary>
    public bool IsSleeping { get; init; }

    /// <summary>Gets whether a task is blocked because the node holding its local volume cannot run it.</summary>
    public bool WaitsForData { get; init; }

    /// <summary>Gets whether tasks are missing only because no node can run them.</summary>
    public bool IsPending { get; init; }
}

/// <summary>
/// A current task: one that is pending, running or stopping, or that exited without being replaced. Earlier tasks appear in the slot's
/// history.
/// </summary>
/// <param name="State">
/// The state: <c>new</c>, <c>pending</c>, <c>assigned</c>, <c>accepted</c>, <c>preparing</c>, <c>ready</c>, <c>starting</c>,
/// <c>running</c>, <c>complete</c>, <c>shutdown</c>, <c>failed</c>, <c>rejected</c> or <c>orphaned</c>.
/// </param>
internal sealed record TaskRow(string Id, string State)
{
    /// <summary>Gets the service ID, or null for a task without a service, such as a standalone container's network attachment.</summary>
    public string? Service { get; init; }

    /// <summary>Gets the kind of a standalone task, such as <c>run</c> or <c>sandbox</c>, or null for other tasks.</summary>
    public string? Kind { get; init; }

    /// <summary>Gets the node ID, or null if the task has not been assigned yet.</summary>
    public string? Node { get; init; }

    /// <summary>Gets the 1-based slot number used in the task name, SERVICE.SLOT. Omitted for global services.</summary>
    public ulong Slot { get; init; }

    /// <summary>Gets the image or program that the task runs, if that differs from its service's <see cref="ServiceRow.Work"/>.</summary>
    public string? Work { get; init; }

    /// <summary>Gets whether the task runs the new spec of an update that is awaiting promotion.</summary>
    public bool IsCanary { get; init; }

    /// <summary>Gets whether the task has been asked to stop.</summary>
    public bool IsStopping { get; init; }

    /// <summary>Gets the time when the task entered its current state, if known.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>
    /// Gets the number of consecutive restarts. Three or more count as a crash loop until the task has run for 10 minutes.
    /// </summary>
    public int Restarts { get; init; }

    /// <summary>Gets why the task is waiting or why its predecessor failed, if applicable.</summary>
    public string? Reason { get; init; }
}

/// <summary>The live stream's <c>usage</c> event, covering every node and service that has usage data.</summary>
/// <param name="Nodes">Usage per node: for the whole machine if the node measures it, otherwise for its tasks.</param>
/// <param name="Services">Usage per service.</param>
internal sealed record UsageState(IReadOnlyList<UsageRow> Nodes, IReadOnlyList<UsageRow> Services);

/// <summary>CPU and memory usage.</summary>
/// <param name="Id">The node, service or task ID.</param>
/// <param name="Cpus">The number of CPUs in use, for example 1.5.</param>
/// <param name="MemoryBytes">The memory in use, in bytes.</param>
internal sealed record UsageRow(string Id, double Cpus, long MemoryBytes);
