// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Api;

/// <summary>Declares who may call a gRPC method, and how clients and managers treat its calls.</summary>
/// <remarks>
/// The tables in this class take the place of SwarmKit's proto options. A test verifies that they cover every method of this package.
/// Other manager features, such as jobs, declare their own methods.
/// </remarks>
/// <param name="Callers">The certificate roles that may call the method.</param>
public sealed record MethodPolicy(AllowedCallers Callers)
{
    private const AllowedCallers Nodes = AllowedCallers.Worker | AllowedCallers.Manager;

    // Only for methods that a node needs to run its own tasks, and that reveal and change nothing else.
    private const AllowedCallers AllNodes = Nodes | AllowedCallers.ReservedWorker;
    private const AllowedCallers Joining = AllowedCallers.Anyone | Nodes;
    private const AllowedCallers Writers = AllowedCallers.Client | AllowedCallers.Manager;
    private const AllowedCallers Readers = AllowedCallers.ReadOnlyClient | Writers;
    private const AllowedCallers Everyone = Joining | Readers;

    private static readonly MethodPolicy Unknown = new(AllowedCallers.None);

    /// <summary>Gets the methods of every manager, keyed by full name, such as "/docker.swarmkit.v1.Control/ListNodes".</summary>
    public static IReadOnlyDictionary<string, MethodPolicy> BuiltIn { get; } = Build().AsReadOnly();

    /// <summary>Gets the methods of the sandbox feature, keyed by full name.</summary>
    public static IReadOnlyDictionary<string, MethodPolicy> Sandboxes { get; } = BuildSandboxes().AsReadOnly();

    /// <summary>Gets the methods of the feature that creates dashboard sign-in links, keyed by full name.</summary>
    public static IReadOnlyDictionary<string, MethodPolicy> DashboardLinks { get; } =
        new Dictionary<string, MethodPolicy>
        {
            ["/swarm.ext.v1.DashboardLinks/Create"] = Retried(Readers | AllowedCallers.ExceptWorkers),
        }.AsReadOnly();

    /// <summary>Gets whether the method changes nothing, so that it is safe to repeat.</summary>
    /// <remarks>A unary read can be served without a leader on request. A stream is repeated only until its first message.</remarks>
    public bool IsRead { get; init; }

    /// <summary>Gets whether a follower may resend a unary call to a new leader. Reads are always resent.</summary>
    public bool IsIdempotent { get; init; }

    /// <summary>Gets whether nodes can call the method while the thread pool is starved.</summary>
    /// <remarks>
    /// Its handler shares dedicated threads with Raft, so it must never block. Register its feature on calling workers too. A manager that
    /// does not declare the method as critical rejects such calls with <c>Unimplemented</c>.
    /// </remarks>
    public bool IsCritical { get; init; }

    /// <summary>Gets whether <c>SwarmClient</c> retries this write with an idempotency key, without being asked to.</summary>
    public bool AllowsRetries { get; private init; }

    /// <summary>Gets the policy of one of this package's methods.</summary>
    /// <param name="fullMethod">The full gRPC method name, in the form "/package.Service/Method".</param>
    /// <returns>The policy. For any other method, it allows no callers and no retries.</returns>
    public static MethodPolicy Of(string fullMethod) =>
        BuiltIn.GetValueOrDefault(fullMethod)
        ?? Sandboxes.GetValueOrDefault(fullMethod)
        ?? DashboardLinks.GetValueOrDefault(fullMethod)
        ?? Unknown;

    private static MethodPolicy Read(AllowedCallers callers) => new(callers) { IsRead = true };

    // The handler must be idempotent, or deduplicate by idempotency key.
    private static MethodPolicy Retried(AllowedCallers callers) => new(callers) { AllowsRetries = true };

    private static MethodPolicy Critical(AllowedCallers callers) => new(callers) { IsCritical = true };

