// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Client.Tests.Networks;

/// <summary>
/// Creates the state of a cluster with a <c>front</c> network. The <c>web</c> service has one task per node and publishes port 30000.
/// </summary>
internal static class NetworkedCluster
{
    public const string VirtualAddress = "10.0.1.2";

    public static Network Ingress { get; } =
        new()
        {
            Id = "ingress-id",
            Spec = new NetworkSpec
            {
                Annotations = new Annotations { Name = "ingress" },
                Ingress = true,
            },
        };

    public static Network Front { get; } =
        new()
        {
            Id = "front-id",
            Spec = new NetworkSpec { Annotations = new Annotations { Name = "front" } },
        };

    public static NetworkSnapshot Create(int nodes)
    {
        Service web = TestObjects.Service();
        web.Endpoint = new Endpoint
        {
            Ports =
            {
                new PortConfig { TargetPort = 80, PublishedPort = 30000 },
            },
            VirtualIps =
            {
                new Endpoint.Types.VirtualIP { NetworkId = Front.Id, Addr = VirtualAddress + "/24" },
                new Endpoint.Types.VirtualIP { NetworkId = Ingress.Id, Addr = "10.0.0.3/24" },
            },
        };
        return new NetworkSnapshot(
            [.. Enumerable.Range(1, nodes).Select(Node)],
            [Ingress, Front],
            [web],
            [.. Enumerable.Range(1, nodes).Select(n => Task(web, n))]
        );
    }

    /// <summary>Gets the address of the task on a node.</summary>
    public static string TaskAddress(int node) => $"10.0.1.{10 + node}";

    /// <summary>Gets the address of a node's load balancer.</summary>
    public static string BalancerAddress(int node) => $"10.0.1.{200 + node}";

    /// <summary>Creates the results for a healthy node, with optional overrides.</summary>
    /// <param name="state">The cluster.</param>
    /// <param name="node">The node number.</param>
    /// <param name="replaced">Results that override those for the same check.</param>
    public static NodeCheckResults Results(NetworkSnapshot state, int node, params string[] replaced)
    {
        Dictionary<NetworkCheck, NetworkCheckResult> different = replaced
            .Select(NetworkCheckResult.TryParse)
            .OfType<NetworkCheckResult>()
            .ToDictionary(static r => r.Check);
        Assert.Equal(replaced.Length, different.Count);
        return new NodeCheckResults(
            state.Nodes[node - 1],
            "",
            [
                .. NetworkCheckPlan
                    .CreateChecks(state, [Front])
                    .Select(c => different.GetValueOrDefault(c) ?? new NetworkCheckResult(c, Value(c.Kind), "")),
            ]
        );
    }

    private static string Value(NetworkCheckKind kind) =>
        kind switch
        {
            NetworkCheckKind.Name => VirtualAddress,
            NetworkCheckKind.Address => "1450",
            _ => "",
        };

    private static Node Node(int number)
    {
        Node node = TestObjects.Node($"n{number}", $"node-{number}");
        node.Status.Addr = $"192.0.2.{number}";
        node.Description.Engine = new EngineDescription
        {
            Labels = { [ClientAddresses.Label] = ClientAddresses.Preserved },
            Plugins =
            {
                new PluginDescription { Type = "Network", Name = NetworkObjects.Overlay },
                new PluginDescription { Type = "Runtime", Name = RuntimeNames.NetworkCheck },
            },
        };
        node.Attachments.Add(new NetworkAttachment { Network = Front, Addresses = { BalancerAddress(number) + "/24" } });
        return node;
    }

    private static ClusterTask Task(Service service, int node)
    {
        ClusterTask task = TestObjects.Task($"t{node}", service, (ulong)node, node: $"n{node}");
        task.ServiceAnnotations = service.Spec.Annotations;
        task.Networks.Add(new NetworkAttachment { Network = Front, Addresses = { TaskAddress(node) + "/24" } });
        return task;
    }
}
