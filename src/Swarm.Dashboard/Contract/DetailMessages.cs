// SPDX-License-Identifier: Apache-2.0
using Swarm.Client.Internal;

namespace Swarm.Dashboard.Contract;

/// <summary>The response to <c>GET api/services/ID</c>: everything about a service that is not in the live stream.</summary>
/// <param name="Summary">The state in words. Example: "3 of 5 tasks are running".</param>
/// <param name="Slots">The story of each slot, ordered by slot or node.</param>
/// <param name="MissingNodes">For a global service: the nodes without a task. Otherwise empty.</param>
/// <param name="Settings">All current settings that are not empty.</param>
/// <param name="History">The settings of the service now and before, newest first.</param>
/// <param name="Usage">The use of each task. Empty if it is unknown.</param>
internal sealed record ServiceDetails(
    string Summary,
    IReadOnlyList<SlotDetails> Slots,
    IReadOnlyList<Obstacle> MissingNodes,
    IReadOnlyList<Setting> Settings,
    IReadOnlyList<Revision> History,
    IReadOnlyList<UsageRow> Usage
)
{
    /// <summary>Gets what does not work although the tasks run: published ports, and what their nodes report. Texts without the last full stop.</summary>
    public IReadOnlyList<string> Problems { get; init; } = [];

    /// <summary>Gets where the local volumes of the service are. Texts without the last full stop.</summary>
    public IReadOnlyList<string> Data { get; init; } = [];

    /// <summary>Gets the last runs of a batch job in words, newest first. Texts without the last full stop.</summary>
    public IReadOnlyList<string> Runs { get; init; } = [];

    /// <summary>Gets for each published port whether the tasks see the addresses of its clients. Texts without the last full stop.</summary>
    public IReadOnlyList<string> ClientAddresses { get; init; } = [];

    /// <summary>Gets the automatic scaling. Null if the service has never scaled by itself.</summary>
    public ScalingRow? Scaling { get; init; }

    /// <summary>Gets the host names of the service with their certificates. Host names without HTTPS have the kind <c>http</c>.</summary>
    public IReadOnlyList<CertificateRow> Hosts { get; init; } = [];

    /// <summary>Gets advice for a problem of the complete service. Null if there is none.</summary>
    public string? Advice { get; init; }
}

/// <summary>A setting of a service.</summary>
/// <param name="Name">The name, for example <c>task.container.image</c>. A list has one setting for each of its values.</param>
/// <param name="Value">The value. For users who may only read, an environment variable has no value, only its name.</param>
internal sealed record Setting(string Name, string Value)
{
    /// <summary>Gets the name for people, for example "image".</summary>
    public string Label => SpecFieldNames.Of(Name);
}

/// <summary>Earlier or current settings of a service.</summary>
/// <param name="Number">The number. Later settings have a higher number.</param>
/// <param name="IsCurrent">True if the service has these settings now. After a rollback, they do not have the highest number.</param>
/// <param name="At">The time when the service got these settings first. Null if it is unknown.</param>
/// <param name="Changes">The differences to the revision before. Empty for the oldest revision.</param>
internal sealed record Revision(ulong Number, bool IsCurrent, DateTimeOffset? At, IReadOnlyList<SettingChange> Changes)
{
    /// <summary>Gets the caller who made the change, in words. Null if it is unknown.</summary>
    public string? Author { get; init; }

    /// <summary>Gets the caller who last returned the service to these settings. Null if none is known.</summary>
    public string? RestoredBy { get; init; }
}

/// <summary>A difference between two settings of a service.</summary>
/// <param name="Name">The name of the setting, for example <c>task.container.image</c>.</param>
/// <param name="Before">The old value. Null if there was none.</param>
/// <param name="After">The new value. Null if there is none.</param>
internal sealed record SettingChange(string Name, string? Before, string? After)
{
    /// <summary>Gets the name for people, for example "image".</summary>
    public string Label => SpecFieldNames.Of(Name);
}

/// <summary>
/// The story of a slot: why its task does not run, and how earlier tasks ended. Also the response to <c>GET api/tasks/ID</c>.
/// </summary>
/// <param name="Name">The name of the slot: SERVICE.SLOT. For a global service, it is SERVICE.NODE.</param>
/// <param name="Task">The id of the newest task.</param>
/// <param name="Condition">
/// The condition: <c>waiting</c>, <c>starting</c>, <c>running</c>, <c>crashLoop</c>, <c>completed</c>, <c>stopping</c> or <c>stopped</c>.
/// </param>
/// <param name="Summary">The condition in words, to follow the name. Example: "waits, because none of the 3 nodes can run it".</param>
/// <param name="Obstacles">The reason of each node that cannot run the task. Empty if the task has a node.</param>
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
    /// <summary>Gets the time since when the newest task is in its state. Null if it is unknown.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>Gets a way to solve the problem. Null if there is none.</summary>
    public string? Advice { get; init; }
}

/// <summary>The reason why a node cannot run a task.</summary>
/// <param name="Node">The id of the node.</param>
/// <param name="Name">The name of the node.</param>
/// <param name="Text">The reason, to follow the name. Example: "8 GiB of memory needed, 3.5 GiB free".</param>
internal sealed record Obstacle(string Node, string Name, string Text);

/// <summary>An earlier task of a slot, or several tasks that ended in the same way one after the other.</summary>
/// <param name="Task">The id of the newest of these tasks.</param>
/// <param name="Text">How the task ended, and where. Example: "failed on node-1: exit code 3".</param>
/// <param name="At">The time when it ended. Null if it is unknown.</param>
/// <param name="Count">The number of tasks.</param>
/// <param name="HasFailed">True if the task failed, was rejected or was lost.</param>
internal sealed record Attempt(string Task, string Text, DateTimeOffset? At, int Count, bool HasFailed);
