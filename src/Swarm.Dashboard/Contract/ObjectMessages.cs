// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Dashboard.Contract;

/// <summary>The response to <c>GET api/objects</c>: the objects that services use, ordered by name.</summary>
internal sealed record ClusterObjects(
    IReadOnlyList<ObjectRow> Networks,
    IReadOnlyList<ObjectRow> Secrets,
    IReadOnlyList<ObjectRow> Configs,
    IReadOnlyList<ObjectRow> Volumes
);

/// <summary>A network, secret, config or volume. Secret and config contents are never included.</summary>
/// <param name="Id">The object ID. Local volumes have no cluster ID and are identified by driver and name instead.</param>
/// <param name="Services">The IDs of the services whose current spec references the object.</param>
internal sealed record ObjectRow(string Id, string Name, IReadOnlyList<string> Services)
{
    /// <summary>Gets the name of the object's stack, if any.</summary>
    public string? Stack { get; init; }

    /// <summary>Gets the creation time, if known.</summary>
    public DateTimeOffset? CreatedAt { get; init; }

    /// <summary>Gets the driver, or null for a secret or config that uses the default.</summary>
    public string? Driver { get; init; }

    /// <summary>Gets a network's subnets, if any.</summary>
    public string? Subnets { get; init; }

    /// <summary>Gets whether this is a local volume, whose data is separate on each node.</summary>
    public bool IsLocal { get; init; }

    /// <summary>Gets the IDs of the nodes using a cluster volume.</summary>
    public IReadOnlyList<string> Nodes { get; init; } = [];

    /// <summary>Gets the nodes that have this local volume on disk, even if no task is using it.</summary>
    public IReadOnlyList<VolumeCopy> Copies { get; init; } = [];

    /// <summary>Gets short remarks, for example "encrypted" or "earlier version".</summary>
    public IReadOnlyList<string> Remarks { get; init; } = [];

    /// <summary>Gets why the object is not working, or null if there is no problem.</summary>
    public string? Problem { get; init; }
}

/// <summary>A local volume on one node. The names of its users may come from the application's users, so treat them as untrusted.</summary>
/// <param name="NodeId">The ID of the node, which may have left the cluster.</param>
/// <param name="Node">The node name.</param>
/// <param name="Slots">The slots whose data is here, such as <c>db.1</c>.</param>
/// <param name="Users">The first few services, runs, sandboxes, workspaces and pools that use it.</param>
internal sealed record VolumeCopy(string NodeId, string Node, IReadOnlyList<string> Slots, IReadOnlyList<VolumeUserRow> Users)
{
    /// <summary>Gets the number of users that are not listed.</summary>
    public int MoreUsers { get; init; }

    /// <summary>Gets whether the node is down or has left the cluster.</summary>
    public bool IsNodeLost { get; init; }

    /// <summary>Gets whether data that something needs would be lost with the node.</summary>
    public bool IsLastCopy { get; init; }

    /// <summary>Gets when its latest readable snapshot was taken, if it has one.</summary>
    public DateTimeOffset? SavedAt { get; init; }

    /// <summary>Gets the IDs of the nodes that are up and hold that snapshot.</summary>
    public IReadOnlyList<string> SavedOn { get; init; } = [];

    /// <summary>Gets whether nothing can have written to it since that snapshot.</summary>
    public bool IsSnapshotCurrent { get; init; }
}

/// <summary>A user of a local volume.</summary>
/// <param name="Kind"><c>service</c>, <c>run</c>, <c>sandbox</c>, <c>workspace</c> or <c>pool</c>.</param>
/// <param name="Name">Its name or ID.</param>
/// <param name="IsSuspended">Whether it is a suspended workspace.</param>
internal sealed record VolumeUserRow(string Kind, string Name, bool IsSuspended);

