// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Client.Internal;

namespace Swarm.Dashboard.Contract;

/// <summary>The response to <c>GET api/services/ID</c>: the service details that the live stream does not carry.</summary>
/// <param name="Summary">A status summary, such as "3 of 5 tasks are running".</param>
/// <param name="Slots">The status and history of each slot, ordered by slot or node.</param>
/// <param name="MissingNodes">The nodes on which a global service has no task. Empty for other modes.</param>
/// <param name="Settings">The current non-empty settings.</param>
/// <param name="History">The service's revisions, newest first.</param>
/// <param name="Usage">Resource usage per task, or an empty list if unavailable.</param>
internal sealed record ServiceDetails(
    string Summary,
    IReadOnlyList<SlotDetails> Slots,
    IReadOnlyList<Obstacle> MissingNodes,
    IReadOnlyList<Setting> Settings,
    IReadOnlyList<Revision> History,
    IReadOnlyList<UsageRow> Usage
)
{
    /// <summary>
    /// Gets port and node problems that affect the service even though its tasks are running. Messages have no trailing period.
    /// </summary>
    public IReadOnlyList<string> Problems { get; init; } = [];

    /// <summary>Gets the locations of the service's local volumes, as messages without a trailing period.</summary>
    public IReadOnlyList<string> Data { get; init; } = [];

    /// <summary>Gets a batch job's recent runs, newest first, as messages without a trailing period.</summary>
    public IReadOnlyList<string> Runs { get; init; } = [];

    /// <summary>Gets messages, without a trailing period, that say whether each published port preserves client addresses.</summary>
    public IReadOnlyList<string> ClientAddresses { get; init; } = [];

    /// <summary>Gets the autoscaling status, or null if the service has never used autoscaling.</summary>
    public ScalingRow? Scaling { get; init; }

    /// <summary>Gets the service's host names and their certificates. Hosts without HTTPS have kind <c>http</c>.</summary>
    public IReadOnlyList<CertificateRow> Hosts { get; init; } = [];

    /// <summary>Gets a suggested fix for a service-wide problem, if any.</summary>
    public string? Advice { get; init; }
}

/// <summary>A service setting.</summary>
/// <param name="Name">The setting's path, such as <c>task.container.image</c>. Lists produce one setting per item.</param>
/// <param name="Value">The value. Read-only users see only the names of environment variables.</param>
internal sealed record Setting(string Name, string Value)
{
    /// <summary>Gets the display name, such as "image".</summary>
    public string Label => new SpecChange(Name, null, Value).Name;
}

/// <summary>A past or current revision of a service's settings.</summary>
/// <param name="Number">The revision number, which increases with each revision.</param>
/// <param name="IsCurrent">Whether this revision is in use. After a rollback, it is not the highest-numbered one.</param>
/// <param name="At">When the revision was first applied, or null if unknown.</param>
/// <param name="Changes">The changes from the preceding revision. Empty for the oldest.</param>
internal sealed record Revision(ulong Number, bool IsCurrent, DateTimeOffset? At, IReadOnlyList<SettingChange> Changes)
{
    /// <summary>Gets who made the change, if known.</summary>
    public string? Author { get; init; }

    /// <summary>Gets who last rolled the service back to this revision, if known.</summary>
    public string? RestoredBy { get; init; }
}

/// <summary>A change to one service setting.</summary>
/// <param name="Name">The name of the setting, for example <c>task.container.image</c>.</param>
/// <param name="Before">The old value, or null if the setting was added.</param>
/// <param name="After">The new value, or null if the setting was removed.</param>
internal sealed record SettingChange(string Name, string? Before, string? After)
{
    /// <summary>Gets the display name, such as "image".</summary>
    public string Label => new SpecChange(Name, Before, After).Name;
}

/// <summary>
/// A slot's status and history: why its task is not running and what happened to earlier tasks. Also returned by <c>GET api/tasks/ID</c>.
/// </summary>
/// <param name="Name">The slot name: SERVICE.SLOT, or SERVICE.NODE for a global service.</param>
/// <param name="Task">The ID of the newest task.</param>
/// <param name="Condition">
/// The condition: <c>waiting</c>, <c>starting</c>, <c>running</c>, <c>crashLoop</c>, <c>completed</c>, <c>stopping</c> or <c>stopped</c>.
/// </param>
/// <param name="Summary">A description of the condition, phrased to follow the slot name.</param>
/// <param name="Obstacles">Why each node cannot run the task. Empty once the task is assigned.</param>
/// <param name="Attempts">The earlier tasks, newest first.</param>
internal sealed record SlotDetails(
    string Name,
    string Task,
    string Condition,
    string Summary,
    IReadOnlyList<Obstacle> Obstacles,
    IReadOnlyList<Attempt> Attempts
)
{
    /// <summary>Gets the time when the newest task entered its current state, if known.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>Gets a suggested fix, if any.</summary>
    public string? Advice { get; init; }

    /// <summary>Gets the image or program of the requested task, which need not be the newest in its slot.</summary>
    public string? Work { get; init; }

    /// <summary>Gets the ID of the run or sandbox that the requested task belongs to, if any.</summary>
    public string? Sandbox { get; init; }
}

/// <summary>The reason why a node cannot run a task.</summary>
/// <param name="Node">The node ID.</param>
/// <param name="Name">The node name.</param>
/// <param name="Text">The reason shown after the node name, such as "8 GiB of memory needed, 3.5 GiB free".</param>
internal sealed record Obstacle(string Node, string Name, string Text);

/// <summary>An earlier task in a slot, or several consecutive tasks with the same outcome.</summary>
/// <param name="Task">The ID of the newest task in the group.</param>
/// <param name="Text">The outcome and node, such as "failed on node-1: exit code 3".</param>
/// <param name="At">When the task terminated, or null if unknown.</param>
/// <param name="Count">The number of tasks.</param>
/// <param name="HasFailed">True if the task failed, was rejected or was lost.</param>
internal sealed record Attempt(string Task, string Text, DateTimeOffset? At, int Count, bool HasFailed);
