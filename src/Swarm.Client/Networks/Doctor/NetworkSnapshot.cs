// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>The owner of a network address: a task or a node's load balancer.</summary>
/// <param name="Task">The task, or null for a load balancer.</param>
/// <param name="IsEncrypted">Whether the network encrypts traffic between nodes.</param>
internal sealed record AddressOwner(Node Node, ClusterTask? Task, bool IsEncrypted = false);

/// <summary>A snapshot of the cluster state needed for a network check. Immutable and thread-safe.</summary>
/// <param name="Nodes">All nodes.</param>
/// <param name="Networks">All networks.</param>
/// <param name="Services">All services.</param>
/// <param name="Tasks">All tasks.</param>
/// <param name="TunnelPort">The UDP port used for tunnels between nodes.</param>
internal sealed record NetworkSnapshot(
    IReadOnlyList<Node> Nodes,
    IReadOnlyList<Network> Networks,
    IReadOnlyList<Service> Services,
    IReadOnlyList<ClusterTask> Tasks,
    uint TunnelPort = ClusterNetworkRules.DefaultTunnelPort
)
{
    /// <summary>Gets the ready nodes, ordered by name.</summary>
    public IEnumerable<Node> ReadyNodes =>
        Nodes.Where(static n => n.Status?.State == NodeStatus.Types.State.Ready).OrderBy(NameText.Of, StringComparer.Ordinal);

    /// <summary>Gets the nodes that can run a probe task.</summary>
    public IEnumerable<Node> CheckingNodes =>
        ReadyNodes.Where(static n =>
            (n.Spec?.Availability ?? NodeSpec.Types.Availability.Active) == NodeSpec.Types.Availability.Active && CanCheck(n)
        );

    /// <summary>Gets the ingress network, or null if no running task is attached to it.</summary>
    public Network? Ingress =>
        Networks.FirstOrDefault(n => n.IsIngress() && RunningTasks.Any(t => t.Networks.Any(a => a.Network?.Id == n.Id)));

    /// <summary>Gets the tasks whose desired and observed states are both Running.</summary>
    public IEnumerable<ClusterTask> RunningTasks =>
        Tasks.Where(static t => t.DesiredState == TaskState.Running && t.ObservedState() == TaskState.Running);

    /// <summary>Gets the networks used by running tasks on ready nodes, ordered by name. Excludes the ingress network.</summary>
    public IReadOnlyList<Network> UsedNetworks => FindNetworks(_ => true);

    /// <summary>Gets the networks that probe tasks cannot join because they are in use on Docker Engines in swarm mode.</summary>
    public IReadOnlyList<Network> DockerEngineNetworks =>
        CheckingNodes.All(DockerWorkers.HasGossip) ? [] : FindNetworks(DockerWorkers.IsDockerEngine);

    /// <summary>Determines whether a node has the overlay driver and the network check executor.</summary>
    public static bool CanCheck(Node node) =>
        node.HasNetworkDriver(NetworkObjects.Overlay)
        && node.Description.Engine.Plugins.Any(static p => p is { Type: RuntimeNames.PluginType, Name: RuntimeNames.NetworkCheck });

    /// <summary>
    /// Gets whether two nodes share networks. Docker Engines in swarm mode share them only with each other and with nodes that take part in
    /// their gossip protocol.
    /// </summary>
    public static bool ShareNetworks(Node one, Node other) =>
        DockerWorkers.IsDockerEngine(one) == DockerWorkers.IsDockerEngine(other)
        || DockerWorkers.HasGossip(one)
        || DockerWorkers.HasGossip(other);

    /// <summary>Returns a copy of the snapshot without the given network.</summary>
    public NetworkSnapshot Without(Network network) => this with { Networks = [.. Networks.Where(n => n.Id != network.Id)] };

    public IEnumerable<ClusterTask> RunningTasksOf(Service service) => RunningTasks.Where(t => t.ServiceId == service.Id);

    /// <summary>Gets the addresses expected to respond on the given networks: those of running tasks and ready nodes.</summary>
    /// <returns>The owners, keyed and sorted by address string.</returns>
    public SortedDictionary<string, AddressOwner> GetAddresses(IReadOnlySet<string> networks)
    {
        var owners = new SortedDictionary<string, AddressOwner>(StringComparer.Ordinal);
        Dictionary<string, Node> ready = ReadyNodes.ToDictionary(static n => n.Id);

        // Managers allocate addresses even to nodes that cannot join networks, such as a second node on the same machine, so skip those.
        foreach (Node node in ready.Values.Where(static n => n.HasNetworkDriver(NetworkObjects.Overlay)))
        {
            Add(node.Attachments, new AddressOwner(node, null));
        }

        foreach (ClusterTask task in RunningTasks.Where(t => ready.ContainsKey(t.NodeId)))
        {
            Add(task.Networks, new AddressOwner(ready[task.NodeId], task));
        }

        return owners;

        void Add(IEnumerable<NetworkAttachment> attachments, AddressOwner owner)
        {
            foreach (NetworkAttachment attachment in attachments.Where(a => a.Network is not null && networks.Contains(a.Network.Id)))
            {
                bool isEncrypted = attachment.Network.GetOption(NetworkObjects.EncryptedOption) is not null;
                foreach (IPAddress address in Parse(attachment.Addresses))
                {
                    owners.TryAdd(address.ToString(), owner with { IsEncrypted = isEncrypted });
                }
            }
        }
    }

    /// <summary>Gets the addresses that a service's name should resolve to on a network.</summary>
    /// <returns>The service's virtual IPs, or its task addresses if it has none.</returns>
    public IReadOnlyList<IPAddress> GetAddressesOf(Service service, string network)
    {
        IPAddress[] own = Parse((service.Endpoint?.VirtualIps ?? []).Where(v => v.NetworkId == network).Select(static v => v.Addr));
        return own.Length > 0
            ? own
            : Parse(
                Tasks
                    .Where(t => t.ServiceId == service.Id)
                    .SelectMany(static t => t.Networks)
                    .Where(a => a.Network?.Id == network)
                    .SelectMany(static a => a.Addresses)
            );
    }

    private Network[] FindNetworks(Func<Node, bool> isIncluded)
    {
        HashSet<string> nodes = [.. ReadyNodes.Where(isIncluded).Select(static n => n.Id)];
        HashSet<string> used =
        [
            .. RunningTasks.Where(t => nodes.Contains(t.NodeId)).SelectMany(static t => t.Networks).Select(static a => a.Network?.Id ?? ""),
        ];
        return
        [
            .. Networks
                .Where(n => used.Contains(n.Id) && !n.IsIngress() && !n.IsNodeLocal())
                .OrderBy(static n => n.Spec?.Annotations?.Name, StringComparer.Ordinal),
        ];
    }

    private static IPAddress[] Parse(IEnumerable<string> texts) => [.. texts.Select(NetworkObjects.ParseAddress).OfType<IPAddress>()];
}
