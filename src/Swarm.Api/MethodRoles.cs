// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Api;

/// <summary>Defines which certificate roles may call each gRPC method.</summary>
/// <remarks>
/// This authorization table takes the place of SwarmKit's proto options. A test verifies that it covers every orchestrator method. Manager
/// features, such as jobs, declare their own roles.
/// </remarks>
public static class MethodRoles
{
    private const AllowedCallers Nodes = AllowedCallers.Worker | AllowedCallers.Manager;

    // Only for methods that a node needs to run its own tasks, and that reveal and change nothing else.
    private const AllowedCallers AllNodes = Nodes | AllowedCallers.ReservedWorker;
    private const AllowedCallers Joining = AllowedCallers.Anyone | Nodes;
    private const AllowedCallers Writers = AllowedCallers.Client | AllowedCallers.Manager;
    private const AllowedCallers Readers = AllowedCallers.ReadOnlyClient | Writers;
    private const AllowedCallers Everyone = Joining | Readers;

    private static readonly Dictionary<string, AllowedCallers> Table = Build();

    /// <summary>Gets the allowed callers for every method, keyed by full name, such as "/docker.swarmkit.v1.Control/ListNodes".</summary>
    public static IReadOnlyDictionary<string, AllowedCallers> All { get; } = Table.AsReadOnly();

    /// <summary>Gets the allowed callers of a method.</summary>
    /// <param name="fullMethod">The full gRPC method name, in the form "/package.Service/Method".</param>
    /// <returns>The allowed callers, or <see cref="AllowedCallers.None"/> for an unknown method so that the call is rejected.</returns>
    public static AllowedCallers Of(string fullMethod) => Table.GetValueOrDefault(fullMethod, AllowedCallers.None);

    private static Dictionary<string, AllowedCallers> Build()
    {
        var table = new Dictionary<string, AllowedCallers>(StringComparer.Ordinal);
        Add(table, Everyone, "/docker.swarmkit.v1.CA/", "GetRootCACertificate");
        Add(table, AllowedCallers.Manager, "/docker.swarmkit.v1.CA/", "GetUnlockKey");
        Add(table, Joining, "/docker.swarmkit.v1.NodeCA/", "IssueNodeCertificate", "NodeCertificateStatus");
        Add(
            table,
            Readers,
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
            Writers,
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
        Add(
            table,
            AllNodes,
            "/docker.swarmkit.v1.Dispatcher/",
            "Session",
            "Heartbeat",
            "UpdateTaskStatus",
            "UpdateVolumeStatus",
            "Tasks",
            "Assignments"
        );
        Add(table, AllowedCallers.Manager, "/docker.swarmkit.v1.Health/", "Check");
        Add(table, Readers | AllowedCallers.SandboxClient, "/docker.swarmkit.v1.Logs/", "SubscribeLogs");
        Add(table, AllNodes, "/docker.swarmkit.v1.LogBroker/", "ListenSubscriptions", "PublishLogs");
        Add(table, AllowedCallers.Manager, "/docker.swarmkit.v1.Raft/", "ProcessRaftMessage", "StreamRaftMessage", "ResolveAddress");
        Add(table, AllowedCallers.Manager, "/docker.swarmkit.v1.RaftMembership/", "Join", "Leave");
        Add(table, Nodes, "/docker.swarmkit.v1.ResourceAllocator/", "AttachNetwork");
        Add(table, AllNodes, "/docker.swarmkit.v1.ResourceAllocator/", "DetachNetwork");
        Add(table, Readers, "/docker.swarmkit.v1.Watch/", "Watch");
        Add(table, AllowedCallers.Manager, "/swarm.ext.v1.Backup/", "Save", "Restore");
        Add(table, Writers, "/swarm.ext.v1.BroadcastRelay/", "Exchange");
        Add(table, AllowedCallers.Manager, "/swarm.ext.v1.Clients/", "Create", "List", "Revoke");
        Add(table, Writers, "/swarm.ext.v1.DataLocations/", "Forget", "RemoveVolume");
        Add(table, Writers, "/swarm.ext.v1.CustomResources/", "Put", "Remove");
        Add(table, Writers, "/swarm.ext.v1.Drains/", "Start");
        Add(table, AllNodes, "/swarm.ext.v1.Departure/", "Announce", "AnnounceRestart");
        Add(table, Joining, "/swarm.ext.v1.Formation/", "GetRoot", "GetState");
        Add(table, Nodes, "/swarm.ext.v1.Gateways/", "Follow");
        Add(table, Writers | AllowedCallers.ExceptWorkers, "/swarm.ext.v1.Gateways/", "Renew");
        Add(table, Readers, "/swarm.ext.v1.Images/", "List");
        Add(table, Writers, "/swarm.ext.v1.Images/", "Load", "Remove", "Pull");
        Add(table, AllNodes, "/swarm.ext.v1.ClusterAddresses/", "List");
        Add(table, AllNodes, "/swarm.ext.v1.ManagerLocator/", "Exchange");
        Add(table, AllowedCallers.Manager, "/swarm.ext.v1.StateHashes/", "Get");
        Add(table, AllNodes, "/swarm.ext.v1.Networks/", "Follow");
        Add(table, AllNodes, "/swarm.ext.v1.NodeStream/", "Follow");
        Add(table, Everyone, "/swarm.ext.v1.Peer/", "Capabilities");
        Add(table, AllowedCallers.Manager, "/swarm.ext.v1.RaftLink/", "Messages", "Probe");
        Add(table, Readers, "/swarm.ext.v1.Rebalancing/", "GetPlan", "GetStatus");
        Add(table, Writers, "/swarm.ext.v1.Rebalancing/", "Start", "Stop");
        Add(table, Writers | AllowedCallers.ExceptWorkers, "/swarm.ext.v1.Recovery/", "ForceNewCluster");
        Add(table, Writers, "/swarm.ext.v1.Revisions/", "RollBack", "Promote");
        Add(table, AllNodes, "/swarm.ext.v1.Scaling/", "Follow", "Report");
        Add(table, AllowedCallers.Manager, "/swarm.ext.v1.ServedNodes/", "Report", "Write");
        Add(table, Nodes, "/swarm.ext.v1.SharedData/", "Read");
        Add(table, Nodes, "/swarm.ext.v1.SharedKeys/", "Add");
        Add(table, Writers | AllowedCallers.SandboxClient, "/swarm.ext.v1.TaskStreams/", "Open");
        Add(table, AllowedCallers.Manager, "/swarm.ext.v1.TaskStreams/", "Relay");
        Add(table, AllNodes, "/swarm.ext.v1.TaskStreams/", "Listen", "Serve");
        Add(table, Readers | AllowedCallers.SandboxClient, "/swarm.ext.v1.Usage/", "Read");
        return table;
    }

    private static void Add(
        Dictionary<string, AllowedCallers> table,
        AllowedCallers callers,
        string service,
        params ReadOnlySpan<string> methods
    )
    {
        foreach (string method in methods)
        {
            table.Add(service + method, callers);
        }
    }
}