/// <summary>An audit trail entry. <c>GET api/changes</c> returns an array of these, newest first.</summary>
/// <param name="Id">The record ID.</param>
/// <param name="At">The time of the change.</param>
/// <param name="Author">Who made the change, such as "client ci".</param>
/// <param name="Action">The action: <c>created</c>, <c>changed</c>, <c>removed</c> or <c>rolledBack</c>.</param>
/// <param name="Kind">The kind: <c>service</c>, <c>node</c>, <c>network</c>, <c>secret</c>, <c>config</c>, <c>volume</c> or <c>cluster</c>.</param>
/// <param name="ObjectId">The object ID.</param>
/// <param name="Name">The name of the object.</param>
/// <param name="Changes">The service settings that changed. Empty if the revisions are no longer in the history.</param>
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
    /// <summary>Gets a description of the change for objects other than services, if available.</summary>
    public string? Summary { get; init; }

    /// <summary>Gets the name of the object's stack, if any.</summary>
    public string? Stack { get; init; }
}

/// <summary>The response to <c>GET api/overview</c>: the overview data that the live stream does not carry.</summary>
/// <param name="Now">The current server time.</param>
/// <param name="Load">Cluster load over the past day, oldest first. Intervals without samples are omitted.</param>
/// <param name="Certificates">The certificates, ordered by expiration, with those that have problems first.</param>
/// <param name="BatchJobs">The next run of each scheduled batch job, earliest first.</param>
/// <param name="Scaling">
/// Each autoscaled service's status and latest decision. Services with problems come first, then the most recently scaled.
/// </param>
internal sealed record Overview(
    DateTimeOffset Now,
    IReadOnlyList<LoadRow> Load,
    IReadOnlyList<CertificateRow> Certificates,
    IReadOnlyList<NextRun> BatchJobs,
    IReadOnlyList<ScalingRow> Scaling
);

/// <summary>A service's autoscaling status.</summary>
/// <param name="Service">The service ID.</param>
/// <param name="Rule">A summary of the settings, such as "2 to 20 tasks, by cpu=70%", or null if autoscaling has been turned off.</param>
/// <param name="Problem">What is preventing the service from scaling, if anything.</param>
/// <param name="Decisions">Recent replica count changes, newest first.</param>
internal sealed record ScalingRow(string Service, string? Rule, string? Problem, IReadOnlyList<DecisionRow> Decisions);

/// <summary>A replica count change made by the autoscaler.</summary>
/// <param name="At">The time of the change.</param>
/// <param name="From">The previous replica count.</param>
/// <param name="To">The new replica count.</param>
/// <param name="Reason">The reason, including the figures behind it.</param>
internal sealed record DecisionRow(DateTimeOffset? At, ulong From, ulong To, string Reason);

/// <summary>The average resource usage of all tasks over a 5-minute interval.</summary>
/// <param name="At">The start of the interval.</param>
/// <param name="Cpus">CPU utilization across the measured nodes, from 0 to 1.</param>
/// <param name="Memory">Memory utilization across the measured nodes, from 0 to 1.</param>
internal sealed record LoadRow(DateTimeOffset At, double Cpus, double Memory);

/// <summary>A certificate.</summary>
/// <param name="Kind">The owner: <c>root</c>, <c>node</c> (only the node whose certificate expires first), <c>client</c> or <c>host</c>.</param>
/// <param name="Name">The name of the owner.</param>
/// <param name="ExpiresAt">The expiration time, or null if no certificate has been issued yet.</param>
internal sealed record CertificateRow(string Kind, string Name, DateTimeOffset? ExpiresAt)
{
    /// <summary>Gets what is preventing the certificate from being issued or renewed, if anything.</summary>
    public string? Problem { get; init; }
}

/// <summary>The next run of a batch job.</summary>
/// <param name="Service">The batch job's ID.</param>
/// <param name="At">The scheduled time, or null if the schedule is paused or the leader cannot parse it.</param>
/// <param name="Schedule">The schedule, for example <c>0 3 * * *</c>.</param>
/// <param name="Problem">Why the batch job is not working, or null.</param>
/// <param name="History">The outcomes of recent occurrences, newest first.</param>
internal sealed record NextRun(string Service, DateTimeOffset? At, string Schedule, string? Problem, IReadOnlyList<string> History);