    private static Dictionary<string, MethodPolicy> Build()
    {
        var table = new Dictionary<string, MethodPolicy>(StringComparer.Ordinal);
        Add(table, Read(Everyone), "/docker.swarmkit.v1.CA/", "GetRootCACertificate");
        Add(table, Read(AllowedCallers.Manager), "/docker.swarmkit.v1.CA/", "GetUnlockKey");
        Add(table, new(Joining), "/docker.swarmkit.v1.NodeCA/", "IssueNodeCertificate");
        Add(table, new(Joining) { IsIdempotent = true }, "/docker.swarmkit.v1.NodeCA/", "NodeCertificateStatus");
        Add(
            table,
            Read(Readers),
            "/docker.swarmkit.v1.Control/",
            "GetNode",
            "ListNodes",
            "GetTask",
            "ListTasks",
            "GetService",
            "ListServices",
            "ListServiceStatuses",
            "GetNetwork",
            "ListNetworks",
            "GetCluster",
            "ListClusters",
            "GetSecret",
            "ListSecrets",
            "GetConfig",
            "ListConfigs",
            "GetExtension",
            "GetResource",
            "ListResources",
            "GetVolume",
            "ListVolumes"
        );
        Add(
            table,
            Retried(Writers),
            "/docker.swarmkit.v1.Control/",
            "UpdateNode",
            "RemoveNode",
            "RemoveTask",
            "CreateService",
            "UpdateService",
            "RemoveService",
            "CreateNetwork",
            "RemoveNetwork",
            "UpdateCluster",
            "CreateSecret",
            "UpdateSecret",
            "RemoveSecret",
            "CreateConfig",
            "UpdateConfig",
            "RemoveConfig",
            "CreateExtension",
            "RemoveExtension",
            "CreateResource",
            "UpdateResource",
            "RemoveResource",
            "CreateVolume",
            "UpdateVolume",
            "RemoveVolume"
        );
        Add(table, Critical(AllNodes), "/docker.swarmkit.v1.Dispatcher/", "Session", "UpdateVolumeStatus", "Tasks", "Assignments");
        Add(table, Critical(AllNodes) with { IsIdempotent = true }, "/docker.swarmkit.v1.Dispatcher/", "Heartbeat", "UpdateTaskStatus");
        Add(table, Critical(AllowedCallers.Manager), "/docker.swarmkit.v1.Health/", "Check");
        Add(table, Read(Readers | AllowedCallers.SandboxClient), "/docker.swarmkit.v1.Logs/", "SubscribeLogs");
        Add(table, new(AllNodes), "/docker.swarmkit.v1.LogBroker/", "ListenSubscriptions", "PublishLogs");
        Add(table, new(AllowedCallers.Manager), "/docker.swarmkit.v1.Raft/", "ProcessRaftMessage", "StreamRaftMessage", "ResolveAddress");
        Add(table, new(AllowedCallers.Manager), "/docker.swarmkit.v1.RaftMembership/", "Join", "Leave");
        Add(table, new(Nodes), "/docker.swarmkit.v1.ResourceAllocator/", "AttachNetwork");
        Add(table, new(AllNodes), "/docker.swarmkit.v1.ResourceAllocator/", "DetachNetwork");
        Add(table, Read(Readers), "/docker.swarmkit.v1.Watch/", "Watch");
        Add(table, Read(AllowedCallers.Manager), "/swarm.ext.v1.Backup/", "Save");
        Add(table, new(AllowedCallers.Manager), "/swarm.ext.v1.Backup/", "Restore");
        Add(table, new(Writers), "/swarm.ext.v1.BroadcastRelay/", "Exchange");
        Add(table, Retried(AllowedCallers.Manager), "/swarm.ext.v1.Clients/", "Create", "Revoke");
        Add(table, Read(AllowedCallers.Manager), "/swarm.ext.v1.Clients/", "List");
        Add(table, Read(Readers), "/swarm.ext.v1.DataInventory/", "List");
        Add(table, new(AllNodes) { IsIdempotent = true }, "/swarm.ext.v1.DataInventory/", "CheckLeave");
        Add(table, Retried(Writers), "/swarm.ext.v1.DataLocations/", "Forget", "RemoveVolume");
        Add(table, Retried(Writers), "/swarm.ext.v1.CustomResources/", "Put", "Remove");
        Add(table, new(Nodes | Readers), "/swarm.ext.v1.DirectStreams/", "Open");
        Add(table, Retried(Writers), "/swarm.ext.v1.Drains/", "Start");
        Add(table, new(AllNodes), "/swarm.ext.v1.Departure/", "Announce", "AnnounceRestart");
        Add(table, Read(Joining), "/swarm.ext.v1.Formation/", "GetRoot", "GetState");
        Add(table, Read(Nodes), "/swarm.ext.v1.Gateways/", "Follow");
        Add(table, Retried(Writers | AllowedCallers.ExceptWorkers), "/swarm.ext.v1.Gateways/", "Renew");
        Add(table, Read(Readers), "/swarm.ext.v1.Images/", "List");
        Add(table, new(Writers), "/swarm.ext.v1.Images/", "Load", "Remove", "Pull");
        Add(table, Read(AllNodes), "/swarm.ext.v1.ClusterAddresses/", "List");
        Add(table, new(AllNodes), "/swarm.ext.v1.ManagerLocator/", "Exchange");
        Add(table, Read(AllowedCallers.Manager), "/swarm.ext.v1.StateHashes/", "Get");
        Add(table, new(AllNodes), "/swarm.ext.v1.Networks/", "Follow");
        Add(table, new(AllNodes), "/swarm.ext.v1.NodeStream/", "Follow");
        Add(table, Retried(Everyone) with { IsCritical = true }, "/swarm.ext.v1.Peer/", "Capabilities");
        Add(table, Critical(AllowedCallers.Manager), "/swarm.ext.v1.RaftLink/", "Messages", "Probe");
        Add(table, Read(Readers), "/swarm.ext.v1.Rebalancing/", "GetPlan", "GetStatus");
        Add(table, Retried(Writers), "/swarm.ext.v1.Rebalancing/", "Start", "Stop");
        Add(table, new(Writers | AllowedCallers.ExceptWorkers), "/swarm.ext.v1.Recovery/", "ForceNewCluster");
        Add(table, Retried(Writers), "/swarm.ext.v1.Revisions/", "RollBack", "Promote");
        Add(table, new(AllNodes), "/swarm.ext.v1.Scaling/", "Follow", "Report");
        Add(table, Critical(AllowedCallers.Manager), "/swarm.ext.v1.ServedNodes/", "Report", "Write");
        Add(table, Read(Nodes), "/swarm.ext.v1.SharedData/", "Read");
        Add(table, new(Nodes), "/swarm.ext.v1.SharedKeys/", "Add");
        const string Snapshots = "/swarm.ext.v1.Snapshots/";
        MethodPolicy ownData = Retried(Writers | AllowedCallers.SandboxClient);
        Add(table, ownData with { IsIdempotent = true }, Snapshots, "StartOperation", "CancelOperation");
        Add(table, ownData, Snapshots, "RemoveSnapshot");
        Add(table, Read(Readers | AllowedCallers.SandboxClient), Snapshots, "GetOperation", "ListSnapshots");
        Add(table, Read(Readers), Snapshots, "MeasureData", "PlanOperation");
        Add(table, Read(Writers), Snapshots, "ExportSnapshot");
        Add(table, new(Writers), Snapshots, "ImportSnapshot");
        Add(table, new(Writers | AllowedCallers.SandboxClient), "/swarm.ext.v1.TaskStreams/", "Open");
        Add(table, new(Readers), "/swarm.ext.v1.TaskStreams/", "OpenBackend");
        Add(table, new(AllowedCallers.Manager), "/swarm.ext.v1.TaskStreams/", "Relay");
        Add(table, new(AllNodes), "/swarm.ext.v1.TaskStreams/", "Listen", "Serve");
        Add(table, Read(Readers | AllowedCallers.SandboxClient), "/swarm.ext.v1.Usage/", "Read");
        return table;
    }

    private static Dictionary<string, MethodPolicy> BuildSandboxes()
    {
        const string Service = "/swarm.ext.v1.Sandboxes/";

        // The manager confines sandbox clients to their own sandboxes, and rejects any request type that it doesn't know.
        const AllowedCallers Owners = Writers | AllowedCallers.SandboxClient;
        var table = new Dictionary<string, MethodPolicy>(StringComparer.Ordinal);
        Add(table, Read(Readers | Owners), Service, "GetSandbox", "ListSandboxes");
        Add(table, Retried(Owners) with { IsIdempotent = true }, Service, "CreateSandbox", "RenewSandbox", "SuspendSandbox");
        Add(table, Retried(Owners), Service, "RemoveSandbox", "RestoreSandbox");
        Add(table, Read(Readers), Service, "ListPools");
        Add(table, Retried(Writers), Service, "AdoptSandbox", "CancelRun", "SetAllowedDomains", "SetPool", "RemovePool");
        return table;
    }

    private static void Add(
        Dictionary<string, MethodPolicy> table,
        MethodPolicy policy,
        string service,
        params ReadOnlySpan<string> methods
    )
    {
        foreach (string method in methods)
        {
            table.Add(service + method, policy);
        }
    }
}
