// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Api.Tests;

public sealed class MethodPolicyTests
{
    private const AllowedCallers Nodes = AllowedCallers.Worker | AllowedCallers.Manager;
    private const AllowedCallers AllNodes = Nodes | AllowedCallers.ReservedWorker;
    private const AllowedCallers Joining = Nodes | AllowedCallers.Anyone;
    private const AllowedCallers Writers = AllowedCallers.Manager | AllowedCallers.Client;
    private const AllowedCallers Readers = Writers | AllowedCallers.ReadOnlyClient;
    private const AllowedCallers Everyone = Joining | Readers;

    [Fact]
    public void All_AgainstTheServices_CoversEveryMethodAndNoOther()
    {
        // The roles for these services are declared by manager features.
        IEnumerable<string> methods = Contracts
            .Services.Where(static s => s.Name is not ("Claims" or "JobHistory"))
            .SelectMany(s => s.Methods, (s, m) => $"/{s.FullName}/{m.Name}");
        string[] declared = [.. MethodPolicy.BuiltIn.Keys, .. MethodPolicy.Sandboxes.Keys, .. MethodPolicy.DashboardLinks.Keys];

        Assert.Equal(methods.Order(StringComparer.Ordinal), declared.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Of_EveryMethod_IsWhatTheReferenceAllows()
    {
        Assert.All(MethodPolicy.BuiltIn, entry => Assert.Equal(Expected(entry.Key), entry.Value.Callers));
        Assert.All(MethodPolicy.BuiltIn, entry => Assert.Equal(entry.Value, MethodPolicy.Of(entry.Key)));
    }

    [Fact]
    public void IsRead_InTheControlApi_IsWhatReadOnlyClientsMayCall() =>
        Assert.All(
            MethodPolicy.BuiltIn.Where(static entry => entry.Key.StartsWith("/docker.swarmkit.v1.Control/", StringComparison.Ordinal)),
            static entry => Assert.Equal(entry.Value.Callers.HasFlag(AllowedCallers.ReadOnlyClient), entry.Value.IsRead)
        );

    [Theory]
    [InlineData("/docker.swarmkit.v1.Control/Nothing")]
    [InlineData("Control/ListNodes")]
    [InlineData("")]
    public void Of_AMethodThatDoesNotExist_IsNobody(string method) => Assert.Equal(AllowedCallers.None, MethodPolicy.Of(method).Callers);

    private static AllowedCallers Expected(string method)
    {
        string[] parts = method.Split('/');
        string service = parts[1].Split('.')[^1];
        return (service, parts[2]) switch
        {
            ("CA", "GetRootCACertificate") or ("Peer", "Capabilities") => Everyone,
            ("NodeCA" or "Formation", _) => Joining,
            ("Gateways", "Follow") or ("ResourceAllocator", "AttachNetwork") => Nodes,
            ("TaskStreams", "Listen" or "Serve") or ("ClusterAddresses", "List") => AllNodes,
            ("TaskStreams", "OpenBackend") => Readers,
            ("DirectStreams", _) => Readers | AllowedCallers.Worker,
            ("TaskStreams", "Relay") => AllowedCallers.Manager,
            ("BroadcastRelay", _) => Writers,
            ("SharedData" or "SharedKeys", _) => Nodes,
            ("Departure", _) or ("Networks", "Follow") or ("ManagerLocator", "Exchange") => AllNodes,
            ("Dispatcher" or "ResourceAllocator" or "LogBroker" or "NodeStream" or "Scaling", _) => AllNodes,
            ("Control", var name) => name.StartsWith("Get", StringComparison.Ordinal) || name.StartsWith("List", StringComparison.Ordinal)
                ? Readers
                : Writers,
            ("Logs" or "Usage", _) => Readers | AllowedCallers.SandboxClient,
            ("Watch", _) or ("Rebalancing", "GetPlan" or "GetStatus") or ("Images", "List") => Readers,
            ("Rebalancing", "Start" or "Stop") or ("Revisions", "RollBack") or ("Images", _) => Writers,
            ("CustomResources", "Put" or "Remove") => Writers,
            ("Revisions", "Promote") or ("DataLocations", "Forget" or "RemoveVolume") or ("Drains", "Start") => Writers,
            ("TaskStreams", "Open") => Writers | AllowedCallers.SandboxClient,
            ("Snapshots", "StartOperation" or "CancelOperation" or "RemoveSnapshot") => Writers | AllowedCallers.SandboxClient,
            ("Snapshots", "GetOperation" or "ListSnapshots") => Readers | AllowedCallers.SandboxClient,
            ("Snapshots", "MeasureData" or "PlanOperation") or ("DataInventory", "List") => Readers,
            ("DataInventory", "CheckLeave") => AllNodes,
            ("Snapshots", "ExportSnapshot" or "ImportSnapshot") => Writers,
            ("Recovery", _) or ("Gateways", "Renew") => Writers | AllowedCallers.ExceptWorkers,


            ("CA" or "Health" or "Raft" or "RaftMembership" or "ServedNodes" or "StateHashes", _)
            or
            ("RaftLink", "Messages" or "Probe")
            or
            ("Backup", "Save" or "Restore")
            or ("Clients", "Create" or "List" or "Revoke") => AllowedCallers.Manager,
            _ => AllowedCallers.None,
        };
    }
}
