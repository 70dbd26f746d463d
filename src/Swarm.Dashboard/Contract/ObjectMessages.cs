// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Dashboard.Contract;

/// <summary>The response to <c>GET api/objects</c>: the objects that services use, ordered by name.</summary>
internal sealed record ClusterObjects(
    IReadOnlyList<ObjectRow> Networks,
    IReadOnlyList<ObjectRow> Secrets,
    IReadOnlyList<ObjectRow> Configs,
    IReadOnlyList<ObjectRow> Volumes
);

/// <summary>A network, a secret, a config or a volume. It never contains the data of a secret or config.</summary>
/// <param name="Id">The id. A local volume has no id in the cluster, so it has its driver and its name here.</param>
/// <param name="Services">The ids of the services whose current settings use the object.</param>
internal sealed record ObjectRow(string Id, string Name, IReadOnlyList<string> Services)
{
    /// <summary>Gets the name of the stack. Null if the object belongs to none.</summary>
    public string? Stack { get; init; }

    /// <summary>Gets the time of the creation. Null if it is unknown.</summary>
    public DateTimeOffset? CreatedAt { get; init; }

    /// <summary>Gets the driver. Null for the default of secrets and configs.</summary>
    public string? Driver { get; init; }

    /// <summary>Gets the address ranges of a network. Null if it has none.</summary>
    public string? Subnets { get; init; }

    /// <summary>Gets whether this is a local volume: each node has its own data under this name.</summary>
    public bool IsLocal { get; init; }

    /// <summary>Gets the ids of the nodes that use a cluster volume.</summary>
    public IReadOnlyList<string> Nodes { get; init; } = [];

    /// <summary>Gets the nodes that have a local volume on their disks, also without a task.</summary>
    public IReadOnlyList<VolumeCopy> Copies { get; init; } = [];

    /// <summary>Gets short remarks, for example "encrypted" or "earlier version".</summary>
    public IReadOnlyList<string> Remarks { get; init; } = [];

    /// <summary>Gets the reason why the object does not work. Null if there is none.</summary>
    public string? Problem { get; init; }
}

/// <summary>A local volume on one node.</summary>
/// <param name="NodeId">The id of the node. The node can have left the cluster.</param>
/// <param name="Node">The name of the node.</param>
/// <param name="Slots">The slots whose data is here, such as <c>db.1</c>.</param>
internal sealed record VolumeCopy(string NodeId, string Node, IReadOnlyList<string> Slots);

/// <summary>A change that somebody has made. The response to <c>GET api/changes</c> is an array of them, newest first.</summary>
/// <param name="Id">The id of the record.</param>
/// <param name="At">The time of the change.</param>
/// <param name="Author">The caller in words. Example: "client ci".</param>
/// <param name="Action">The action: <c>created</c>, <c>changed</c>, <c>removed</c> or <c>rolledBack</c>.</param>
/// <param name="Kind">The kind: <c>service</c>, <c>node</c>, <c>network</c>, <c>secret</c>, <c>config</c>, <c>volume</c> or <c>cluster</c>.</param>
/// <param name="ObjectId">The id of the object.</param>
/// <param name="Name">The name of the object.</param>
/// <param name="Changes">The settings of a service that have changed. Empty if its history no longer contains them.</param>
internal sealed record ChangeRow(
    string Id,
    DateTimeOffset? At,
    string Author,
    string Action,
    string Kind,
    string ObjectId,
    string Name,
    IReadOnlyList<SettingChange> Changes
)
{
    /// <summary>Gets the change of another kind of object in words. Null if it is unknown.</summary>
    public string? Summary { get; init; }

    /// <summary>Gets the name of the stack. Null if the object belongs to none.</summary>
    public string? Stack { get; init; }
}

/// <summary>The response to <c>GET api/overview</c>: everything on the first page that is not in the live stream.</summary>
/// <param name="Now">The time of the server.</param>
/// <param name="Load">The load of the last day, oldest first. Times without a measurement are missing.</param>
/// <param name="Certificates">The certificates, with problems first, then by their expiry.</param>
/// <param name="BatchJobs">The next run of each batch job with a schedule, earliest first.</param>
/// <param name="Scaling">The state of each service that scales by itself, with its last decision. Problems are first, then new decisions.</param>
internal sealed record Overview(
    DateTimeOffset Now,
    IReadOnlyList<LoadRow> Load,
    IReadOnlyList<CertificateRow> Certificates,
    IReadOnlyList<NextRun> BatchJobs,
    IReadOnlyList<ScalingRow> Scaling
);

/// <summary>The automatic scaling of a service.</summary>
/// <param name="Service">The id of the service.</param>
/// <param name="Rule">The settings in words. Example: "2 to 20 tasks, by cpu=70%". Null if the service no longer scales by itself.</param>
/// <param name="Problem">The reason why the service cannot scale as it should. Null if there is none.</param>
/// <param name="Decisions">The last changes of the number of tasks, newest first.</param>
internal sealed record ScalingRow(string Service, string? Rule, string? Problem, IReadOnlyList<DecisionRow> Decisions);

/// <summary>A change of the number of tasks by automatic scaling.</summary>
/// <param name="At">The time of the change.</param>
/// <param name="From">The number before.</param>
/// <param name="To">The number after.</param>
/// <param name="Reason">The reason with its numbers.</param>
internal sealed record DecisionRow(DateTimeOffset? At, ulong From, ulong To, string Reason);

/// <summary>The average use by all tasks during 5 minutes.</summary>
/// <param name="At">The start of these minutes.</param>
/// <param name="Cpus">The part of the CPUs of the measured nodes that was in use, from 0 to 1.</param>
/// <param name="Memory">The part of their memory that was in use, from 0 to 1.</param>
internal sealed record LoadRow(DateTimeOffset At, double Cpus, double Memory);

/// <summary>A certificate.</summary>
/// <param name="Kind">The owner: <c>root</c>, <c>node</c> (only the node whose certificate expires first), <c>client</c> or <c>host</c>.</param>
/// <param name="Name">The name of the owner.</param>
/// <param name="ExpiresAt">The end of the validity. Null if there is no certificate yet.</param>
internal sealed record CertificateRow(string Kind, string Name, DateTimeOffset? ExpiresAt)
{
    /// <summary>Gets the reason why there is no new certificate. Null if there is none.</summary>
    public string? Problem { get; init; }
}

/// <summary>The next run of a batch job.</summary>
/// <param name="Service">The id of the batch job.</param>
/// <param name="At">The planned time. Null if the schedule is paused, or if the leader cannot read it.</param>
/// <param name="Schedule">The schedule, for example <c>0 3 * * *</c>.</param>
/// <param name="Problem">Why the batch job does not do its work, or null.</param>
/// <param name="History">What became of the last planned times, newest first.</param>
internal sealed record NextRun(string Service, DateTimeOffset? At, string Schedule, string? Problem, IReadOnlyList<string> History);
